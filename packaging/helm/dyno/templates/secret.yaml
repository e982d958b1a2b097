{{- if .Values.auth.password }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "dyno.name" . }}
  labels: {{- include "dyno.labels" . | nindent 4 }}
data:
  password: {{ b64enc .Values.auth.password }}
{{- end }}
