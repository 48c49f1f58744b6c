// What operators and clients are told about the state of the replicated records.
import Runtime

public struct RecordProblem: Sendable {
  public enum Kind: Sendable { case writeFailed, noLeader, separateCluster, outdatedPeer, incomplete }

  public let kind: Kind
  public let message: String
}

extension ReplicaLifecycle {
  /// Why this node takes no management calls, whether or not it has a leader.
  static func refusal(_ survey: ReplicaSurvey) -> String? {
    (survey.membership.exclusion ?? (survey.isOutnumbered ? separation(survey) : nil)).map {
      "This node takes no management calls: \($0). Nothing was changed."
    }
  }

  static func separation(_ survey: ReplicaSurvey) -> String {
    "this node and \(survey.rivals.map(\.node).names) have the records of two different clusters, which are never merged; "
      + "back up the side to give up, and start its nodes with empty data folders"
  }

  var noLeaderMessage: String {
    let survey: ReplicaSurvey = directory.survey
    guard survey.leader == nil else { return "This node cannot reach the leader, or is still catching up. Nothing was changed. Try again." }
    return "This node cannot read or change the cluster's records: \(ReplicaLifecycle.leaderlessness(survey)). Nothing was changed."
  }

  static func leaderlessness(_ survey: ReplicaSurvey) -> String {
    let present: Int = survey.voters.count { survey.name(of: $0) != nil }
    let absent: [String] = survey.membership.absentVoters.isEmpty ? survey.membership.missing : survey.membership.absentVoters
    let missing: String = absent.isEmpty ? "" : " (waiting for \(absent.joined(separator: ", ")))"
    // If most voters seem to be here, this node's list of them is out of date.
    let count: String =
      2 * present > survey.voters.count || survey.voters.isEmpty ? "" : ", and \(present) of \(survey.voters.count) voters are reachable"
    return "the cluster has no leader\(count)\(missing); start the missing nodes, above all the one that was stopped last; "
      + "only if they are gone for good, run `tidegate recover` on a survivor"
  }

  /// It does not block.
  public var problems: [RecordProblem] {
    let survey: ReplicaSurvey = directory.survey
    var found: [RecordProblem] = []
    func add(_ kind: RecordProblem.Kind, _ message: String) { found.append(RecordProblem(kind: kind, message: message)) }
    if let failure = driver.summary.failure ?? uploads.failure {
      add(.writeFailed, "changes through the management APIs cannot be stored or served on this node: \(failure)")
    } else if survey.own.isFailing {
      add(.writeFailed, "replication has stopped on this node; restart it, and if that does not help, back it up and empty its data folder")
    } else if survey.own.isLowOnSpace {
      add(.writeFailed, "the disk is full, so this node will soon be unable to store changes of the management APIs")
    } else if let reason = unreadiness {
      add(.incomplete, reason)
    }
    if case let lost = uploads.unavailable, let first = lost.first {
      add(.incomplete, "no running node has \(lost.count) of the uploads, such as \(first); start the missing nodes, or upload them again")
    }
    if !survey.hasCluster, survey.own.hasLegacyRecords, let reason = survey.minorityReason {
      add(.noLeader, "the management APIs are unavailable on this node, because \(reason)")
    }
    guard survey.own.member != 0, survey.hasCluster, survey.membership.exclusion == nil else { return found }
    if !survey.rivals.isEmpty {
      add(.separateCluster, ReplicaLifecycle.separation(survey))
    } else if survey.own.leader == 0 && survey.leader == nil {
      add(.noLeader, "the management APIs are unavailable: " + ReplicaLifecycle.leaderlessness(survey))
    } else if hasLostLeader && !survey.own.isFailing {
      add(.noLeader, "this node cannot reach the leader; allow TCP between all nodes on the port of cluster.listen")
    }
    if !survey.outdated.isEmpty {
      add(.outdatedPeer, "changes through the management APIs do not reach \(survey.outdated.names); upgrade them")
    }
    return found
  }

  /// For `GET /records`. It blocks while it asks the other nodes.
  public func report() -> JSONValue {
    let earlier: ReplicaStatus = directory.survey.own
    var survey: ReplicaSurvey = directory.survey
    // The other nodes may be just about to apply the latest change.
    Waiting.until(within: .seconds(1)) {
      survey = directory.currentSurvey()
      return survey.successors.isEmpty || survey.hasCopy(of: earlier, among: survey.successors)
    }
    let reasons: [String] = survey.reasonsNotToStop(since: earlier)
    func names(_ ids: [ReplicaID]) -> JSONValue { .array(ids.compactMap(survey.name).sorted().map(JSONValue.string)) }
    let isStandalone: Bool = survey.own.member == 0
    let voters: [ReplicaID] = isStandalone ? [survey.own.id] : survey.voters
    return [
      "cluster": survey.own.cluster == 0 ? .null : .string(String(survey.own.cluster, radix: 16)),
      "id": survey.own.cluster == 0 ? .null : .string(String(driver.summary.node?.id ?? 0, radix: 16)),
      "leader": (isStandalone ? survey.own : survey.leader).flatMap { survey.name(of: $0.id) }.map(JSONValue.string) ?? .null,
      "voters": names(voters), "unreachable_voters": JSONValue(voters.count { survey.name(of: $0) == nil }),
      "followers": names(driver.summary.status?.latestConfiguration.standbys ?? []), "applied_index": JSONValue(survey.own.appliedIndex),
      "last_change": lastChange, "missing_uploads": JSONValue(survey.own.missingUploads), "can_stop": .bool(reasons.isEmpty),
      "reasons_not_to_stop": .array(reasons.map(JSONValue.string)),
    ]
  }

  /// For `POST /records/recover`. The result says what may be missing.
  public func recover() throws -> JSONValue {
    let before: ReplicaSurvey = try formation.recover()
    Waiting.until(within: .seconds(5), every: .milliseconds(100)) {
      records.observers.flush()
      return uploads.isComplete && directory.currentSurvey().followers.count >= before.successors.count
    }
    return [
      "last_change": lastChange, "lost_voters": JSONValue(before.voters.count { before.name(of: $0) == nil }),
      "records_without_upload": .array(UploadManifest.users(of: uploads.missing, in: records).map(JSONValue.string)),
    ]
  }

  /// Why this node lacks uploads. It waits a few seconds for those that are being fetched.
  public func uploadLag() -> String? {
    records.observers.flush()
    Waiting.until(within: .seconds(10), every: .milliseconds(50)) { uploads.isComplete }
    return uploads.missingCount == 0 ? nil : "this node lacks \(uploads.missingCount) of the cluster's uploads"
  }

  public var lastChange: JSONValue {
    guard let stamp = try? records.value(ClusterRecord.changed.description)?.stamp else { return .null }
    return ["time": .string(stamp.time.rfc3339), "node": .string(stamp.nodeName)]
  }
}
