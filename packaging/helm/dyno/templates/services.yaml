# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "dyno.name" . }}
  labels: {{- include "dyno.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ quote . }}
  {{- end }}
  {{- with .Values.service.ipFamilies }}
  ipFamilies: {{ toJson . }}
  {{- end }}
  {{- if eq .Values.service.type "ClusterIP" }}
  # CLIENT TRACKING with REDIRECT needs both connections of a client at one node.
  sessionAffinity: ClientIP
  {{- end }}
  selector: {{- include "dyno.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 6379, targetPort: client}
    {{- range $name, $port := include "dyno.furtherPorts" . | fromYaml }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
---
# Gives each pod its name in DNS, also before it is ready: its peers dial it while it bootstraps.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "dyno.name" . }}-peers
  labels: {{- include "dyno.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "dyno.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 8101, targetPort: peer}
    - {name: monitor, port: 9121, targetPort: monitor}
