# One for all racks: two pods of different racks may hold the same keys.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "dyno.name" . }}
  labels: {{- include "dyno.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "dyno.selector" . | nindent 6 }}
