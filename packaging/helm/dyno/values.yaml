image:
  # Where you have pushed the image of packaging/container/Dockerfile.
  repository: dyno
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The password of clients: either itself, or the name of a Secret with the key "password".
auth:
  password: ""
  existingSecret: ""
  # What nodes prove to each other: itself, or the name of a Secret with the key "secret". Without
  # either, the installation makes one, and upgrades keep it. Tools that apply the output of
  # helm template cannot do that, and need one of the two.
  peerSecret: ""
  existingPeerSecret: ""

# These three cannot be changed once the ring exists.
cluster: dyno
datacenter: dc1
# Each rack is a StatefulSet, and holds a copy of all data. A rack may have a zone, which is matched
# with topology.kubernetes.io/zone, and a nodeSelector.
racks:
  - name: a
  - name: b
  - name: c
# The nodes in each rack, which divide the keys among them. Raise it to grow the ring. Before you
# lower it, send RING LEAVE to the pods that are to go: see docs/operating/containers.md.
# Empty: as many as the release has now, and at first one.
replicas: null

# Any other settings of dyno.toml, by their full names.
settings:
  # Leave room below the memory limit.
  memory.maxmemory: 1400mb
  # The service and the network policy follow this and client.tls_listen. []: no such port.
  sentinel.listen: ["*:26379"]

# ring.shutdown_wait: how long a stopping node waits for a replica that bootstraps from it. Pods get
# a minute more to stop.
shutdownWaitSeconds: 300

resources:
  requests:
    cpu: "1"
    memory: 2Gi
  limits:
    memory: 2Gi

persistence:
  size: 10Gi
  # Empty: the cluster's default.
  storageClass: ""

backup:
  # A ReadWriteMany claim that all pods mount as backup.path. It is not the chart's, so it outlives
  # the release. Empty: no backups.
  existingClaim: ""

# Whether pods of different racks must be on different machines (required), or should be (preferred).
# With the latter, one machine may have all copies of a key.
antiAffinity: required
tolerations: []
priorityClassName: ""

service:
  type: ClusterIP
  # As in a Service, for a cluster with both IPv4 and IPv6. Empty: the cluster's first family.
  ipFamilyPolicy: ""
  ipFamilies: []
  annotations: {}

# Admits only this ring's pods to the peer port.
networkPolicy: true

podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9121"

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# For certificates, an ACL file, and settings that come from Secrets.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
