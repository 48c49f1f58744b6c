# Alerts, with severity `page` or `ticket`. `promtool check rules alerts.yml`, `promtool test rules alerts_test.yml`.
groups:
  - name: tidegate
    rules:
      - alert: TidegateNodeDown
        expr: up{job="tidegate"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: "Prometheus cannot scrape it. Run `tidegate members` on another node to see its state."
      - alert: TidegateNoLeader
        expr: tidegate_problems{kind="no_leader"} > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has no leader, so management calls, schedules and streams have stopped"
          description: "`tidegate status` names the nodes that it waits for."
      - alert: TidegateFunctionFailing
        expr: >
          sum by (function) (rate(tidegate_function_errors_total[15m]))
            / sum by (function) (rate(tidegate_function_invocations_total[15m])) > 0.1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.function }}: {{ $value | humanizePercentage }} of its calls fail"
          description: "This includes calls by queues, streams, schedules and events. The function's log has the errors."
      - alert: TidegateSourceRecordsFailing
        expr: >
          sum by (function) (rate(tidegate_source_records_total{step="failed"}[10m]))
            / sum by (function) (rate(tidegate_source_records_total{step="invoked"}[10m])) > 0.1
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.function }} fails {{ $value | humanizePercentage }} of the records of its queues and streams"
          description: "This includes items that it reports as failed. The function's log has the errors."
      - alert: TidegateSourceStalled
        expr: max by (function, mapping) (tidegate_source_stalled_seconds) > 0
        for: 6m
        labels: { severity: page }
        annotations:
          summary: "A queue or shard of {{ $labels.function }} has been stalled for {{ $value | humanizeDuration }}"
          description: "`tidegate status` shows the source and the reason."
      - alert: TidegateStreamBehind
        expr: max by (function, mapping) (tidegate_source_iterator_age_seconds) > 3600
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.function }} is {{ $value | humanizeDuration }} behind its stream"
          description: "Records are lost when they pass the stream's retention, which is 24 hours by default."
      - alert: TidegateStreamRecordsDropped
        expr: sum by (function, mapping) (increase(tidegate_source_records_total{step="dropped"}[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Records for {{ $labels.function }} were given up without a destination"
          description: "The node's log has their shard and sequence number: `gave up on`."
      - alert: TidegateSourceFailing
        expr: max by (function, mapping) (tidegate_source_failing) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.function }} cannot process its queue or stream"
          description: "`/functions/state` shows the reason."
      - alert: TidegateEventsFailed
        expr: >
          sum by (function) (tidegate_async_events_failed) > 0
            or sum by (function) (increase(tidegate_async_events_dropped_total[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Asynchronous or scheduled calls of {{ $labels.function }} have failed for good"
          description: "`tidegate events --failed` lists those that you can retry or delete."
      - alert: TidegateEventsOld
        expr: max by (function) (tidegate_async_oldest_event_seconds) > 900
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "An event of {{ $labels.function }} has waited for {{ $value | humanizeDuration }}"
          description: "`tidegate events --waiting` lists them. The function may fail, or need more concurrency."
      - alert: TidegateTriggersPaused
        expr: max by (job) (tidegate_triggers_paused) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Triggers and schedules are still paused after a restore"
          description: "Run `tidegate resume`."
      - alert: TidegateBackupOld
        expr: time() - (max by (job) (tidegate_backup_last_success_timestamp_seconds) > 0) > 26 * 3600
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "The last backup is {{ $value | humanizeDuration }} old"
          description: "Check the job that runs `tidegate backup`."
      - alert: TidegateBackupMissing
        expr: max by (job) (tidegate_backup_last_success_timestamp_seconds) == 0
        for: 26h
        labels: { severity: ticket }
        annotations:
          summary: "No running node has taken a backup"
          description: "Run `tidegate backup` daily on one node."
      - alert: TidegateErrors
        expr: >
          sum by (api, stage) (rate(tidegate_api_errors_total{class="5xx"}[5m]))
            / sum by (api, stage) (rate(tidegate_api_requests_total[5m])) > 0.02
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.api }} {{ $labels.stage }}: {{ $value | humanizePercentage }} of requests end in a server error"
          description: "`tidegate status` shows the failing routes, and `/errors` the reasons."
      - alert: TidegateSlow
        expr: histogram_quantile(0.99, sum by (le, api, stage) (rate(tidegate_api_latency_seconds_bucket[5m]))) > 5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.api }} {{ $labels.stage }}: p99 latency is {{ $value | humanizeDuration }}"
      - alert: TidegateNoHealthyEndpoint
        expr: max by (instance, upstream) (tidegate_endpoint_healthy) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has no healthy endpoint in upstream {{ $labels.upstream }}"
      - alert: TidegateCertificateEnds
        expr: tidegate_certificate_not_after_seconds{acme=""} - time() < 14 * 86400
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }}: the certificate of {{ $labels.listener }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the certificate file. `/certs` shows the certificates in use."
      - alert: TidegateCertificateMissing
        expr: min by (name) (tidegate_acme_certificate_issued) == 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.name }} is served with a self-signed certificate"
          description: "`/certs` shows the authority's last error."
      - alert: TidegateCertificateRenewalFails
        expr: max by (name) (tidegate_acme_consecutive_failures) >= 3
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.name }} cannot be obtained"
          description: "`/certs` shows the authority's last error."
      - alert: TidegateCertificateRenewalOverdue
        expr: time() - min by (name) (tidegate_acme_renewal_time_seconds) > 12 * 3600
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "The certificate of {{ $labels.name }} is overdue for renewal"
          description: "`/certs` shows when it expires."
      - alert: TidegateDNSUpdateFails
        expr: increase(tidegate_dns_updates_total{result="failed"}[2m]) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot update DNS"
          description: "The name may point to nodes that are gone. The node's log has the reason."
      - alert: TidegateDNSRateLimited
        expr: rate(tidegate_dns_queries_total{result="dropped"}[5m]) > 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} drops DNS queries"
          description: "This is a flood, or `dns.rate_limit` is too low."
      - alert: TidegateReloadRefused
        expr: increase(tidegate_reload_failures_total[15m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} rejected a reload and still uses its previous configuration"
          description: "Run `tidegate validate` to see the errors."
      - alert: TidegateDeploymentBehind
        expr: tidegate_deployments_behind > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} serves an older revision than was deployed"
          description: "`tidegate deployments` shows the API and the reason."
      - alert: TidegateCacheDiskOff
        expr: tidegate_cache_disk_on == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has turned off its disk cache"
          description: "`/cache` shows the reason. The node retries automatically."
      - alert: TidegateDefinitionsDiffer
        expr: tidegate_cluster_definitions_differ > 0
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has had a different configuration than another node for 30 minutes"
      - alert: TidegateCloudWatchBehind
        expr: max(tidegate_cloudwatch_behind_seconds) > 900
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "CloudWatch lacks the metrics of the last {{ $value | humanizeDuration }}"
          description: "They are stored and sent later. The exporting node logs the reason: `cannot send metrics to CloudWatch`."
