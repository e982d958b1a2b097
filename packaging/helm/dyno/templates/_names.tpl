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

{{/* The ports for clients that settings have opened besides 6379, as YAML: name -> port. */}}
{{- define "dyno.furtherPorts" -}}
{{- range $name, $setting := dict "client-tls" "client.tls_listen" "sentinel" "sentinel.listen" }}
{{- with get ($.Values.settings | default dict) $setting | toString | regexFind "[0-9]+]?$" }}
{{ $name }}: {{ trimSuffix "]" . }}
{{- end }}
{{- end }}
{{- end }}
