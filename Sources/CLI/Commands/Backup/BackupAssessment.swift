// How current a backup of a node's data folder will be, and which work it leaves out.
import Config
import Foundation
import Node
import Runtime

struct BackupAssessment {
  enum State {
    case current
    /// Nothing shows that the folder is behind, and nothing confirms that it is not.
    case unconfirmed(reason: String)
    case stale(reason: String)
  }

  /// The response to `POST /backup/prepare`.
  private struct Preparation: Decodable {
    struct Change: Decodable {
      let time: String
    }

    let reason: String?
    let lastChange: Change?
    let unreachable: [String]
  }

  private struct EventCount: Decodable {
    let total: Int
    let unreachable: [String]
  }

  private(set) var state: State = .current
  private let time: String = Date().ISO8601Format()
  private var details: [String] = []
  let isNodeRunning: Bool
  private let node: Configuration.LocalNode

  /// A running node first catches up with its cluster and writes what it has in memory.
  init(_ configuration: Configuration) throws {
    let client: AdminClient = AdminClient(configuration, timeoutSeconds: 60)
    let response: Result<AdminClient.Answer, any Error> = Result { try client.post("/backup/prepare") }
    let answer: AdminClient.Answer? = try? response.get()
    isNodeRunning = answer != nil
    node = configuration.node
    if let preparation = BackupAssessment.decode(Preparation.self, answer) {
      adopt(preparation)
    } else if configuration.cluster != nil {
      state = try BackupAssessment.state(withoutConfirmation: response, configuration)
    }
    if let events = BackupAssessment.omittedEvents(answer == nil ? nil : client, data: configuration.node.data) { details.append(events) }
  }

  /// Takes the copied stores into account.
  /// - Returns: what is damaged or missing in the data folder; nil if nothing is.
  mutating func inspect(_ snapshot: DataSnapshot, isEmpty: Bool) -> String? {
    let source = DataInspection(folder: node.data, keys: node.storage)
    // A running node may be writing its files, so their copies are inspected. It has reported its missing uploads itself.
    let files: DataInspection = isNodeRunning ? DataInspection(folder: snapshot.target, keys: node.storage) : source
    let missing: [String?] = [source.missingCode, isNodeRunning ? nil : source.missingUploads]
    let findings: [String] = snapshot.damage + files.damagedFiles + missing.compactMap(\.self)
    if case .current = state, isEmpty, !isNodeRunning {
      state = .unconfirmed(reason: "\(node.data) has no stored state; check that node.data names the node's folder")
    }
    guard !findings.isEmpty else { return nil }
    let reason: String = findings.joined(separator: "; ")
    if case .stale(let earlier) = state { state = .stale(reason: earlier + "; " + reason) } else { state = .stale(reason: reason) }
    return reason
  }

  /// Sentences for the operator, now and at a restore.
  var notes: [String] {
    switch state {
    case .current: ["The backup is current as of \(time): it has the changes that were acknowledged until then."] + details
    case .unconfirmed(let reason), .stale(let reason): ["Warning: the backup may lack the cluster's latest changes: \(reason)"] + details
    }
  }

  private mutating func adopt(_ preparation: Preparation) {
    if let reason = preparation.reason { state = .stale(reason: reason) }
    if let change = preparation.lastChange { details.append("The last change of the management APIs' records was at \(change.time).") }
    guard !preparation.unreachable.isEmpty else { return }
    let names: String = preparation.unreachable.joined(separator: ", ")
    details.append("Not reached: \(names). Files that were deployed and admin API keys that were changed only there are left out.")
  }

  private static func state(
    withoutConfirmation response: Result<AdminClient.Answer, any Error>, _ configuration: Configuration
  ) throws -> State {
    switch response {
    case .success(let answer) where answer.status == 404: return .unconfirmed(reason: "the node runs a release that cannot confirm this")
    case .success(let answer): return .unconfirmed(reason: "the node refused POST /backup/prepare with status \(answer.status)")
    case .failure(let error):
      guard let member = try BackupSite.runningMember(configuration) else {
        return .unconfirmed(reason: "the node is stopped and no other node responds; the one that was stopped last has the newest state")
      }
      return .stale(reason: "\(member) is running, but this node is stopped or does not respond (\(error))")
    }
  }

  private static func omittedEvents(_ client: AdminClient?, data: String) -> String? {
    func count(_ state: String) -> EventCount? { decode(EventCount.self, try? client?.get("/events?limit=1&state=\(state)")) }
    let consequence: String = "A restore does not bring them back."
    guard let waiting = count("waiting"), let failed = count("failed") else {
      return access(data + "/events", F_OK) == 0 ? "Left out: any waiting and failed asynchronous events. \(consequence)" : nil
    }
    guard waiting.total > 0 || failed.total > 0 || !waiting.unreachable.isEmpty else { return nil }
    let uncounted: String = waiting.unreachable.isEmpty ? "" : ", and any on \(waiting.unreachable.joined(separator: ", "))"
    return "Left out: \(waiting.total) waiting and \(failed.total) failed asynchronous events\(uncounted). \(consequence)"
  }

  private static func decode<Body: Decodable>(_ type: Body.Type, _ answer: AdminClient.Answer?) -> Body? {
    guard let answer, answer.status == 200 else { return nil }
    let decoder: JSONDecoder = JSONDecoder()
    decoder.keyDecodingStrategy = .convertFromSnakeCase
    return try? decoder.decode(type, from: Data(answer.body.utf8))
  }
}
