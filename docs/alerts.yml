# SPDX-License-Identifier: Apache-2.0
#
# Prometheus alerts for a job that scrapes monitor.listen. The metrics are explained
# in docs/operating/monitoring.md, and the remedies in docs/operating/troubleshooting.md.
#
# The nodes of one ring are those that agree in four labels: job, ring, and the namespace and
# app_kubernetes_io_instance of the chart's pods. Any of them may be missing.
groups:
  - name: dyno
    rules:
      # A job may have any name, and other targets. One that has not answered for a day, or never,
      # is known by its labels: those of a static job, a PodMonitor, or the chart's pod annotations.
      - alert: DynoDown
        expr: >-
          up == 0 and on (job, instance) (
            max_over_time(dyno_build_info[1d])
            or up{job="dyno"} or up{container="dyno"} or up{app_kubernetes_io_name="dyno"})
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not answer."}
      # Service discovery drops the targets of deleted pods, which leaves DynoDown nothing to see.
      - alert: DynoRingGone
        expr: >-
          group by (job, ring, namespace, app_kubernetes_io_instance) (last_over_time(dyno_node_info[1d]))
          unless group by (job, ring, namespace, app_kubernetes_io_instance) (dyno_node_info)
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "No node of this ring in the job {{ $labels.job }} answers."}
      - alert: DynoLoadsLong
        expr: dyno_loading == 1
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is still loading: see RING TASKS."}
      # Its peers do not hear from a node while it reads its disk.
      - alert: DynoPeerNotNormal
        expr: >-
          count by (job, ring, namespace, app_kubernetes_io_instance, dc, rack, token) (dyno_peer_normal == 0)
          unless on (job, ring, namespace, app_kubernetes_io_instance, dc, rack, token)
          (dyno_node_info and on (job, instance) dyno_loading == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes do not see {{ $labels.dc }}/{{ $labels.rack }} as NORMAL."
      - alert: DynoNoLeader
        expr: dyno_group_lacks_leader == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees no leader for the keys from token {{ $labels.group }}."
      - alert: DynoManyElections
        expr: increase(dyno_group_elections_total[15m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "The leader of the keys from token {{ $labels.group }} keeps changing."
      - alert: DynoPeerBehind
        expr: (dyno_peer_behind_bytes > 2^24 or dyno_peer_behind_slots > 0) and dyno_peer_normal == 1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.peer }} does not keep up with {{ $labels.instance }}."}
      - alert: DynoLinksMissing
        expr: dyno_ring_links_missing > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot connect to a node that is up."}
      - alert: DynoClockOff
        expr: abs(dyno_peer_clock_offset_seconds) > 0.1 and dyno_peer_up == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ."}
      - alert: DynoPeerClaimsFuture
        expr: rate(dyno_ring_marks_ahead_total[1m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "A peer of {{ $labels.instance }} claims writes of the future."}
      - alert: DynoRequestsFail
        expr: >-
          rate(dyno_ring_requests_refused_total[1m])
          + rate(dyno_ring_requests_unknown_total[1m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations: {summary: "Requests at {{ $labels.instance }} find too few racks."}
      - alert: DynoConnectionsRejected
        expr: increase(dyno_connections_rejected_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has reached client.maxclients."}
      - alert: DynoCertificateExpires
        expr: dyno_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A certificate in {{ $labels.setting }} of {{ $labels.instance }} has
            {{ $value | humanizeDuration }} left.
      - alert: DynoSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(dyno_command_seconds_bucket[5m])))
          > 0.067 and sum by (job, instance) (rate(dyno_command_seconds_count[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Over 1% of the commands at {{ $labels.instance }} take over 67 ms."}
      # A node that evicts or spills is meant to be full.
      - alert: DynoMemoryNearLimit
        expr: >-
          (dyno_memory_used_bytes - dyno_memory_exempt_bytes) / (dyno_memory_max_bytes > 0) > 0.9
          and dyno_memory_makes_room == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} will soon refuse writes for lack of memory."}
      - alert: DynoMachineMemoryLow
        expr: process_resident_memory_bytes / dyno_memory_available_bytes > 0.9
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} nears the memory of its machine or container."}
      # A single node has backups of its own, so it counts as a ring with the name of its instance.
      - record: instance:dyno_node_info:ring
        expr: >-
          dyno_node_info{rack!=""}
          or label_replace(dyno_node_info{rack=""}, "ring", "$1", "instance", "(.*)")
      - record: ring:dyno_backup_restorable_timestamp_seconds:max
        expr: >-
          max by (job, ring, namespace, app_kubernetes_io_instance) (
            dyno_backup_restorable_timestamp_seconds
            * on (job, instance) group_left (ring) instance:dyno_node_info:ring)
      # The snapshots of one rack are a backup of the ring, and so is one RDB file. Made for daily backups.
      - alert: DynoBackupOld
        expr: >-
          time() - max by (job, ring, namespace, app_kubernetes_io_instance) (
            min by (job, ring, namespace, app_kubernetes_io_instance, dc, rack) (
              (dyno_backup_last_timestamp_seconds
                and (dyno_storage_durable == 1 or dyno_backups_total > 0))
              * on (job, instance) group_left (ring, dc, rack) instance:dyno_node_info:ring)
            or (dyno_export_last_timestamp_seconds > 0)
              * on (job, instance) group_left (ring) instance:dyno_node_info:ring
          ) > 26 * 3600
          unless ring:dyno_backup_restorable_timestamp_seconds:max
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The last complete backup is {{ $value | humanizeDuration }} old."}
      - alert: DynoBackupBehind
        expr: time() - ring:dyno_backup_restorable_timestamp_seconds:max > 300
        for: 15m
        labels: {severity: critical}
        annotations: {summary: "The writes of the last {{ $value | humanizeDuration }} cannot be restored."}
      - alert: DynoBackupFailing
        expr: dyno_backup_is_failing == 1
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot write backups: see backup_error in INFO."}
      - alert: DynoOutOfMemory
        expr: increase(dyno_errors_total{err="OOM"}[5m]) > 0 or dyno_storage_is_stuck == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses writes for lack of memory."}
      - alert: DynoDiskHangs
        expr: dyno_storage_is_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Requests wait for the disk of {{ $labels.instance }} for seconds."}
      - alert: DynoDiskFails
        expr: dyno_storage_failing_since_timestamp_seconds > 0
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} takes no writes."}
      - alert: DynoFileDamaged
        expr: dyno_storage_is_damaged == 1 or increase(dyno_storage_rewrites_total[1h]) > 0
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} has damaged a file."}
      - alert: DynoDamagedFilesKept
        expr: dyno_storage_keeps_damaged == 1
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has set damaged files aside."}
      - alert: DynoValuesUnreadable
        expr: >-
          increase(dyno_storage_read_failures_total[10m]) > 0 or dyno_storage_keys_to_restore > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} cannot read some values from its disk."}
