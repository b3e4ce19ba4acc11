{{- define "labels" -}}
app.kubernetes.io/name: bookshop-host
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- /* With a default, because `helm upgrade --reuse-values` does not add new values. */ -}}
{{- define "metricsPort" -}}
{{ .Values.ports.metrics | default 9100 }}
{{- end -}}
