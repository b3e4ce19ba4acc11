# Headless service through which the hosts find each other, even before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "labels" . | nindent 4 }}
  ports:
    - name: peer
      port: {{ .Values.ports.peer }}
    - name: api
      port: {{ .Values.ports.api }}
    - name: metrics
      port: {{ include "metricsPort" . }}
---
# The service for clients. Put an Ingress or a Gateway in front of it.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-http
  labels:
    {{- include "labels" . | nindent 4 }}
spec:
  selector:
    {{- include "labels" . | nindent 4 }}
  ports:
    - name: http
      port: 80
      targetPort: http
