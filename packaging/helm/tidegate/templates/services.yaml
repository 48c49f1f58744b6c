{{- $config := include "tidegate.config" . | fromYaml }}
# Receives the traffic of Ingresses. The nodes also copy its endpoints to each Gateway's Service.
apiVersion: v1
kind: Service
metadata:
  {{- include "tidegate.metadata" . | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy }}
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "tidegate.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 80, targetPort: {{ $config.kubernetes.ingress.http_port }} }
    - { name: https, port: 443, targetPort: {{ $config.kubernetes.ingress.https_port }} }
---
# Its DNS name lists the seeds. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tidegate.name" . }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "tidegate.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "tidegate.selector" . | nindent 4 }}
  ports:
    - { name: gossip-tcp, port: 7946, protocol: TCP }
    - { name: gossip-udp, port: 7946, protocol: UDP }
    - { name: admin, port: {{ include "tidegate.port" $config.admin }} }
