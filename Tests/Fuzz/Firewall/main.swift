// Fuzzes the firewall: every request part and transformation on any bytes. A verdict must not depend on earlier requests.
import APIModel
import Glibc
import Proxy
import Runtime
import WAF

@_silgen_name("LLVMFuzzerRunDriver")
func runFuzzer(
  _ count: UnsafeMutablePointer<Int32>, _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
  _ body: @convention(c) (UnsafePointer<UInt8>?, Int) -> Int32
) -> Int32

/// LeakSanitizer does not see references with Swift's own bits in them, such as those in a String, and would report every lazy global.
@_cdecl("__lsan_is_turned_off")
func leakSanitizerIsTurnedOff() -> Int32 { 1 }

/// Ends the run when a property does not hold; libFuzzer keeps the input.
func require(_ holds: Bool, _ what: @autoclosure () -> String) {
  if !holds { fatalError(what()) }
}

enum Rules {
  /// All rules only count, so each of them sees every input.
  static let program: WebACLProgram = {
    let fields: [WAFField] = [
      .uriPath, .uriFragment(fallbackMatches: false), .singleQueryArgument("a"), .headers(.all, .all, .inspect), .headerOrder(.inspect),
      .cookies(.excluded(["a"]), .all, .match), .ja4(fallbackMatches: false), .body(.inspect),
      .jsonBody(paths: nil, .all, invalid: nil, .inspect), .jsonBody(paths: ["/a/0"], .value, invalid: .evaluateAsString, .inspect),
    ]
    var statements: [WAFStatement] = fields.map { .sqlInjection(WAFInspection(field: $0), isHighSensitivity: true) }
    statements += WAFTransformation.allCases.map {
      .byteMatch(WAFInspection(field: .body(.inspect), transformations: [$0]), search: [0x61], position: .containsWord)
    }
    statements += WAFPreParseTransformation.allCases.map { .xss(WAFInspection(field: .allQueryArguments, preParse: [$0])) }
    statements += ManagedGroups.all.map { .managedGroup(WAFStatement.ManagedGroup(vendor: "AWS", name: $0.name), scopeDown: nil) }
    let forwarded: WAFStatement.ForwardedIP = WAFStatement.ForwardedIP(header: "x-forwarded-for", fallbackMatches: true)
    statements.append(.rate(WAFStatement.Rate(limit: 10, keys: [.forwardedIP, .cookie("a", [])], forwarded: forwarded), scopeDown: nil))
    let rules: [WAFRule] = statements.enumerated().map { WAFRule(name: "r\($0)", priority: $0, statement: $1, action: nil) }
    var acl: WebACL = WebACL(
      name: "a", arn: "a", defaultAction: WAFAction(.block), rules: rules, visibility: WAFVisibility(metricName: "a"))
    acl.bodyBytesMax = 2048
    do { return try WebACLProgram(ResolvedWebACL(acl), environment: WAFEnvironment(countsOnly: true)) } catch { fatalError("\(error)") }
  }()

  nonisolated(unsafe) static let reused: WAFEvaluator = WAFEvaluator()

  /// A rule that is reported as unable to match must not match.
  static func checkWarnings(search: ByteView, on request: WAFRequest) {
    guard (3...200).contains(search.count) else { return }
    let line: [UInt8] = Array(UnsafeBufferPointer(start: search.start, count: search.count))
    let all: [WAFTransformation] = WAFTransformation.allCases
    let body: WAFInspection = WAFInspection(
      field: .body(.inspect), transformations: line.prefix(2).map { all[Int($0) % all.count] })
    let text: [UInt8] = Array(line.dropFirst(2))
    var statements: [WAFStatement] = WAFStatement.Position.allCases.map { .byteMatch(body, search: text, position: $0) }
    statements.append(.regex(body, pattern: String(decoding: text, as: UTF8.self)))
    for statement in statements {
      let rule: WAFRule = WAFRule(name: "r", priority: 0, statement: statement, action: WAFAction(.block))
      let acl: WebACL = WebACL(name: "a", arn: "a", defaultAction: WAFAction(.allow), rules: [rule], visibility: rule.visibility)
      guard let program = try? WebACLProgram(ResolvedWebACL(acl)), program.warnings.contains(where: { $0.contains("can never match") }),
        case .decided(let verdict) = reused.evaluate(
          request, with: program, secret: KeyedHash.Key(low: 1, high: 2), count: { _, _ in false })
      else { continue }
      require(verdict.matches.allSatisfy(\.reachedMatchLimit), "a rule has matched despite its warning: \(program.warnings)")
    }
  }

  static func summary(of request: WAFRequest, _ evaluator: WAFEvaluator) -> String {
    let outcome: WAFEvaluator.Outcome = evaluator.evaluate(request, with: program, secret: KeyedHash.Key(low: 1, high: 2)) { $1 % 2 == 0 }
    guard case .decided(let verdict) = outcome else { fatalError("a whole request is undecided") }
    require(!verdict.isBlocked, "a web ACL that only counts has blocked a request")
    return verdict.summary
  }
}

@_cdecl("LLVMFuzzerTestOneInput")
func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
  // A line that is both path and query, then header lines, and after a zero byte the body, which is also the TLS hello.
  guard let bytes else { return 0 }
  let input: UnsafeBufferPointer<UInt8> = UnsafeBufferPointer(start: bytes, count: count)
  let (line, head) = (ByteView(bytes, input.firstIndex(of: 10) ?? count), ByteView(bytes, input.firstIndex(of: 0) ?? count))
  let bodyStart: Int = min(head.count + 1, count)
  var request: WAFRequest = WAFRequest(
    head: head, method: line, path: line, query: line, host: line, client: SocketAddress(ipv4: 1, port: 0))
  (request.body, request.hello) = (ByteView(bytes + bodyStart, count - bodyStart), ClientHelloRecord(message: Array(input[bodyStart...])))
  require(
    Rules.summary(of: request, Rules.reused) == Rules.summary(of: request, WAFEvaluator()), "an earlier request has changed a verdict")
  Rules.checkWarnings(search: line, on: request)
  return 0
}

var count = CommandLine.argc
var arguments = CommandLine.unsafeArgv
exit(runFuzzer(&count, &arguments, testOneInput))
