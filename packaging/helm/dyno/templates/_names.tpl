{{- define "dyno.name" -}}
{{- if contains "dyno" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-dyno{{ end -}}
{{- end }}

{{- define "dyno.selector" -}}
app.kubernetes.io/name: dyno
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "dyno.labels" -}}
{{ include "dyno.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "dyno.secret" -}}
{{ .Values.auth.existingSecret | default (include "dyno.name" .) }}
{{- end }}

{{- define "dyno.peerSecret" -}}
{{ .Values.auth.existingPeerSecret | default (printf "%s-peers" (include "dyno.name" .)) }}
{{- end }}

{{- define "dyno.tlsPort" -}}
{{ get (.Values.settings | default dict) "client.tls_listen" | toString | regexFind "[0-9]+]?$" | trimSuffix "]" }}
{{- end }}
