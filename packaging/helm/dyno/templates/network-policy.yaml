{{- if .Values.networkPolicy }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "dyno.name" . }}
  labels: {{- include "dyno.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "dyno.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "dyno.selector" . | nindent 14 }}
    - ports:
        - port: 6379
        - port: 9121
        {{- range include "dyno.furtherPorts" . | fromYaml }}
        - port: {{ . }}
        {{- end }}
{{- end }}
