# The program, as `cargo xtask package image` makes it, in your registry.
image: registry.example.org/bookshop-host:0.1.0
imagePullPolicy: IfNotPresent

# Secrets of the type kubernetes.io/dockerconfigjson for a private registry, for example [{ name: registry }].
imagePullSecrets: []
# The one with which the application is pulled; the first of imagePullSecrets unless set.
applicationPullSecret: ""

# The application, which every pod pulls when it starts. While the registry is down, a pod uses the copy on its volume.
# Its hosts have the names of the pods:
#   bookshop-host pack config/cluster.toml --machines shop-0.shop,shop-1.shop,shop-2.shop --output bookshop.tar
#   bookshop-host push bookshop.tar registry.example.org/bookshop:1.0
application: registry.example.org/bookshop:1.0

# A config map with the file ca.crt, if an authority of your own has signed the certificate of that registry.
authority: ""

# As many as the application has hosts.
replicas: 3

# A secret with the certificates of all hosts:
#   bookshop-host certs init bookshop.tar --data made
#   kubectl create secret generic shop-certificates --from-file made/certs
# The key of the authority is not for it: move made/certs/authority-key.pem away first.
certificates: shop-certificates

# The ports of the application's first host, and one for /metrics, /livez and /readyz, which needs no token.
ports: { http: 8080, peer: 7101, api: 7201, metrics: 9100 }

# Who may reach the metrics port, as the peers of a NetworkPolicy: the pods of this namespace. With [], nobody.
metricsFrom:
  - podSelector: {}

# Variables of the hosts, as in a container: for { env = "NAME" } in the cluster file, OTEL_* and proxies.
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
  # The default one of the cluster unless set. What it has synced has to last.
  class: ""
