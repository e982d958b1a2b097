{{/* What all nodes must agree on. Volumes record it, so its wording must not change. */}}
{{- define "dyno.layout" -}}
{{- $racks := list }}
{{- range .Values.racks }}{{ $racks = append $racks .name }}{{ end -}}
cluster={{ .Values.cluster }} datacenter={{ .Values.datacenter }} racks={{ sortAlpha $racks | join "," }}
{{- end }}

{{/* The name in DNS of all pods, and the end of each one's own. */}}
{{- define "dyno.domain" -}}
{{ include "dyno.name" . }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The first pod of each rack. */}}
{{- define "dyno.seeds" -}}
{{- $seeds := list }}
{{- range .Values.racks }}
{{- $host := printf "%s-%s-0.%s" (include "dyno.name" $) .name (include "dyno.domain" $) }}
{{- $seeds = append $seeds (printf "%s:8101:%s:%s:0" $host .name $.Values.datacenter) }}
{{- end }}
{{- join " " $seeds }}
{{- end }}

{{/* The nodes in each rack. Kubernetes would remove pods without waiting for their data. */}}
{{- define "dyno.replicas" -}}
{{- $replicas := int (.Values.replicas | default 1) }}
{{- range $rack := .Values.racks }}
{{- $set := printf "%s-%s" (include "dyno.name" $) $rack.name }}
{{- $running := int (dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" $.Release.Namespace $set)) }}
{{- if not $.Values.replicas }}{{ $replicas = int (max $replicas $running) }}{{ end }}
{{- range $ordinal := untilStep $replicas $running 1 }}
{{- $pod := printf "%s-%d" $set $ordinal }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $pod) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "replicas: %d would remove %s, which still has its keys. Set replicas=%d, or first send RING LEAVE to the pods that are to go" $replicas $pod $running) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $replicas }}
{{- end }}

{{/* Refuses what the schema cannot. */}}
{{- define "dyno.check" -}}
{{- $name := include "dyno.name" . }}
{{- if eq (empty .Values.auth.password) (empty .Values.auth.existingSecret) }}
{{- fail "expected either auth.password or auth.existingSecret: a node without a password refuses clients of other pods" }}
{{- end }}

{{- $seen := list }}
{{- range .Values.racks }}
{{- if has .name $seen }}{{ fail (printf "racks: expected different names; got %s twice" .name) }}{{ end }}
{{- $seen = append $seen .name }}
{{- if gt (len (printf "%s-%s" $name .name)) 52 }}
{{- fail (printf "expected shorter names of release and rack: %s-%s has more than 52 characters" $name .name) }}
{{- end }}
{{- end }}

{{- $own := dict "ring.cluster" "cluster" "ring.dc" "datacenter" "ring.rack" "racks" "ring.seeds" "racks" "ring.tokens" "replicas" "ring.join" "replicas" "ring.node" "replicas" "ring.shutdown_wait" "shutdownWaitSeconds" "client.requirepass" "auth" "peer.secret" "auth" }}
{{- range $setting, $_ := .Values.settings }}
{{- if hasKey $own $setting }}
{{- fail (printf "settings: %s follows from the value %s; set that instead" $setting (get $own $setting)) }}
{{- else if has $setting (list "client.listen" "peer.listen" "monitor.listen" "storage.path") }}
{{- fail (printf "settings: %s cannot be changed, since services, probes and volumes depend on it" $setting) }}
{{- end }}
{{- end }}

{{- $layout := include "dyno.layout" . }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $running := dig "metadata" "annotations" "dyno/layout" $layout . }}
{{- if and (eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" .) $.Release.Name) (ne $running $layout) }}
{{- fail (printf "the ring has %s, and cannot be changed to %s: only replicas can be changed. Move the data to a new release" $running $layout) }}
{{- end }}
{{- end }}
{{- end }}
