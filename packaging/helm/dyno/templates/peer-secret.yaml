{{- if not .Values.auth.existingPeerSecret }}
{{- $name := include "dyno.peerSecret" . }}
{{- $kept := dig "data" "secret" "" (lookup "v1" "Secret" .Release.Namespace $name) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "dyno.labels" . | nindent 4 }}
data:
  secret: {{ b64enc .Values.auth.peerSecret | default $kept | default (randAlphaNum 48 | b64enc) }}
{{- end }}
