rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # An election, one failed call and a short backlog raise nothing.
  - interval: 1m
    input_series:
      - { series: 'tidegate_problems{kind="no_leader", job="lost"}', values: "1x30" }
      - { series: 'tidegate_problems{kind="no_leader", job="election"}', values: "0x19 1 0x10" }
      - { series: 'tidegate_function_invocations_total{function="bad"}', values: "0+10x30" }
      - { series: 'tidegate_function_errors_total{function="bad"}', values: "0+5x30" }
      - { series: 'tidegate_function_invocations_total{function="good"}', values: "0+10x30" }
      - { series: 'tidegate_function_errors_total{function="good"}', values: "0x9 1x20" }
      - { series: 'tidegate_source_records_total{function="bad", step="invoked"}', values: "0+10x30" }
      - { series: 'tidegate_source_records_total{function="bad", step="failed"}', values: "0+5x30" }
      - { series: 'tidegate_source_stalled_seconds{function="bad"}', values: "15+60x30" }
      - { series: 'tidegate_source_stalled_seconds{function="good"}', values: "0x15 15+60x4 0" }
      - { series: 'tidegate_source_iterator_age_seconds{function="bad"}', values: "3600+60x30" }
      - { series: 'tidegate_source_records_total{function="bad", step="dropped"}', values: "0x9 1x20" }
      - { series: 'tidegate_source_failing{function="bad"}', values: "1x30" }
      - { series: 'tidegate_source_failing{function="good"}', values: "0x18 1 1 0" }
      - { series: 'tidegate_async_events_failed{function="bad"}', values: "0x9 1x20" }
      - { series: 'tidegate_async_events_dropped_total{function="forwarded"}', values: "0x9 1x20" }
      - { series: 'tidegate_async_oldest_event_seconds{function="bad"}', values: "600+60x30" }
      - { series: 'tidegate_async_oldest_event_seconds{function="good"}', values: "180x30" }
    promql_expr_test:
      - expr: count by (alertname, function, job) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname, function, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TidegateNoLeader", job="lost"}', value: 1 }
          - { labels: '{alertname="TidegateFunctionFailing", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateSourceRecordsFailing", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateSourceStalled", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateStreamBehind", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateStreamRecordsDropped", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateSourceFailing", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateEventsFailed", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateEventsOld", function="bad"}', value: 1 }
          - { labels: '{alertname="TidegateEventsFailed", function="forwarded"}', value: 1 }
  - interval: 1m
    input_series:
      - { series: 'up{job="tidegate", instance="a"}', values: "1 1 0 0 0" }
      - { series: 'tidegate_api_requests_total{api="shop", stage="prod", route="GET /"}', values: "0+1000x20" }
      - { series: 'tidegate_api_errors_total{api="shop", stage="prod", route="GET /", class="5xx"}', values: "0+50x20" }
      - { series: 'tidegate_endpoint_healthy{instance="a", upstream="u", endpoint="1"}', values: "0x20" }
      - { series: 'tidegate_endpoint_healthy{instance="a", upstream="u", endpoint="2"}', values: "1x5 0x20" }
      - { series: 'tidegate_certificate_not_after_seconds{instance="a", listener="0.0.0.0:8443"}', values: "864060x20" }
    alert_rule_test:
      - eval_time: 1m
        alertname: TidegateCertificateEnds
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a, listener: "0.0.0.0:8443" }
            exp_annotations:
              summary: "a: the certificate of 0.0.0.0:8443 expires in 10d 0h 0m 0s"
              description: "Replace the certificate file. `/certs` shows the certificates in use."
      - eval_time: 4m
        alertname: TidegateNodeDown
        exp_alerts:
          - exp_labels: { severity: page, instance: a, job: tidegate }
            exp_annotations:
              summary: a is down
              description: "Prometheus cannot scrape it. Run `tidegate members` on another node to see its state."
      - { eval_time: 4m, alertname: TidegateNoHealthyEndpoint, exp_alerts: [] }
      - eval_time: 10m
        alertname: TidegateNoHealthyEndpoint
        exp_alerts:
          - exp_labels: { severity: page, instance: a, upstream: u }
            exp_annotations: { summary: a has no healthy endpoint in upstream u }
      - eval_time: 15m
        alertname: TidegateErrors
        exp_alerts:
          - exp_labels: { severity: page, api: shop, stage: prod }
            exp_annotations:
              summary: "shop prod: 5% of requests end in a server error"
              description: "`tidegate status` shows the failing routes, and `/errors` the reasons."
  - interval: 1m
    input_series:
      - { series: 'tidegate_certificate_not_after_seconds{instance="a", acme="old.test"}', values: "86400x30" }
      - { series: 'tidegate_acme_certificate_issued{instance="a", name="new.test"}', values: "0x30" }
      - { series: 'tidegate_acme_certificate_issued{instance="a", name="old.test"}', values: "1x30" }
      - { series: 'tidegate_acme_consecutive_failures{instance="a", name="old.test"}', values: "0 1 2 3x27" }
      - { series: 'tidegate_acme_renewal_time_seconds{instance="a", name="old.test"}', values: "-43000x30" }
      - { series: 'tidegate_dns_updates_total{instance="a", result="failed"}', values: "0+4x30" }
      - { series: 'tidegate_dns_queries_total{instance="a", result="dropped"}', values: "0+600x30" }
    alert_rule_test:
      - { eval_time: 2m, alertname: TidegateCertificateEnds, exp_alerts: [] }
      - { eval_time: 2m, alertname: TidegateCertificateRenewalFails, exp_alerts: [] }
      - eval_time: 25m
        alertname: TidegateCertificateMissing
        exp_alerts:
          - exp_labels: { severity: page, name: new.test }
            exp_annotations:
              summary: new.test is served with a self-signed certificate
              description: "`/certs` shows the authority's last error."
      - eval_time: 25m
        alertname: TidegateCertificateRenewalFails
        exp_alerts:
          - exp_labels: { severity: ticket, name: old.test }
            exp_annotations:
              summary: The certificate of old.test cannot be obtained
              description: "`/certs` shows the authority's last error."
      - eval_time: 25m
        alertname: TidegateCertificateRenewalOverdue
        exp_alerts:
          - exp_labels: { severity: page, name: old.test }
            exp_annotations:
              summary: The certificate of old.test is overdue for renewal
              description: "`/certs` shows when it expires."
      - eval_time: 25m
        alertname: TidegateDNSUpdateFails
        exp_alerts:
          - exp_labels: { severity: page, instance: a, result: failed }
            exp_annotations:
              summary: a cannot update DNS
              description: "The name may point to nodes that are gone. The node's log has the reason."
      - eval_time: 25m
        alertname: TidegateDNSRateLimited
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a, result: dropped }
            exp_annotations:
              summary: a drops DNS queries
              description: "This is a flood, or `dns.rate_limit` is too low."
