# SPDX-License-Identifier: Apache-2.0
#
# Cases for `promtool test rules`, which prometheus.py runs.
rule_files: [../../../docs/alerts.yml]
tests:
  - name: a node that reads its disk is not called down, but a dead one is
    interval: 1m
    input_series:
      - {series: 'up{job="dyno",instance="b"}', values: 1x90}
      - {series: 'dyno_loading{job="dyno",instance="b"}', values: 1x90}
      - {series: 'dyno_node_info{job="dyno",instance="b",dc="d",rack="b",token="0"}', values: 1x90}
      - {series: 'up{job="dyno",instance="c"}', values: 0x90}
      - {series: 'dyno_peer_normal{job="dyno",instance="a",dc="d",rack="b",token="0"}', values: 0x90}
      - {series: 'dyno_peer_normal{job="dyno",instance="a",dc="d",rack="c",token="0"}', values: 0x90}
    promql_expr_test:
      - expr: count by (alertname, instance, rack) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="DynoDown",instance="c"}', value: 1}
          - {labels: '{alertname="DynoPeerNotNormal",rack="c"}', value: 1}
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="DynoLoadsLong"})
        eval_time: 70m
        exp_samples: [{labels: '{instance="b"}', value: 1}]

  - name: a dead node is called down under any job's name, and other programs are not
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="died"}', values: 1x5 0x60}
      - {series: 'dyno_build_info{job="shop",instance="died"}', values: 1x5}
      - {series: 'up{job="shop",instance="well"}', values: 1x65}
      - {series: 'dyno_build_info{job="shop",instance="well"}', values: 1x65}
      - {series: 'up{job="default/shop-dyno",container="dyno",instance="monitored"}', values: 0x65}
      - {series: 'up{job="pods",app_kubernetes_io_name="dyno",instance="annotated"}', values: 0x65}
      - {series: 'up{job="pods",app_kubernetes_io_name="nginx",instance="other"}', values: 0x65}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="DynoDown"})
        eval_time: 60m
        exp_samples:
          - {labels: '{instance="died"}', value: 1}
          - {labels: '{instance="monitored"}', value: 1}
          - {labels: '{instance="annotated"}', value: 1}

  - name: a group without a leader is reported, and an election is not
    interval: 1m
    input_series:
      - {series: 'dyno_group_lacks_leader{instance="cut",group="0"}', values: 0x5 1x20}
      - {series: 'dyno_group_lacks_leader{instance="elects",group="0"}', values: 0x9 1 0x15}
      - {series: 'dyno_group_elections_total{instance="elects",group="0"}', values: 1x9 2x16}
      - {series: 'dyno_group_elections_total{instance="flaps",group="0"}', values: 0+2x25}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="DynoNoLeader",instance="cut"}', value: 1}
          - {labels: '{alertname="DynoManyElections",instance="flaps"}', value: 1}

  - name: a certificate is reported two weeks before it expires, and afterwards
    interval: 1m
    input_series:
      - {series: 'dyno_certificate_expiry_timestamp_seconds{instance="far"}', values: 1300000x30}
      - {series: 'dyno_certificate_expiry_timestamp_seconds{instance="near"}', values: 1100000x30}
      - {series: 'dyno_certificate_expiry_timestamp_seconds{instance="past"}', values: 60x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DynoCertificateExpires",instance="near"}', value: 1}
          - {labels: '{alertname="DynoCertificateExpires",instance="past"}', value: 1}

  - name: memory alerts spare a full cache and a node without maxmemory
    interval: 1m
    input_series:
      - {series: 'dyno_memory_used_bytes{instance="store"}', values: 95x20}
      - {series: 'dyno_memory_exempt_bytes{instance="store"}', values: 0x20}
      - {series: 'dyno_memory_max_bytes{instance="store"}', values: 100x20}
      - {series: 'dyno_memory_makes_room{instance="store"}', values: 0x20}
      - {series: 'dyno_memory_used_bytes{instance="cache"}', values: 100x20}
      - {series: 'dyno_memory_exempt_bytes{instance="cache"}', values: 0x20}
      - {series: 'dyno_memory_max_bytes{instance="cache"}', values: 100x20}
      - {series: 'dyno_memory_makes_room{instance="cache"}', values: 1x20}
      - {series: 'dyno_memory_used_bytes{instance="free"}', values: 950x20}
      - {series: 'dyno_memory_exempt_bytes{instance="free"}', values: 0x20}
      - {series: 'dyno_memory_max_bytes{instance="free"}', values: 0x20}
      - {series: 'dyno_memory_makes_room{instance="free"}', values: 0x20}
      - {series: 'process_resident_memory_bytes{instance="free"}', values: 960x20}
      - {series: 'dyno_memory_available_bytes{instance="free"}', values: 1000x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="DynoMemoryNearLimit",instance="store"}', value: 1}
          - {labels: '{alertname="DynoMachineMemoryLow",instance="free"}', value: 1}

  - name: latency
    interval: 1m
    input_series:
      - {series: 'dyno_command_seconds_bucket{instance="slow",le="0.067108864"}', values: 0+950x30}
      - {series: 'dyno_command_seconds_bucket{instance="slow",le="0.268435456"}', values: 0+1000x30}
      - {series: 'dyno_command_seconds_bucket{instance="slow",le="+Inf"}', values: 0+1000x30}
      - {series: 'dyno_command_seconds_count{instance="slow"}', values: 0+1000x30}
      - {series: 'dyno_command_seconds_bucket{instance="fast",le="0.067108864"}', values: 0+999x30}
      - {series: 'dyno_command_seconds_bucket{instance="fast",le="0.268435456"}', values: 0+1000x30}
      - {series: 'dyno_command_seconds_bucket{instance="fast",le="+Inf"}', values: 0+1000x30}
      - {series: 'dyno_command_seconds_count{instance="fast"}', values: 0+1000x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="DynoSlow",instance="slow"}', value: 1}]

  - name: a backup needs all nodes of one rack, and a cache needs none
    interval: 1m
    input_series:
      - {series: 'dyno_backup_last_timestamp_seconds{job="whole",instance="a"}', values: 0x30}
      - {series: 'dyno_backup_last_timestamp_seconds{job="whole",instance="b"}', values: -99999x30}
      - {series: 'dyno_backup_last_timestamp_seconds{job="half",instance="a"}', values: 0x30}
      - {series: 'dyno_backup_last_timestamp_seconds{job="half",instance="b"}', values: -99999x30}
      - {series: 'dyno_backup_last_timestamp_seconds{job="cache",instance="a"}', values: -99999x30}
      - {series: 'dyno_storage_durable{job="whole",instance="a"}', values: 1x30}
      - {series: 'dyno_storage_durable{job="whole",instance="b"}', values: 1x30}
      - {series: 'dyno_storage_durable{job="half",instance="a"}', values: 1x30}
      - {series: 'dyno_storage_durable{job="half",instance="b"}', values: 1x30}
      - {series: 'dyno_storage_durable{job="cache",instance="a"}', values: 0x30}
      - {series: 'dyno_node_info{job="whole",instance="a",rack="1"}', values: 1x30}
      - {series: 'dyno_node_info{job="whole",instance="b",rack="2"}', values: 1x30}
      - {series: 'dyno_node_info{job="half",instance="a",rack="1"}', values: 1x30}
      - {series: 'dyno_node_info{job="half",instance="b",rack="1"}', values: 1x30}
      - {series: 'dyno_node_info{job="cache",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="DynoBackupOld",job="half"}', value: 1}]

  - name: rings that share a job do not hide each other's backups
    interval: 1m
    input_series:
      - {series: 'dyno_node_info{job="j",instance="a",ring="live",rack="1"}', values: 1x30}
      - {series: 'dyno_backup_restorable_timestamp_seconds{job="j",instance="a",ring="live"}', values: 0+60x30}
      - {series: 'dyno_node_info{job="j",instance="b",ring="late",rack="1"}', values: 1x30}
      - {series: 'dyno_backup_restorable_timestamp_seconds{job="j",instance="b",ring="late"}', values: 0x30}
      - {series: 'dyno_node_info{job="j",instance="c",ring="fresh",rack="1"}', values: 1x30}
      - {series: 'dyno_export_last_timestamp_seconds{job="j",instance="c",ring="fresh"}', values: 1x30}
      - {series: 'dyno_node_info{job="j",instance="d",ring="old",rack="1"}', values: 1x30}
      - {series: 'dyno_storage_durable{job="j",instance="d",ring="old"}', values: 1x30}
      - {series: 'dyno_backup_last_timestamp_seconds{job="j",instance="d",ring="old"}', values: -99999x30}
    promql_expr_test:
      - expr: count by (alertname, ring) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="DynoBackupBehind",ring="late"}', value: 1}
          - {labels: '{alertname="DynoBackupOld",ring="old"}', value: 1}

  - name: releases of the chart and single nodes need no label to be told apart
    interval: 1m
    input_series:
      - {series: 'dyno_node_info{instance="a",namespace="x",app_kubernetes_io_instance="shop",rack="1"}', values: 1x30}
      - series: dyno_backup_restorable_timestamp_seconds{instance="a",namespace="x",app_kubernetes_io_instance="shop"}
        values: 0+60x30
      - {series: 'dyno_node_info{instance="b",namespace="y",app_kubernetes_io_instance="shop",rack="1"}', values: 1x30}
      - series: dyno_backup_restorable_timestamp_seconds{instance="b",namespace="y",app_kubernetes_io_instance="shop"}
        values: 0x30
      - {series: 'dyno_node_info{instance="c",namespace="x",app_kubernetes_io_instance="mail",rack="1"}', values: 1x30}
      - series: dyno_backup_restorable_timestamp_seconds{instance="c",namespace="x",app_kubernetes_io_instance="mail"}
        values: 0x30
      - {series: 'dyno_node_info{instance="live"}', values: 1x30}
      - {series: 'dyno_backup_restorable_timestamp_seconds{instance="live"}', values: 0+60x30}
      - {series: 'dyno_node_info{instance="late"}', values: 1x30}
      - {series: 'dyno_backup_restorable_timestamp_seconds{instance="late"}', values: 0x30}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="DynoBackupBehind",namespace="y",app_kubernetes_io_instance="shop"}', value: 1}
          - {labels: '{alertname="DynoBackupBehind",namespace="x",app_kubernetes_io_instance="mail"}', value: 1}
          - {labels: '{alertname="DynoBackupBehind",ring="late"}', value: 1}

  - name: a node that loads does not excuse the node in its place of another ring
    interval: 1m
    input_series:
      - {series: 'dyno_loading{instance="a",ring="loads"}', values: 1x20}
      - {series: 'dyno_node_info{instance="a",ring="loads",rack="1"}', values: 1x20}
      - {series: 'dyno_peer_normal{instance="b",ring="loads",rack="1"}', values: 0x20}
      - {series: 'dyno_peer_normal{instance="c",ring="lacks",rack="1"}', values: 0x20}
    promql_expr_test:
      - expr: count by (alertname, ring) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="DynoPeerNotNormal",ring="lacks"}', value: 1}]

  - name: a ring whose targets have all vanished is reported, and one with new addresses is not
    interval: 1m
    input_series:
      - {series: 'dyno_node_info{job="pods",instance="a",namespace="gone",rack="1"}', values: 1x5 stale}
      - {series: 'dyno_node_info{job="pods",instance="b",namespace="gone",rack="2"}', values: 1x5 stale}
      - {series: 'dyno_node_info{job="pods",instance="c",namespace="moved"}', values: 1x5 stale}
      - {series: 'dyno_node_info{job="pods",instance="d",namespace="moved"}', values: _x7 1x60}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="DynoRingGone",namespace="gone"}', value: 1}]
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="DynoRingGone",namespace="gone"}', value: 1}]

  - name: one node that records is enough, and a directory that fails is told
    interval: 1m
    input_series:
      - {series: 'dyno_backup_restorable_timestamp_seconds{job="live",instance="a"}', values: 0+60x30}
      - {series: 'dyno_backup_restorable_timestamp_seconds{job="live",instance="b"}', values: 0x30}
      - {series: 'dyno_backup_restorable_timestamp_seconds{job="full",instance="a"}', values: 0x30}
      - {series: 'dyno_node_info{job="live",instance="a",rack="1"}', values: 1x30}
      - {series: 'dyno_node_info{job="live",instance="b",rack="2"}', values: 1x30}
      - {series: 'dyno_node_info{job="full",instance="a"}', values: 1x30}
      - {series: 'dyno_backup_is_failing{job="full",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="DynoBackupBehind",job="full"}', value: 1}
          - {labels: '{alertname="DynoBackupFailing",job="full"}', value: 1}
