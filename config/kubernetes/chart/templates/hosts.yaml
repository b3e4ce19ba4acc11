apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}
  # Replicated services begin once all of their hosts answer.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "labels" . | nindent 8 }}
    spec:
      # Longer than preStop and cluster.drain-timeout together, within which calls under way finish.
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
                    {{- include "labels" . | nindent 20 }}
      initContainers:
        - name: application
          image: {{ .Values.image }}
          args: [pull, {{ .Values.application | quote }}, --output, /data/application.tar]
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- if .Values.authority }}
          env:
            - name: SSL_CERT_FILE
              value: /authority/ca.crt
          {{- end }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- if .Values.authority }}
            - name: authority
              mountPath: /authority
              readOnly: true
            {{- end }}
      containers:
        - name: host
          image: {{ .Values.image }}
          args: [run, /data/application.tar, --data, /data, --host, $(HOST)]
          env:
            - name: HOST
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # Whom its commands ask, here and by kubectl exec.
            - name: BOOKSHOP_ADMIN
              value: $(HOST)@/data/application.tar
          ports:
            - name: http
              containerPort: {{ .Values.ports.http }}
            - name: peer
              containerPort: {{ .Values.ports.peer }}
            - name: api
              containerPort: {{ .Values.ports.api }}
          # Until every node knows that the pod ends, customers are still sent to it.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          # The first start compiles the components.
          startupProbe:
            tcpSocket:
              port: http
            periodSeconds: 2
            failureThreshold: 300
          # A host that the others do not know yet has to wait for them.
          readinessProbe:
            exec:
              command: [/bookshop-host, status, --ready]
            periodSeconds: 3
            timeoutSeconds: 5
          livenessProbe:
            tcpSocket:
              port: peer
            periodSeconds: 10
            failureThreshold: 6
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext: *restricted
          volumeMounts:
            - name: data
              mountPath: /data
            - name: certificates
              mountPath: /data/certs
              readOnly: true
      volumes:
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
