{{- if not .Values.existingSecret }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace (include "tidegate.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "tidegate.metadata" . | nindent 2 }}
  annotations:
    # It outlives the release, as the volumes do.
    helm.sh/resource-policy: keep
type: Opaque
data:
  cluster-key: {{ get $stored "cluster-key" | default (randBytes 32 | b64enc) | quote }}
  admin-token: {{ get $stored "admin-token" | default (randAlphaNum 40 | b64enc) | quote }}
  read-token: {{ get $stored "read-token" | default (randAlphaNum 40 | b64enc) | quote }}
{{- end }}
