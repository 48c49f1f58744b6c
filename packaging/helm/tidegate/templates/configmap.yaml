apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tidegate.metadata" . | nindent 2 }}
data:
  tidegate.yaml: |
    {{- include "tidegate.config" . | nindent 4 }}
