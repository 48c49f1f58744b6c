// The cluster's metrics, computed from the gossip counters at each scrape.
import Gossip
import Runtime

enum ClusterMetrics {
  static func families(_ view: ClusterView?) -> [MetricFamily] {
    guard let status = view?.status else { return [] }
    let counts = status.counts
    return [
      members(status), roundTrips(status), dropped(status), unsent(status), datagrams(status), bytes(status), streamBytes(status),
      countsDropped(status),
      counter("tidegate_gossip_probes_total", "Liveness probes sent to other nodes.", counts.probes),
      counter("tidegate_gossip_probes_failed_total", "Probes with no direct or indirect response.", counts.probesFailed),
      counter("tidegate_gossip_probes_indirect_total", "Probes retried through other nodes.", counts.probesThroughHelpers),
      counter("tidegate_gossip_suspicions_total", "Times a node became suspected of failure.", counts.suspicions),
      counter("tidegate_gossip_deaths_total", "Nodes declared dead.", counts.deaths),
      counter("tidegate_gossip_refutations_total", "Times this node refuted a report of its failure.", counts.refutations),
      counter("tidegate_gossip_exchanges_total", "Exchanges of the full membership list.", counts.exchanges),
      counter("tidegate_gossip_wakeups_late_total", "Times the gossip timer fired late, as when the node was paused.", counts.wakeupsLate),
      counter("tidegate_gossip_streams_failed_total", "Gossip exchanges over TCP that did not complete.", status.streamsFailed),
      counter("tidegate_gossip_streams_refused_total", "Gossip exchanges over TCP that this node refused.", status.streamsRefused),
      counter("tidegate_gossip_fact_exchanges_total", "Shared-state requests sent to other nodes.", status.facts.counts.exchanges),
      counter(
        "tidegate_gossip_fact_exchanges_failed_total", "Shared-state requests that got no complete response.",
        status.facts.counts.exchangesFailed),
      counter(
        "tidegate_gossip_writes_lost_total", "This node's shared-state writes superseded by concurrent writes.",
        status.facts.counts.writesLost),
      counter("tidegate_gossip_facts_malformed_total", "Shared-state entries that could not be parsed.", status.facts.counts.malformed),
      counter(
        "tidegate_gossip_counts_repeated_total", "Batches of rate-limit counts resent because they were not acknowledged.",
        Int(clamping: status.counters.batchesRepeated)),
      counter(
        "tidegate_gossip_questions_total", "Rate-limit queries sent to the node that owns the limit.",
        Int(clamping: status.counters.questionsSent)),
      counter(
        "tidegate_gossip_questions_unanswered_total", "Rate-limit queries that got no response and were decided locally.",
        Int(clamping: status.counters.questionsUnanswered)),
      counter(
        "tidegate_gossip_questions_refused_total", "Rate-limit queries from other nodes refused for arriving too fast.",
        Int(clamping: status.counters.questionsRefused)),
      counter(
        "tidegate_gossip_limits_untracked_total", "Requests allowed uncounted because the rate-limit table was full of active keys.",
        Int(clamping: status.counterTables.untracked)),
      counter("tidegate_gossip_resyncs_total", "Times this node missed purges that no purge log still had.", status.facts.counts.resyncs),
      counter(
        "tidegate_gossip_stamps_refused_total", "Shared-state entries refused for a timestamp too far in the future.",
        Int(clamping: status.facts.stampsRefused)),
      gauge("tidegate_gossip_verdicts", "Endpoint health verdicts known to this node.", status.facts.verdicts),
      gauge("tidegate_gossip_ticket_keys", "TLS session ticket keys shared by the cluster.", status.facts.ticketKeys),
      gauge("tidegate_cluster_definitions_differ", "Live nodes whose API definitions differ from this node's.", differing(status)),
      gauge("tidegate_gossip_health_score", "This node's estimate of its own health, from 0 (healthy) to 8 (worst).", status.healthScore),
    ]
  }

  private static func differing(_ status: GossipStatus) -> Int {
    let own = status.members.first { $0.isSelf }?.record.revision
    return status.members.count { $0.state == .alive && $0.record.revision != own }
  }

  private static func members(_ status: GossipStatus) -> MetricFamily {
    let series = MemberState.allCases.map { state in
      MetricSeries(labels: ["state": state.word], value: .gauge(Int64(status.members.count { $0.state == state })))
    }
    return MetricFamily(
      name: "tidegate_cluster_members", help: "Cluster members known to this node, including itself.", kind: .gauge(.sum), series: series)
  }

  private static func roundTrips(_ status: GossipStatus) -> MetricFamily {
    let series = status.members.compactMap { member in
      member.roundTrip.map { MetricSeries(labels: ["member": member.record.name], value: .real(Double($0) / 1e9)) }
    }
    return MetricFamily(
      name: "tidegate_gossip_round_trip_seconds", help: "Smoothed round-trip time of probes.", kind: .gauge(.sum), series: series)
  }

  private static func dropped(_ status: GossipStatus) -> MetricFamily {
    let series = PacketRefusal.Reason.allCases.map {
      MetricSeries(labels: ["reason": $0.label], value: .counter(status.refusals[$0]))
    }
    return MetricFamily(
      name: "tidegate_gossip_packets_dropped_total", help: "Received gossip datagrams that were dropped, by reason.", kind: .counter,
      series: series)
  }

  private static func unsent(_ status: GossipStatus) -> MetricFamily {
    reasons(
      "tidegate_gossip_datagrams_unsent_total", "Gossip datagrams that could not be sent, by reason.",
      [("full", status.datagrams.overflowed), ("failed", status.datagrams.failed)])
  }

  private static func datagrams(_ status: GossipStatus) -> MetricFamily {
    directions("tidegate_gossip_datagrams_total", "Gossip datagrams.", status.datagrams.received, status.datagrams.sent)
  }

  private static func bytes(_ status: GossipStatus) -> MetricFamily {
    directions("tidegate_gossip_bytes_total", "Bytes in gossip datagrams.", status.datagrams.receivedBytes, status.datagrams.sentBytes)
  }

  private static func streamBytes(_ status: GossipStatus) -> MetricFamily {
    directions(
      "tidegate_gossip_stream_bytes_total", "Bytes in gossip exchanges over TCP.", status.streamBytesReceived, status.streamBytesSent)
  }

  private static func countsDropped(_ status: GossipStatus) -> MetricFamily {
    let tables = status.counterTables
    return reasons(
      "tidegate_gossip_counts_dropped_total", "Rate-limit counts from other nodes that were dropped, by reason.",
      [("malformed", status.counters.malformed), ("late", tables.late), ("ahead", tables.ahead), ("full", tables.full)])
  }

  private static func reasons(_ name: String, _ help: String, _ counts: [(reason: String, count: UInt64)]) -> MetricFamily {
    MetricFamily(
      name: name, help: help, kind: .counter,
      series: counts.map { MetricSeries(labels: ["reason": $0.reason], value: .counter($0.count)) })
  }

  private static func directions(_ name: String, _ help: String, _ received: UInt64, _ sent: UInt64) -> MetricFamily {
    MetricFamily(
      name: name, help: help, kind: .counter,
      series: [
        MetricSeries(labels: ["direction": "in"], value: .counter(received)),
        MetricSeries(labels: ["direction": "out"], value: .counter(sent)),
      ])
  }
}
