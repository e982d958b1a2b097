# SPDX-License-Identifier: Apache-2.0
#
# Prometheus alerts for a job named "dyno" that scrapes monitor.listen. The metrics are explained
# in docs/operating/monitoring.md, and the remedies in docs/operating/troubleshooting.md.
groups:
  - name: dyno
    rules:
      - alert: DynoDown
        expr: up{job="dyno"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not answer."}
      - alert: DynoPeerNotNormal
        expr: count by (job, dc, rack, token) (dyno_peer_normal == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes do not see {{ $labels.dc }}/{{ $labels.rack }} as NORMAL."
      - alert: DynoPeerBehind
        expr: (dyno_peer_behind_bytes > 2^24 or dyno_peer_behind_slots > 0) and dyno_peer_up == 1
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
        expr: rate(dyno_ring_marks_ahead[1m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "A peer of {{ $labels.instance }} claims writes of the future."}
      - alert: DynoRequestsFail
        expr: rate(dyno_ring_requests_refused[1m]) + rate(dyno_ring_requests_unknown[1m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations: {summary: "Requests at {{ $labels.instance }} find too few racks."}
      - alert: DynoConnectionsRejected
        expr: increase(dyno_rejected_connections[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has reached client.maxclients."}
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
        expr: dyno_storage_failing_since > 0
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} takes no writes."}
      - alert: DynoFileDamaged
        expr: dyno_storage_is_damaged == 1 or increase(dyno_storage_rewrites[1h]) > 0
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} has damaged a file."}
      - alert: DynoDamagedFilesKept
        expr: dyno_storage_keeps_damaged == 1
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has set damaged files aside."}
      - alert: DynoValuesUnreadable
        expr: increase(dyno_storage_values_not_read[10m]) > 0 or dyno_storage_keys_to_restore > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} cannot read some values from its disk."}
