{{- /*
A rollback renders no template, so dyno.replicas cannot refuse it. But it runs the hooks of the
revision that it returns to. helm template has no cluster to look at, and gets no hook.
*/}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}
{{- $name := include "dyno.name" . }}
{{- $replicas := int (include "dyno.replicas" .) }}
{{- $sets := list }}
{{- $shrinks := false }}
{{- range .Values.racks }}
{{- $set := printf "%s-%s" $name .name }}
{{- $sets = append $sets $set }}
{{- $running := int (dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" $.Release.Namespace $set)) }}
{{- $shrinks = or $shrinks (gt $running $replicas) }}
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-guard
  labels:
    app.kubernetes.io/name: dyno-guard
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
  annotations:
    helm.sh/hook: pre-rollback{{ if $shrinks }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  restartPolicy: Never
  {{- include "dyno.toolPod" . | nindent 2 }}
  containers:
    - name: guard
      {{- include "dyno.toolContainer" . | nindent 6 }}
      command:
        - /bin/bash
        - -c
        - | {{- .Files.Get "guard.sh" | trim | nindent 10 }}
        - guard
      args: {{ concat (list (toString $replicas) (include "dyno.domain" .)) $sets | toJson }}
      terminationMessagePolicy: FallbackToLogsOnError
{{- end }}
