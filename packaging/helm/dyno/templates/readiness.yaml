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
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 1
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: wait
          image: {{ printf "%s:%v" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sleep, infinity]
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - -ec
                - for pod in {{ join " " $hosts }}; do dyno-ready "$pod.{{ include "dyno.domain" . }}"; done
            periodSeconds: 5
            timeoutSeconds: 30
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
