// Reads one request of the Lambda Extensions API (version 2020-01-01).
import Proxy
import Runtime

/// Lives on the supervisor's thread.
final class ExtensionRequest {
  private enum Operation { case register, next, initError, exitError, subscribe(TelemetrySubscription.API) }

  /// The rest of a body is dropped.
  private static let bodyBytesMax: Int = 64 << 10

  private let operation: Operation
  private let name: String
  private let identifier: String?
  private let errorType: String?
  private let wantsAccount: Bool
  private var body: [UInt8] = []

  /// Nil if the API has no such method and path.
  init?(_ request: RequestView) {
    switch (request.knownMethod, request.path.text) {
    case (.post, "/2020-01-01/extension/register"): operation = .register
    case (.get, "/2020-01-01/extension/event/next"): operation = .next
    case (.post, "/2020-01-01/extension/init/error"): operation = .initError
    case (.post, "/2020-01-01/extension/exit/error"): operation = .exitError
    case (.put, "/2020-08-15/logs"), (.put, "/2020-08-15/logs/"): operation = .subscribe(.logs)
    case (.put, "/2022-07-01/telemetry"), (.put, "/2022-07-01/telemetry/"): operation = .subscribe(.telemetry)
    case _: return nil
    }
    name = request.only("lambda-extension-name")?.text ?? ""
    identifier = request.only("lambda-extension-identifier")?.text
    errorType = request.only("lambda-extension-function-error-type")?.text
    wantsAccount = (request.only("lambda-extension-accept-feature")?.text ?? "").split { !$0.isLetter }.contains("accountId")
  }

  func receive(_ reply: LocalReply, isWhole: Bool, for process: FunctionProcess) {
    if isWhole { return run(reply, process) }
    reply.receiveBody { [self] in body += $0.prefix(ExtensionRequest.bodyBytesMax - body.count) }
    reply.whenWhole { [self] in run(reply, process) }
  }

  private func run(_ reply: LocalReply, _ process: FunctionProcess) {
    switch operation {
    case .register: register(reply, process)
    case .next: if let member = sender(reply, process) { process.extensions?.requestEvent(member, reply) }
    case .initError:
      guard process.state == .starting else { return reply.refuse("Extension.InvalidExtensionState", "The initialization is over") }
      report("Extension.InitError", reply, process)
    case .exitError: report("Extension.ExitError", reply, process)
    case .subscribe(let api): subscribe(to: api, reply, process)
    }
  }

  private func subscribe(to api: TelemetrySubscription.API, _ reply: LocalReply, _ process: FunctionProcess) {
    guard let member = sender(reply, process) else { return }
    guard process.state == .starting else { return reply.refuse("\(api.rawValue).SubscriptionClosed", "The initialization is over") }
    do {
      try process.log.telemetry?.subscribe(member.name, TelemetrySubscription(body, api: api))
      reply.send(LocalResponse(json: #""OK""#))
    } catch {
      process.logNotice("the subscription of the extension \(Shown.text(member.name)) was refused: \(error)")
      reply.refuse(status: 400, "\(api.rawValue).ValidationError", error.description)
    }
  }

  /// Refuses the request if it does not name a registered extension.
  private func sender(_ reply: LocalReply, _ process: FunctionProcess) -> Extensions.Member? {
    if let identifier, let member = process.extensions?.members.first(where: { $0.identifier == identifier }) { return member }
    let problem: String = identifier == nil ? "Missing" : "Unknown"
    reply.refuse("Extension.\(problem)ExtensionIdentifier", "\(problem) Lambda-Extension-Identifier")
    return nil
  }

  private func register(_ reply: LocalReply, _ process: FunctionProcess) {
    guard !name.isEmpty else { return reply.refuse("Extension.InvalidExtensionName", "Lambda-Extension-Name is missing") }
    guard let document = try? JSONValue.parse(body), document.objectValue != nil else {
      return reply.refuse("InvalidRequestFormat", "The body is not a JSON object")
    }
    guard process.state == .starting else { return reply.refuse("Extension.RegistrationClosed", "The initialization is over") }
    let extensions: Extensions = process.extensions ?? Extensions(process, runner: nil)
    let known: Extensions.Member? = extensions.members.first { $0.name == name }
    guard known?.identifier == nil else { return reply.refuse("Extension.InvalidExtensionState", "This name is already registered") }
    guard known != nil || extensions.members.count < Extensions.countMax else {
      return reply.refuse("Extension.TooManyExtensions", "A function has at most \(Extensions.countMax) extensions")
    }
    let events: [String] = (document["events"]?.arrayValue ?? []).map { $0.stringValue ?? "" }
    guard events.allSatisfy({ $0 == "INVOKE" || ($0 == "SHUTDOWN" && known != nil) }) else {
      return reply.refuse("Extension.InvalidEventType", "Events are INVOKE and, if the name is a file in /opt/extensions, SHUTDOWN")
    }
    process.extensions = extensions
    if events.contains("INVOKE") && process.pool.callsPerProcess > 1 {
      process.pool.callsPerProcess = 1
      process.pool.warnOnce("an extension registers for INVOKE, so each process handles one call at a time")
    }
    let identifier: String = extensions.register(known ?? Extensions.Member(name), events: events)
    var facts: [JSONMember] = [
      JSONMember("functionName", .string(process.pool.name)), JSONMember("functionVersion", .string(process.pool.version)),
      JSONMember("handler", .string(process.pool.deployment.definition.handler ?? "")),
    ]
    if wantsAccount { facts.append(JSONMember("accountId", .string(process.supervisor.options.account))) }
    var response: LocalResponse = LocalResponse(json: JSONValue.object(facts).text())
    response.fields.append(("Lambda-Extension-Identifier", identifier))
    reply.send(response)
  }

  private func report(_ type: String, _ reply: LocalReply, _ process: FunctionProcess) {
    guard let member = sender(reply, process) else { return }
    guard let errorType else { return reply.refuse("Extension.MissingHeader", "Lambda-Extension-Function-Error-Type is missing") }
    let details: String = (try? JSONValue.parse(body))?["errorMessage"]?.stringValue.map { ": " + $0 } ?? ""
    process.extensions?.fail(type, "Extension \(member.name) reported \(errorType)\(details)")
    reply.send(LocalResponse(status: 202, json: #"{"status":"OK"}"#))
  }
}
