// Brings a stack at another CloudFormation service to a template, or deletes it, and waits for the outcome.
import AWSWire
import CloudFormation
import Dispatch
import Runtime

/// Each method first looks at what the service has, so it can be repeated after an interruption at any point.
struct RemoteStack {
  typealias Stack = CloudFormationClient.Stack

  /// An operation that the service began and could not finish.
  struct Failure: Error, CustomStringConvertible {
    /// The name in the companion's template of the resource that failed.
    let resource: String?
    let description: String
  }

  /// A new index of a large table takes long.
  private static let operationTimeout: Duration = .seconds(3 * 3_600)
  /// Of one call. An operation that is known to run is given up only after about five minutes without a response.
  private static let attempts: (usual: Int, whileRunning: Int) = (5, 64)
  private static let pauseMillisecondsMax: Int = 5_000

  let name: String
  let client: CloudFormationClient
  let data: ResourceClient
  let journal: StackJournal

  /// The stack once no operation runs on it. Nil if it does not exist.
  func settled(isRunning: Bool = false) throws -> Stack? {
    let start: MonotonicTime = SystemTime().monotonic()
    var round: Int = 0
    while true {
      let attempts: Int = isRunning || round > 0 ? RemoteStack.attempts.whileRunning : RemoteStack.attempts.usual
      let stack: Stack? = try repeating(attempts) { try client.stack(name) }
      guard let stack, stack.status.hasSuffix("_IN_PROGRESS") else { return stack }
      guard SystemTime().monotonic() - start < RemoteStack.operationTimeout else {
        throw Failure(resource: nil, description: "it is still \(stack.status) after three hours")
      }
      try pause(round)
      round += 1
    }
  }

  @discardableResult
  func apply(_ template: CompanionTemplate) throws -> Stack {
    try repeating {
      let stack: Stack? = try settled()
      guard stack?.has(template) != true, stack?.hasFailedCreation != true else { return }
      do { try change(stack == nil ? "CreateStack" : "UpdateStack", parameters(of: template)) } catch let error as ServiceCaller.Failure {
        // moto creates resources within the call. After an error, the stack would stay in progress for ever.
        if stack == nil, error.response != nil, !client.caller.isAWS { try? change("DeleteStack", []) }
        throw error
      }
    }
    guard let stack = try settled(isRunning: true) else { throw Failure(resource: nil, description: "it has been deleted") }
    guard stack.has(template) else { throw failure(of: stack) }
    return stack
  }

  /// - Parameter retained: logical ids. The service takes them only after a failed deletion.
  func delete(retaining retained: [String] = []) throws {
    guard let found = try settled() else { return }
    let names: [String] = found.status == "DELETE_FAILED" ? retained.map(CompanionResource.remoteName) : []
    try repeating { try change("DeleteStack", names.enumerated().map { ("RetainResources.member.\($0 + 1)", $1) }) }
    if let stack = try settled(isRunning: true) { throw failure(of: stack) }
  }

  func resources(of stack: Stack) throws -> [String: (type: String, id: String)] { try repeating { try client.resources(of: stack) } }

  private func change(_ action: String, _ parameters: [(String, String)]) throws {
    // The write proves that this node still has the stack's lease.
    try journal.save { _ in }
    do throws(ServiceCaller.Failure) { try client.call(action, [("StackName", name)] + parameters) } catch {
      // A call of the node that had the lease before may have arrived first.
      guard error.response?.code == "AlreadyExistsException" || error.response?.message.contains("_IN_PROGRESS") == true else {
        throw error
      }
      throw ServiceCaller.Failure(error.description, isTransient: true)
    }
  }

  private func parameters(of template: CompanionTemplate) -> [(String, String)] {
    func list(_ name: String, _ prefix: String, _ values: [String: String]) -> [(String, String)] {
      values.sorted(by: <).enumerated().flatMap { (index: Int, entry: (key: String, value: String)) -> [(String, String)] in
        [("\(name).member.\(index + 1).\(prefix)Key", entry.key), ("\(name).member.\(index + 1).\(prefix)Value", entry.value)]
      }
    }
    // What a failed operation has just created is empty, and would block its name.
    return [("TemplateBody", template.body.text()), ("RetainExceptOnCreate", "true")] + list("Parameters", "Parameter", template.secrets)
      + list("Tags", "", template.tags)
  }

  private func failure(of stack: Stack) -> Failure {
    let first: (logicalID: String, reason: String)? = try? client.firstFailure(of: stack)
    return Failure(
      resource: first?.logicalID, description: "it is \(stack.status): \(first?.reason ?? stack.reason ?? "no reason is given")")
  }

  private func repeating<Result>(_ attempts: Int = RemoteStack.attempts.usual, _ body: () throws -> Result) throws -> Result {
    for attempt in 1..<attempts {
      do { return try body() } catch let error as ServiceCaller.Failure where error.isTransient { try pause(attempt) }
    }
    // The error is final, also for a `repeating` around this one.
    do { return try body() } catch let error as ServiceCaller.Failure { throw Failure(resource: nil, description: error.description) }
  }

  /// Throws if another node is to continue.
  private func pause(_ round: Int) throws {
    for _ in 0..<min(1 << min(round, 8), RemoteStack.pauseMillisecondsMax / 100) {
      if journal.records.isLeaving || journal.records.isClosed { throw ControlError.unavailable("The node is stopping.") }
      _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(100))
    }
    try journal.records.change(journal.stack.key) { _ in }
  }
}

extension CloudFormationClient.Stack {
  func has(_ template: CompanionTemplate) -> Bool {
    outputs[CompanionTemplate.digestOutput] == template.digest && status.hasSuffix("_COMPLETE") && !hasFailedCreation
  }
}
