# The output of `helm template shop config/kubernetes/chart`. The chart's values.yaml lists the
# prerequisites.
---
# The http port is open to all clients. Only this application's hosts can reach peer and api. The
# node's probes are always allowed.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: shop
  labels:
    app.kubernetes.io/name: bookshop-host
    app.kubernetes.io/instance: shop
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: bookshop-host
      app.kubernetes.io/instance: shop
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: bookshop-host
              app.kubernetes.io/instance: shop
      ports:
        - port: peer
        - port: api
    - from:
        - podSelector: {}
      ports:
        - port: metrics

---
# A replicated service needs a majority of its hosts, so maintenance evicts one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
  labels:
    app.kubernetes.io/name: bookshop-host
    app.kubernetes.io/instance: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: bookshop-host
      app.kubernetes.io/instance: shop

---
# Headless service through which the hosts find each other, even before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: shop
  labels:
    app.kubernetes.io/name: bookshop-host
    app.kubernetes.io/instance: shop
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: bookshop-host
    app.kubernetes.io/instance: shop
  ports:
    - name: peer
      port: 7101
    - name: api
      port: 7201
    - name: metrics
      port: 9100

---
# The service for clients. Put an Ingress or a Gateway in front of it.
apiVersion: v1
kind: Service
metadata:
  name: shop-http
  labels:
    app.kubernetes.io/name: bookshop-host
    app.kubernetes.io/instance: shop
spec:
  selector:
    app.kubernetes.io/name: bookshop-host
    app.kubernetes.io/instance: shop
  ports:
    - name: http
      port: 80
      targetPort: http

---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
  labels:
    app.kubernetes.io/name: bookshop-host
    app.kubernetes.io/instance: shop
spec:
  replicas: 3
  serviceName: shop
  # Replicated services start only when all their hosts respond, so start the pods together.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: bookshop-host
      app.kubernetes.io/instance: shop
  template:
    metadata:
      labels:
        app.kubernetes.io/name: bookshop-host
        app.kubernetes.io/instance: shop
    spec:
      # Longer than preStop plus cluster.drain-timeout, so that calls in flight can finish.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: bookshop-host
                    app.kubernetes.io/instance: shop
      containers:
        - name: host
          image: registry.example.org/bookshop-host:0.1.0
          imagePullPolicy: IfNotPresent
          # The volume caches the application, so the pod can start while the registry is down.
          args: [run, "oci://registry.example.org/bookshop:1.0", --data, /data, --host, $(HOST)]
          env:
            - name: HOST
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The host that CLI commands connect to, in probes and in kubectl exec.
            - name: BOOKSHOP_ADMIN
              value: $(HOST)@/data/cluster.toml
            - name: BOOKSHOP_METRICS_ADDRESS
              value: 0.0.0.0:9100
          ports:
            - name: http
              containerPort: 8080
            - name: peer
              containerPort: 7101
            - name: api
              containerPort: 7201
            - name: metrics
              containerPort: 9100
          # Traffic still reaches the pod until every node knows that it is terminating.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          # The first start compiles the components.
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 2
            failureThreshold: 300
          # A new host is not ready until the other hosts know about it.
          readinessProbe:
            exec:
              command: [/bookshop-host, status, --ready]
            periodSeconds: 3
            timeoutSeconds: 5
          # An HTTP probe, because the kernel accepts TCP connections even for a frozen process.
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: certificates
              mountPath: /data/certs
              readOnly: true
      volumes:
        - name: certificates
          secret:
            secretName: shop-certificates
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
