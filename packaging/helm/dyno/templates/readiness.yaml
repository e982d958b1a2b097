{{- /*
Helm takes a StatefulSet with the strategy OnDelete for ready at once. This pod is ready when all
nodes are, so that --wait has something to wait for. It is replaced whenever their number changes.
*/}}
{{- $name := include "dyno.name" . }}
{{- $hosts := list }}
{{- range $rack := .Values.racks }}
{{- range until (int (include "dyno.replicas" $)) }}
{{- $hosts = append $hosts (printf "%s-%s-%d" $name $rack.name .) }}
{{- end }}
{{- end }}
{{- $labels := dict "app.kubernetes.io/name" "dyno-wait" "app.kubernetes.io/instance" .Release.Name }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-wait
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  # A node may copy its keys for hours.
  progressDeadlineSeconds: 2147483647
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
    spec:
      {{- include "dyno.toolPod" . | nindent 6 }}
      containers:
        - name: wait
          {{- include "dyno.toolContainer" . | nindent 10 }}
          command: [sleep, infinity]
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - -ec
                - for pod in {{ join " " $hosts }}; do dyno-ready "$pod.{{ include "dyno.domain" . }}"; done
            periodSeconds: 5
            timeoutSeconds: 30
