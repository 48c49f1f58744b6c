// Explains which rules of a web ACL match a request, by evaluating them as the server does.
import APIModel
import Proxy
import Runtime
import WAF

extension RequestExplanation {
  mutating func add(firewallOf request: Invocation) {
    guard let firewall = firewalls?.find(request.stage, request.operation) else { return }
    var members: [JSONMember] = [JSONMember("web_acl", .string(firewall.arn))]
    var (text, status): (String, Int?) = (firewall.summary, 403)
    if let program = firewall.program {
      evaluate(program, request) { verdict, rates in
        let counted: [String] = verdict.matches.filter { $0.action == .count }.map { program.path(ofRule: $0.rule) }
        let lists: [(String, [String])] = [("counted", counted), ("labels", verdict.labels), ("rate_rules", rates)]
        members.append(JSONMember("rule", verdict.terminatingRule.map { .string(program.path(ofRule: $0)) } ?? .null))
        members += lists.map { JSONMember($0, .array($1.map { .string($0) })) }
        text = verdict.summary + (rates.isEmpty ? "" : "; assumed to be within the rate of \(rates.joined(separator: ", "))")
        status = verdict.isBlocked ? verdict.responseCode ?? 403 : nil
      }
    }
    members.append(JSONMember("action", .string(status == nil ? "ALLOW" : "BLOCK")))
    add("firewall", .object(members), status.map { "\($0): \(text); the rest assumes an allowed request" } ?? text)
  }

  /// - Parameter use: also gets the rate-based rules that would count the request.
  private func evaluate(_ program: WebACLProgram, _ request: Invocation, _ use: (WAFVerdict, [String]) -> Void) {
    let (text, storage): (RequestText, ConstantTexts) = (request.text, ConstantTexts())
    // SAFETY: `storage` keeps the copies until this function returns.
    defer { withExtendedLifetime(storage) {} }
    func view(_ bytes: ArraySlice<UInt8>) -> ByteView {
      storage.store(Array(bytes)).baseAddress.map { ByteView($0, bytes.count) } ?? ByteView("")
    }
    var input: WAFRequest = WAFRequest(
      head: view(text.head[...]), method: view(text.method), path: view(text.path), query: view(text.query), host: view(text.host),
      client: SocketAddress(host: request.origin.client, port: 0) ?? SocketAddress(ipv4: 0, port: 0))
    input.body = view(sentBody.prefix(program.bodyBytesNeeded))
    var rates: [String] = []
    let outcome: WAFEvaluator.Outcome = WAFEvaluator().evaluate(input, with: program, secret: KeyedHash.Key(low: 0, high: 0)) { index, _ in
      rates.append(program.rateLimits[index].name)
      return false
    }
    if case .decided(let verdict) = outcome { use(verdict, rates) }
  }
}
