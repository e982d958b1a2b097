{{- include "dyno.check" . }}
{{- $name := include "dyno.name" . }}
{{- $backups := (.Values.backup | default dict).existingClaim }}
{{- range $rack := .Values.racks }}
{{- with $ }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $rack.name }}
  labels:
    {{- include "dyno.labels" . | nindent 4 }}
    dyno/rack: {{ $rack.name | quote }}
  annotations:
    dyno/layout: {{ include "dyno.layout" . | quote }}
spec:
  replicas: {{ include "dyno.replicas" . }}
  serviceName: {{ $name }}-peers
  # Nodes start in any order, and one that bootstraps must not hold up the rest of its rack.
  podManagementPolicy: Parallel
  # Rolling updates of several StatefulSets run at once, and would stop all replicas of a key.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      {{- include "dyno.selector" . | nindent 6 }}
      dyno/rack: {{ $rack.name | quote }}
  template:
    metadata:
      labels:
        {{- include "dyno.labels" . | nindent 8 }}
        dyno/rack: {{ $rack.name | quote }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.shutdownWaitSeconds 60 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if or $rack.zone $rack.nodeSelector }}
      nodeSelector:
        {{- with $rack.zone }}
        topology.kubernetes.io/zone: {{ quote . }}
        {{- end }}
        {{- with $rack.nodeSelector }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
      {{- $others := dict "key" "dyno/rack" "operator" "NotIn" "values" (list $rack.name) }}
      {{- $pods := dict "matchLabels" (include "dyno.selector" . | fromYaml) "matchExpressions" (list $others) }}
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $apart | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $apart | nindent 16 }}
          {{- end }}
      containers:
        - name: dyno
          image: {{ printf "%s:%v" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - /bin/sh
            - -c
            - | {{- .Files.Get "start.sh" | trim | nindent 14 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_IPS
              valueFrom:
                fieldRef: {fieldPath: status.podIPs}
            - name: RING_DOMAIN
              value: {{ include "dyno.domain" . | quote }}
            - name: RING_LAYOUT
              value: {{ include "dyno.layout" . | quote }}
            - name: DYNO_CLIENT_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: {{ include "dyno.secret" . | quote }}, key: password}
            - name: DYNO_PEER_SECRET
              valueFrom:
                secretKeyRef: {name: {{ include "dyno.peerSecret" . | quote }}, key: secret}
            {{- $ring := dict "ring.cluster" .Values.cluster "ring.dc" .Values.datacenter "ring.rack" $rack.name }}
            {{- $_ := set $ring "ring.seeds" (include "dyno.seeds" .) }}
            {{- $_ := set $ring "ring.shutdown_wait" (printf "%ds" (int .Values.shutdownWaitSeconds)) }}
            {{- if $backups }}{{ $_ := set $ring "backup.path" "/var/backups/dyno" }}{{ end }}
            {{- range $setting, $value := merge $ring (.Values.settings | default dict) }}
            - name: DYNO_{{ replace "." "_" $setting | upper }}
              {{- if kindIs "slice" $value }}
              value: {{ join "," $value | quote }}
              {{- else if kindIs "float64" $value }}
              value: {{ int64 $value | quote }}
              {{- else }}
              value: {{ quote $value }}
              {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: client, containerPort: 6379}
            - {name: peer, containerPort: 8101}
            - {name: monitor, containerPort: 9121}
          # /healthz answers while the node loads its data, which may take long.
          startupProbe:
            httpGet: {path: /healthz, port: monitor}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: monitor}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: monitor}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/dyno}
            {{- if $backups }}
            - {name: backups, mountPath: /var/backups/dyno}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      {{- if or $backups .Values.extraVolumes }}
      volumes:
        {{- with $backups }}
        - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
{{- end }}
{{- end }}
