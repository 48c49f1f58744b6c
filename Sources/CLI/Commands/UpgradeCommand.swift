// `tidegate upgrade`, and the check that a running node asks of its new binary.
import Config
import Foundation
import MasterProcess
import Node
import Runtime
import Storage

public enum UpgradeCommand {
  /// Longer than all phases of an upgrade and the restart of the previous binary.
  private static let timeoutSeconds: Double = 150
  private static let pollSeconds: Double = 0.1

  /// Whether this binary can serve a configuration and read its data folder. Changes nothing.
  public static func check(configuration path: String) -> Int32 {
    guard NodeCommands.validate(configuration: path, quiet: true) == 0, let (configuration, _) = NodeCommands.load(path) else { return 1 }
    let survey = StoreSurvey(of: configuration.node.data)
    var refusals: [String] = survey.refusals
    if refusals.isEmpty, let refusal = StorageEncryption(survey).refusal(configuration.node.storage) { refusals = [refusal] }
    if let refusal = KubernetesUpgrade.refusal(configuration) { refusals.append(refusal) }
    for refusal in refusals { NodeCommands.complain(refusal) }
    return refusals.isEmpty ? 0 : 1
  }

  /// Starts an upgrade of a running node and waits for its result.
  public static func run(configuration path: String) -> Int32 {
    guard let (configuration, _) = NodeCommands.load(path) else { return 1 }
    let client = AdminClient(configuration)
    let answer: AdminClient.Answer
    do throws(AdminClient.Failure) { answer = try client.post("/upgrade") } catch { return NodeCommands.fail(error.description) }
    if answer.status == 404 {
      return NodeCommands.fail("the running node is too old to upgrade in place; stop it and start the new binary")
    }
    guard answer.status == 202, let before = try? JSONValue.parse(answer.body) else {
      return NodeCommands.fail("the upgrade was refused (\(answer.status)): \(answer.body)")
    }
    let deadline = Date(timeIntervalSinceNow: timeoutSeconds)
    while Date() < deadline {
      Thread.sleep(forTimeInterval: pollSeconds)
      guard let now = (try? client.get("/upgrade")).flatMap({ try? JSONValue.parse($0.body) }), attempt(now) >= attempt(before) else {
        continue
      }
      let detail: String = now["detail"]?.stringValue ?? ""
      switch UpgradeStatus.Outcome(rawValue: now["outcome"]?.stringValue ?? "") ?? .none {
      case .none, .running: continue
      case .refused: return NodeCommands.fail("the upgrade was refused, and the node still runs \(build(now)): \(detail)")
      case .rolledBack: return NodeCommands.fail("the upgrade failed, and the node runs \(build(now)) again: \(detail)")
      case .upgraded:
        print("upgraded from \(build(before)) to \(build(now))")
        return 0
      }
    }
    return NodeCommands.fail("the node reported no result within \(Int(timeoutSeconds)) s; see its log")
  }

  private static func attempt(_ status: JSONValue) -> Int { status["attempt"]?.numberText.flatMap { Int($0) } ?? 0 }

  private static func build(_ status: JSONValue) -> String {
    "\(status["version"]?.stringValue ?? "") (commit \(status["commit"]?.stringValue ?? ""))"
  }
}
