{{- $pullSecret := .Values.applicationPullSecret | default (get (first (.Values.imagePullSecrets | default list) | default dict) "name") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}
  # Replicated services start only when all their hosts respond, so start the pods together.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "labels" . | nindent 8 }}
    spec:
      # Longer than preStop plus cluster.drain-timeout, so that calls in flight can finish.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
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
                    {{- include "labels" . | nindent 20 }}
      containers:
        - name: host
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy | default "IfNotPresent" }}
          # The volume caches the application, so the pod can start while the registry is down.
          args: [run, {{ print "oci://" (trimPrefix "oci://" .Values.application) | quote }}, --data, /data, --host, $(HOST)]
          env:
            - name: HOST
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The host that CLI commands connect to, in probes and in kubectl exec.
            - name: BOOKSHOP_ADMIN
              value: $(HOST)@/data/cluster.toml
            - name: BOOKSHOP_METRICS_ADDRESS
              value: 0.0.0.0:{{ include "metricsPort" . }}
            {{- if .Values.authority }}
            - name: SSL_CERT_FILE
              value: /authority/ca.crt
            {{- end }}
            {{- if $pullSecret }}
            - name: REGISTRY_AUTH_FILE
              value: /registry/.dockerconfigjson
            {{- end }}
            {{- with .Values.env }}
            {{- if not (kindIs "slice" .) }}{{ fail "env is a list, as in a container: [{name: REGION, value: north}]" }}{{ end }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: http
              containerPort: {{ .Values.ports.http }}
            - name: peer
              containerPort: {{ .Values.ports.peer }}
            - name: api
              containerPort: {{ .Values.ports.api }}
            - name: metrics
              containerPort: {{ include "metricsPort" . }}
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
            {{- toYaml .Values.resources | nindent 12 }}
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
            {{- if .Values.authority }}
            - name: authority
              mountPath: /authority
              readOnly: true
            {{- end }}
            {{- if $pullSecret }}
            - name: registry
              mountPath: /registry
              readOnly: true
            {{- end }}
      volumes:
        {{- with $pullSecret }}
        - name: registry
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.authority }}
        - name: authority
          configMap:
            name: {{ . }}
        {{- end }}
        - name: certificates
          secret:
            secretName: {{ .Values.certificates }}
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
