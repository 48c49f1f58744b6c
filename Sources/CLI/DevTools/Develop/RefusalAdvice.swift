// Says why the gateway responded with an error, and what makes the request pass under `tidegate dev`.
import APIModel
import Builds
import CloudFormation
import Foundation
import Functions
import Gateway
import Proxy
import Runtime

struct RefusalAdvice: Sendable {
  let region: String
  let operations: [OperationPlan]
  /// The stages of REST APIs that are not served at the root.
  let stages: [String]
  /// What was printed at the start about missing values.
  let notices: [String]
  /// As `DevProject.mistakes`.
  let mistakes: [String: String]
  /// By stage: the base path at which its custom domain has it.
  let basePaths: [String: String]
  let addressParameters: [String]
  /// As `StageRestrictions.policyWarnings`, for all stages.
  let policyWarnings: [String]
  /// As `DevProject.definitions`.
  let definitions: [String: APIDefinition]
  let reworded: @Sendable (String) -> String

  /// The arguments of `tidegate token` for each token that these routes need.
  static func tokenArguments(for operations: [OperationPlan]) -> [String] {
    TestToken.needed(by: operations).map(arguments)
  }

  static func arguments(of token: TestToken) -> String {
    (["--authorizer", token.authorizer ?? ""] + token.scopes.flatMap { ["--scope", $0] }).map(ExternalCommand.quoted).joined(
      separator: " ")
  }

  /// What the validator found, without the body's strings, which may be passwords.
  private static func violations(of error: GatewayError) -> String {
    guard let found = error.validationErrors, error.type == .badRequestBody else { return "" }
    return " "
      + found.replacingOccurrences(of: #"(?s)(?<=string )".*"|(?<=value \().*(?=\) not found)"#, with: "***", options: .regularExpression)
  }

  /// The checks of a route, such as `cognito Users` and `API key`.
  static func protections(of operation: OperationPlan) -> [String] {
    let checks: [any AuthorizerPlan] = operation.access.policies + operation.access.authorizers
    return checks.filter { $0.checkKind != .phase }.map(\.summary) + (operation.admission.needsKey ? ["API key"] : [])
  }

  /// What to do if nothing more is known than the error's type.
  private static func step(after type: GatewayResponseType) -> String {
    switch type {
    case .accessDenied, .unauthorized, .expiredToken, .invalidSignature: "send credentials that the route's authorizer and policy accept"
    case .apiConfigurationError: "correct the route's integration"
    case .authorizerConfigurationError, .authorizerFailure: "correct any error above, and return a policyDocument or isAuthorized"
    case .badRequestParameters: "send the parameters that the route requires"
    case .badRequestBody: "send a body that fits the route's model"
    case .default4XX: "compare the request with the routes listed at the start"
    case .default5XX: "see the function's log above, or attach with --debug"
    case .integrationFailure, .integrationTimeout: "check that the route's function or server runs, and responds in time"
    case .invalidAPIKey: "send a usage plan's key in x-api-key"
    case .missingAuthenticationToken, .resourceNotFound: "call one of the routes listed at the start"
    case .quotaExceeded, .throttled: "wait, or raise the limit of the stage or usage plan"
    case .requestTooLarge: "send a smaller request"
    case .unsupportedMediaType: "send a Content-Type that the route has a mapping template for"
    case .wafFiltered: "check the rules of the web ACL"
    }
  }

  /// Rewrites the steps that name a node's configuration file, which `dev` does not have.
  /// - Parameter notices: the gateway knows only the name of a missing value. Its notice has the place, the cause and the option.
  static func usingOptions(_ message: String, notices: [String] = [], mistakes: [String: String] = [:]) -> String {
    let names: [Substring] = message.components(separatedBy: "the value \"").dropFirst().map { $0.prefix { $0 != "\"" } }
    let known: [String] = names.compactMap { name in
      if let mistake = mistakes[String(name)] { return notices.first { $0.contains(mistake) } ?? mistake }
      return notices.first { notice in
        [" \(name)=", "'\(name)'=", "the authorizer \(name) ", "the API \(name) is not defined", " adds \(name), "]
          .contains { notice.contains($0) }
      }
    }
    if !known.isEmpty, known.count == names.count { return Set(known).sorted().joined(separator: "; ") }
    // A value would not bring a resource into being, so the warning about its creation has the better step.
    for part in message.components(separatedBy: " is known only where the ").dropLast() {
      let id: Substring = (part.split(separator: " ").last ?? "").prefix { $0 != "." }
      let failure: String? = notices.first {
        $0.contains(" \(id) is not created") || $0.contains("cannot create the ") && $0.contains(" \(id): ")
      }
      if let failure { return String(failure.trimmingPrefix("warning: ")) }
    }
    let rules: [(pattern: String, step: String)] = [
      (#"(the value "([^"]+)" is missing for [^;]+); follow the step that `tidegate dev` prints"#, "$1; pass `--value '$2'=...`"),
      (#"`(value|parameter)s: \{ "?([^"`]+?)"?: (VALUE|PATH|ignore) \}`"#, "`--$1 '$2'=$3`"),
      (#"(`--\w+) '([\w:./-]+)'="#, "$1 $2="), ("add `--", "pass `--"), ("=VALUE`", "=...`"), ("=PATH`", "=FOLDER`"),
      ("is not an IP address or a CIDR range$", "$0; replace it with one, such as 127.0.0.1/32 for this machine"),
      ("Not a zip archive$", "$0; build it again, run `git lfs pull` if Git LFS stores it, or name its source folder with --code"),
      ("remove it from `parameters`", "correct or remove that --parameter"),
      ("set the parameter `stage` to", "pass `--parameter stage=...` with"),
      (
        #"an authorizer from outside this stack, [^;]{1,80}; pass `--value ([^=`]+)=\.\.\.`"#,
        "the authorizer $1 of another stack; add its template with --resources and give it all its values, or declare an authorizer here"
      ),
    ]
    return rules.reduce(message) { $0.replacingOccurrences(of: $1.pattern, with: $1.step, options: .regularExpression) }
  }

  /// For a missing user pool or issuer. Test tokens pass whichever it is, so the user needs no real one.
  static func exampleIssuer(for finding: TemplateFinding, in stack: ProjectStack) -> String {
    // The template may only look the issuer up by this name, so the example would not do.
    guard case .missing(let name, _) = finding.kind, !stack.restrictsValues(ofParameter: name) else { return "" }
    let text: String = stack.definition.apis.map { $0.document.root.text() }.joined()
    let pool: String = "arn:aws:cognito-idp:us-east-1:000000000000:userpool/us-east-1_local"
    let examples: [(lead: String, value: String)] = [
      (#""providerARNs":[""#, pool), (#""issuer":""#, "https://issuer.invalid"), (":userpool/", "us-east-1_local"),
    ]
    let value: String? = examples.first { text.contains($0.lead + MissingValue.marker(name)) }?.value
    return value.map { "; for `tidegate token`, \($0) will do" } ?? ""
  }

  /// Nil for a success, and for an integration's own 4xx, unless an AWS service refused the route's call.
  /// - Parameter route: the name of the matched route.
  /// - Parameter hints: those that were just printed. Their steps are not repeated.
  /// - Parameter recentHints: they count if they are about the same error.
  func text(for exchange: ExchangeRef, route: String, hints given: String, recentHints: [String]) -> String? {
    let message: String = RefusalAdvice.message(in: exchange.failureSummary)
    let hints: String = given.isEmpty && !message.isEmpty ? recentHints.last { $0.contains(message + "; ") } ?? "" : given
    let first: String = String(exchange.path.text.dropFirst().prefix { $0 != "/" })
    let integration: IntegrationAdvice? = IntegrationAdvice(exchange, definitions: definitions)
    let usual: String? = cause(of: exchange, firstSegment: first, route: route, hints: hints)
    if let refusal = integration?.serviceRefusal { return usual.map { "\($0); also, \(refusal)" } ?? refusal }
    guard let base = basePaths[first], exchange.pointee.route >= 0, [400, 404, 500, 502].contains(exchange.pointee.status) else {
      return usual
    }
    return (usual.map { $0 + "; " } ?? "") + "if the code expects its domain's base path, call /\(base)/ in place of /\(first)/"
  }

  /// The end of an error as a hint quotes it: without the files that Node.js lists after a failed `require`.
  private static func message(in cause: String) -> String {
    let error: String = cause.components(separatedBy: "Require stack:")[0].trimmingCharacters(in: .whitespacesAndNewlines)
    return error.components(separatedBy: ": ").last ?? ""
  }

  /// For a request without a route, if a greedy route begins just below its path.
  private func greedyRouteStep(path: String, firstSegment first: String) -> String? {
    let hasPrefix: Bool = stages.contains(first) || basePaths.values.contains(first)
    let parent: String = path.split(separator: "/").dropFirst(hasPrefix ? 1 : 0).map { "/" + $0 }.joined()
    let greedy: OperationPlan? = operations.first { $0.name.hasSuffix("+}") && $0.name.contains(" \(parent)/{") }
    return greedy.map { "\($0.name) matches only longer paths; call one, or add a route or event for \(parent.isEmpty ? "/" : parent)" }
  }

  private func cause(of exchange: ExchangeRef, firstSegment first: String, route: String, hints: String) -> String? {
    if exchange.gatewayError?.error.namesRemedy == true { return TerminalText.singleLine(exchange.failureSummary) }
    if exchange.pointee.status >= 500, exchange.pointee.status != 501, case let cause = exchange.failureSummary, !cause.isEmpty {
      let step: String =
        FailureAdvice.text(for: cause) ?? RefusalAdvice.step(after: exchange.gatewayError?.error.type ?? .integrationFailure)
      // A hint about the same error knows its line of code, and so has the better step.
      let message: String = RefusalAdvice.message(in: cause)
      let isExplained: Bool = [step, message + "; ", "hint: cannot reach ", "; because "].contains { hints.contains($0) }
      return TerminalText.singleLine(cause) + "; "
        + (isExplained || !hints.isEmpty && FailureAdvice.text(for: cause) == nil ? "see the hint above" : step)
    }
    guard exchange.pointee.status >= 400 else { return nil }
    guard let (error, reason) = exchange.gatewayError else {
      if exchange.methodName.text == "-" { return "the request line or a header is malformed, incomplete, too large or not supported" }
      if exchange.pointee.status >= 500 { return "the route's integration returned this status; see its log and any hint above" }
      if operations.isEmpty, exchange.pointee.route < 0 { return "no HTTP route is declared; call a function with `tidegate invoke`" }
      let isUnrouted: Bool =
        exchange.pointee.route < 0 && !stages.isEmpty && !(stages + [".tidegate"] + Array(basePaths.values)).contains(first)
      return isUnrouted ? "a path of a REST API begins with its stage, such as /\(stages[0])/, unless you pass --stage" : nil
    }
    if exchange.pointee.status == 501 { return reworded(RefusalAdvice.usingOptions(reason, notices: notices, mistakes: mistakes)) }
    let lacksRoute: Bool = exchange.pointee.route < 0 && [.missingAuthenticationToken, .resourceNotFound].contains(error.type)
    if lacksRoute, let step = greedyRouteStep(path: exchange.path.text, firstSegment: first) { return step }
    let unrouted: String = "no route has this method and path; " + RefusalAdvice.step(after: .missingAuthenticationToken)
    if lacksRoute, error.type == .missingAuthenticationToken { return unrouted }
    let general: String =
      "\(TerminalText.singleLine(reason + RefusalAdvice.violations(of: error))); \(RefusalAdvice.step(after: error.type))"
    guard [401, 403].contains(exchange.pointee.status) else { return general }
    if error.type == .invalidAPIKey { return "the API key is missing or not valid here; " + RefusalAdvice.step(after: error.type) }
    let matched: [OperationPlan] = operations.filter { route.hasSuffix($0.name) }
    let plans: [any AuthorizerPlan] = matched.flatMap { $0.access.policies + $0.access.authorizers }
    if error.type == .accessDenied, plans.contains(where: { $0.summary.hasSuffix("resource policy") }) {
      let options: String = addressParameters.map { "`--parameter \(Shown.text($0))=...`" }.joined(separator: " or ")
      return "\(reason); check that the API's resource policy allows this caller and its address, such as 127.0.0.1, "
        + (options.isEmpty ? "and change the policy or its --parameter" : "and set its addresses with \(options)")
        + policyWarnings.map { "; " + $0 }.joined()
        + (exchange.identityFields.isEmpty ? "" : "; its authorizer must allow the call too")
    }
    if plans.contains(where: { $0.checkKind == .signature }) {
      // The full message repeats the request's Authorization header.
      let cause: String = error.type == .accessDenied ? reason : "the request has no valid signature"
      return "\(cause); sign it (as cognito:test for a Cognito identity): curl --aws-sigv4 aws:amz:\(region):execute-api --user test:test"
    }
    if error.type == .missingAuthenticationToken { return unrouted }
    let checks: [String] = matched.flatMap(RefusalAdvice.protections)
    let authorizers = definitions.values.flatMap(\.authorizers).filter { each in checks.contains { $0.hasSuffix(" " + each.name) } }
    if let arguments = RefusalAdvice.tokenArguments(for: matched).first {
      if reason.hasSuffix("valid audience"), authorizers.contains(where: { $0.value.identityValidationExpression?.isEmpty == false }) {
        return "\(reason); get a token with `tidegate token \(arguments)`, with --user NAME for a local pool; if that fails too, correct "
          + "the authorizer: as at AWS, its validation expression must match the token's `aud`, which is the id of an app client"
      }
      return "\(reason); get a token with `tidegate token \(arguments)`"
    }
    if checks.isEmpty { return general }
    let fields: String = exchange.identityFields.joined(separator: " and the ")
    let start: String = "\(reason) (\(checks.joined(separator: ", "))); "
    guard !fields.isEmpty else { return start + RefusalAdvice.step(after: error.type) }
    let step: String = "send credentials that the authorizer accepts in the \(fields)"
    let isUncached: Bool = !authorizers.isEmpty && authorizers.allSatisfy { $0.value.resultTTLSeconds == 0 }
    // This is AWS's message for a policy that neither allows nor denies the route.
    guard error.message == "User is not authorized to access this resource" else {
      let isCached: Bool = error.type == .accessDenied && !isUncached
      return start + step + (isCached ? "; a denial is cached as at AWS, so restart `dev` after you correct the authorizer's data" : "")
    }
    if isUncached {
      return start + "add this route to the Resource of the policy that the authorizer returns, or else \(step)"
    }
    return start + "if the same credentials passed on another route, that policy is cached, as at AWS: let its Resource cover both routes, "
      + "or set the authorizer's result TTL to 0; otherwise \(step), such as those of a user in another group"
  }
}
