# The image built by `cargo xtask package image`, in your registry.
image: registry.example.org/bookshop-host:0.1.0
imagePullPolicy: IfNotPresent

# Secrets of the type kubernetes.io/dockerconfigjson for a private registry, for example [{ name: registry }].
imagePullSecrets: []
# The secret used to pull the application. Defaults to the first of imagePullSecrets.
applicationPullSecret: ""

# The application, which every pod pulls when it starts. While the registry is down, a pod uses the copy on its volume.
# Its hosts must be named after the pods:
#   bookshop-host pack config/cluster.toml --machines shop-0.shop,shop-1.shop,shop-2.shop --output bookshop.tar
#   bookshop-host push bookshop.tar registry.example.org/bookshop:1.0
application: registry.example.org/bookshop:1.0

# A ConfigMap with the file ca.crt, if a private CA signed the registry's certificate.
authority: ""

# Must equal the number of hosts in the application.
replicas: 3

# A secret with the certificates of all hosts:
#   bookshop-host certs init bookshop.tar --data made
#   kubectl create secret generic shop-certificates --from-file made/certs
# Do not include the CA's private key: move made/certs/authority-key.pem elsewhere first.
certificates: shop-certificates

# The ports of the application's first host, and one for /metrics, /livez and /readyz, which needs no token.
ports: { http: 8080, peer: 7101, api: 7201, metrics: 9100 }

# The NetworkPolicy peers that may reach the metrics port. Defaults to all pods in this namespace.
# [] blocks all access.
metricsFrom:
  - podSelector: {}

# Environment variables of the hosts, as in a container spec. Use them for { env = "NAME" } in the
# cluster file, OTEL_* and proxies.
#   env:
#     - name: DATABASE_URL
#       valueFrom: { secretKeyRef: { name: shop-database, key: url } }
env: []
envFrom: []

resources:
  requests: { cpu: 500m, memory: 512Mi }
  limits: { memory: 2Gi }

storage:
  size: 10Gi
  # Defaults to the cluster's default storage class. Data must be durable after fsync.
  class: ""
