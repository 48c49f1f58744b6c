{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- merge (include "tidegate.metadata" . | fromYaml) (dict "labels" .Values.serviceMonitor.labels) | toYaml | nindent 2 }}
spec:
  # The alerts in ops/monitoring expect the job `tidegate`.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "tidegate.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: admin
      path: /metrics
      {{- if (.Values.config.admin).tls }}
      scheme: https
      {{- end }}
      {{- with .Values.serviceMonitor.tlsConfig }}
      tlsConfig: {{ toJson . }}
      {{- end }}
      interval: {{ .Values.serviceMonitor.interval }}
      # Tidegate has its own label `endpoint`, which the operator's would displace.
      honorLabels: true
      authorization:
        credentials: { name: {{ include "tidegate.secretName" . }}, key: read-token }
{{- end }}
