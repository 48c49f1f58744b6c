# Alerts that take hours. Evaluating them every minute would be slow.
rule_files: [alerts.yml]
evaluation_interval: 1h
tests:
  # One node with a recent backup is enough.
  - interval: 1h
    input_series:
      - { series: 'tidegate_backup_last_success_timestamp_seconds{job="old"}', values: "1x30" }
      - { series: 'tidegate_backup_last_success_timestamp_seconds{job="never"}', values: "0x30" }
      - { series: 'tidegate_backup_last_success_timestamp_seconds{job="daily", instance="a"}', values: "1x23 86400x6" }
      - { series: 'tidegate_backup_last_success_timestamp_seconds{job="daily", instance="b"}', values: "0x30" }
      - { series: 'tidegate_triggers_paused{job="old"}', values: "0x25 1x4" }
    promql_expr_test:
      - expr: count by (alertname, function, job) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: []
      - expr: count by (alertname, function, job) (ALERTS{alertstate="firing"})
        eval_time: 28h
        exp_samples:
          - { labels: '{alertname="TidegateBackupOld", job="old"}', value: 1 }
          - { labels: '{alertname="TidegateBackupMissing", job="never"}', value: 1 }
          - { labels: '{alertname="TidegateTriggersPaused", job="old"}', value: 1 }
