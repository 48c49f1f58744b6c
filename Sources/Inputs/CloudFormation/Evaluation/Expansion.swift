// The state that all parts of one expansion share: its inputs, its budget, the files read and the findings.
import APIModel
import Runtime

/// One expansion of a template with its nested stacks, or of a stand-alone document.
///
/// Evaluation never stops at a value that it cannot compute. It records the cause here and leaves a marker. The cause becomes a finding
/// only if the marker reaches the result, so a problem in a part that nothing needs is not reported.
final class Expansion {
  private struct Report {
    var kind: TemplateFinding.Kind
    var origin: Origin?
    var message: String
    var commandLine: String?
    var cause: String?
    var topic: TemplateFinding.Topic?
    var sparesRoutes: Bool = false
  }

  let inputs: TemplateInputs
  let source: DefinitionDocument
  private(set) var files: [String] = []
  /// The names from `TemplateInputs.exports` that were used.
  var imports: Set<String> = []
  /// By a reference that `TemplateInputs.secretValue` has resolved: the logical id of a function that has it.
  var secretReaders: [String: String] = [:]
  var recipes: [BuildRecipe] = []
  var remoteCode: [String: StackInventory.RemoteCode] = [:]
  private(set) var remoteDocuments: Set<String> = []
  var importNames: Set<String> = []
  var programVariables: Set<String> = []
  /// The unresolved names in the routes that other templates have added.
  var reportedElsewhere: Set<String> = []
  var withholdsTriggers: Bool = false
  private(set) var missingNames: Set<String> = []
  /// The names from `TemplateInputs.values` that were read.
  private(set) var usedValues: Set<String> = []
  /// By the name of its marker: a call of an intrinsic function that is left to the companion stack.
  var deferredCalls: [String: JSONValue] = [:]
  private var reports: [Report] = []
  private var causes: [String: Report] = [:]
  /// By the name of a cause: its index in `reports`.
  private var reported: [String: Int] = [:]
  private var sparesRoutes: Bool = false
  /// The `opt:NAME` and `param:NAME` variables without a value, by NAME.
  var unsetOptions: [String: String] = [:]
  private var trees: [String: Node] = [:]
  private var refusal: Report?
  private var bytesLeft: Int = Limits.expansionBytes
  private var depth: Int = 0

  init(source: DefinitionDocument, inputs: TemplateInputs) {
    self.source = source
    self.inputs = inputs
  }

  /// A value from the user. Reading it marks it as used.
  subscript(given name: String) -> String? {
    guard let value = inputs.values[name] else { return nil }
    usedValues.insert(name)
    return value
  }

  var region: String { self[given: "AWS::Region"] ?? inputs.region }
  var account: String { self[given: "AWS::AccountId"] ?? inputs.account }
  var partition: String {
    self[given: "AWS::Partition"] ?? (region.hasPrefix("cn-") ? "aws-cn" : region.hasPrefix("us-gov-") ? "aws-us-gov" : "aws")
  }

  /// The URI with which API Gateway invokes a function, given by its ARN or its name.
  func invocationURI(of function: String, streams: Bool = false) -> String {
    let path: String =
      streams ? "2021-11-15/functions/\(function)/response-streaming-invocations" : "2015-03-31/functions/\(function)/invocations"
    return "arn:\(partition):apigateway:\(region):lambda:path/\(path)"
  }

  // MARK: Limits

  /// Whether a limit was passed. From then on every evaluation returns null at once.
  var isRefused: Bool { refusal != nil }

  func refuse(_ reason: String, at origin: Origin?) {
    if refusal == nil { refusal = Report(kind: .error, origin: origin, message: reason + "; nothing in the file is served") }
  }

  /// Takes bytes from the budget, before they are allocated.
  /// - Returns: false if the expansion is refused.
  @discardableResult
  func charge(_ bytes: Int, at origin: Origin?) -> Bool {
    bytesLeft -= min(bytes, Limits.expansionBytes + 1)
    if bytesLeft < 0 { refuse("the file expands to more than \(Limits.expansionBytes >> 20) MiB", at: origin) }
    return !isRefused
  }

  /// Runs `body` one level deeper, or returns nil past a limit.
  func descend<Result>(at origin: Origin?, _ body: () -> Result) -> Result? {
    if depth >= Limits.depth {
      refuse("values, references or includes are nested more than \(Limits.depth) levels deep, or form a cycle", at: origin)
    }
    guard charge(Limits.nodeWeight, at: origin) else { return nil }
    depth += 1
    defer { depth -= 1 }
    return body()
  }

  // MARK: Findings

  func report(_ kind: TemplateFinding.Kind, at origin: Origin?, _ message: String, commandLine: String? = nil) {
    add(Report(kind: kind, origin: origin, message: message, commandLine: commandLine))
  }

  func warn(at origin: Origin?, _ message: String, topic: TemplateFinding.Topic? = nil) {
    add(Report(kind: .warning, origin: origin, message: message, topic: topic))
  }

  private func add(_ report: Report) {
    if reports.count >= Limits.findings { refuse("the file has more than \(Limits.findings) problems", at: report.origin) }
    if !isRefused { reports.append(report) }
  }

  /// Records why `name` is unresolved, without reporting it yet.
  /// - Returns: the name as it appears in markers and doubts.
  func cause(_ name: String, _ kind: TemplateFinding.Kind, at origin: Origin?, _ message: String, commandLine: String? = nil) -> String {
    record(Report(kind: kind, origin: origin, message: message, commandLine: commandLine), for: name)
  }

  private func record(_ report: Report, for name: String) -> String {
    let key: String = name.replacingAll(">", with: "")
    if causes[key] == nil { causes[key] = report }
    return key
  }

  /// Records that the user has to supply `name` in the section `section` of the entry in tidegate.yaml.
  func missing(
    _ name: String, section: ConfigurationLine.Section = .values, example: ConfigurationLine.Example = .value,
    topic: TemplateFinding.Topic? = nil, at origin: Origin?,
    _ reason: String
  ) -> String {
    let key: String = name.isWord(allowing: "._-") ? name : JSONValue.string(name).text()
    let line: ConfigurationLine = ConfigurationLine(section, key: key, example: example)
    let options: [ConfigurationLine.Section: String] = [.parameters: "--parameter", .values: "--value"]
    return missing(name, line: line, option: options[section].map { "\($0) \(name.shellWord)" }, topic: topic, at: origin, reason)
  }

  /// Records that the user has to supply `name`, with `line` in tidegate.yaml or with `option`, such as `--value NAME`.
  func missing(
    _ name: String, line: ConfigurationLine, option: String?, topic: TemplateFinding.Topic? = nil, at origin: Origin?, _ reason: String
  ) -> String {
    let report: Report = Report(
      kind: .missing(name: name, line: line), origin: origin, message: "\(reason); add `\(line)`",
      commandLine: option.map { "\(reason); pass `\($0)=...`" }, cause: reason, topic: topic)
    return record(report, for: name)
  }

  /// The user's value for `name`, or its marker.
  func value(_ name: String, topic: TemplateFinding.Topic? = nil, at origin: Origin?, _ reason: @autoclosure () -> String) -> Node {
    if let given = self[given: name] { return Node(given, at: origin) }
    missingNames.insert(name)
    return .markers([missing(name, topic: topic, at: origin, reason())], at: origin)
  }

  /// Records a mistake in the file.
  func mistake(at origin: Origin?, _ message: String) -> String {
    let tokens: [String] = origin?.pointer.tokens ?? []
    return cause(
      "invalid-\(String(StableHash.hash(tokens.joined(separator: "/") + message) & 0xFF_FFFF_FFFF, radix: 36))", .error, at: origin, message
    )
  }

  /// The marker for a value that a mistake in the file leaves undefined.
  func invalid(at origin: Origin?, _ message: String) -> Node { .markers([mistake(at: origin, message)], at: origin) }

  /// Records a protection that this build cannot enforce, unless the user has chosen to do without it.
  /// - Returns: the doubts for whatever it protects.
  func unenforced(_ name: String, at origin: Origin?, _ reason: String) -> [String] {
    guard self[given: name] != "ignore" else {
      report(.warning, at: origin, "\(reason); it is ignored as `values` says", commandLine: "\(reason); the routes are served without it")
      return []
    }
    let problem: String = "\(reason), so the routes that it may protect are not served; to serve them without it"
    let message: String = "\(problem), add `values: { \"\(name)\": ignore }`"
    return [cause(name, .unsupported, at: origin, message, commandLine: "\(problem), pass `--value \(name.shellWord)=ignore`")]
  }

  /// Reports a feature that this build cannot serve and that protects nothing, unless the user has chosen to do without it.
  func reportUnsupported(_ name: String, at origin: Origin?, _ reason: String) {
    guard self[given: name] != "ignore" else { return warn(at: origin, reason) }
    let problem: String = "\(reason); to serve the rest of the stack"
    report(
      .unsupported, at: origin, "\(problem), add `values: { \(Shown.text(name)): ignore }`",
      commandLine:
        "\(reason); the rest is served without it; to accept that, pass `--value \(TerminalText.singleLine(name).shellWord)=ignore`")
  }

  /// Reports the causes of unresolved names that have reached the result.
  func demand(_ names: [String]) {
    for name in names where !isRefused {
      if causes[name] == nil, reportedElsewhere.contains(name) { continue }
      var report: Report = cause(of: name)
      // A mistake in that section of a `serverless.yml` blocks its own routes, and the functions' routes do not need it.
      let sparesRoutes: Bool = report.kind == .error && (sparesRoutes || report.origin?.section == "stepFunctions")
      if let index = reported[name] {
        if !sparesRoutes { reports[index].sparesRoutes = false }
        continue
      }
      report.sparesRoutes = sparesRoutes
      reported[name] = reports.count
      add(report)
    }
  }

  /// Reads a part that no route needs, if `condition` holds. The mistakes that only such parts demand do not stop `tidegate dev`.
  func besideRoutes(if condition: Bool, _ read: () -> Void) {
    sparesRoutes = condition
    read()
    sparesRoutes = false
  }

  /// The messages of all mistakes so far, by the names of their markers.
  var mistakes: [String: String] { causes.filter { $0.value.kind == .error }.mapValues(\.message) }

  func explanation(of name: String) -> String { cause(of: name).message }

  func explanationWithoutAdvice(of name: String) -> String { cause(of: name).cause ?? explanation(of: name) }

  /// For a missing value, it names the option that supplies it.
  func commandLineExplanation(of name: String) -> String {
    let report: Report = cause(of: name)
    guard case .missing = report.kind else { return report.message }
    return report.commandLine ?? report.message
  }

  private func cause(of name: String) -> Report {
    causes[name]
      ?? Report(
        kind: .error, origin: nil, message: "the text `\(Shown.text(MissingValue.marker(name)))` is reserved; remove it",
        topic: .reservedMarker(name: name))
  }

  /// The findings with their positions. After a refusal, only that.
  func findings() -> [TemplateFinding] {
    let all: [Report] = refusal.map { [$0] } ?? reports
    var findings: [TemplateFinding] = all.map {
      var finding: TemplateFinding = TemplateFinding(
        $0.kind, file: $0.origin?.document.file ?? source.file, position: nil, message: $0.message, commandLineMessage: $0.commandLine)
      finding.cause = $0.cause
      finding.topic = $0.topic
      finding.sparesRoutes = $0.sparesRoutes
      return finding
    }
    let located: [(index: Int, origin: Origin)] = all.enumerated().compactMap { index, report in report.origin.map { (index, $0) } }
    for group in Dictionary(grouping: located, by: \.origin.document.file).values {
      for (entry, position) in zip(group, group[0].origin.document.positions(group.map(\.origin.pointer))) {
        if let original = original(of: entry.origin) {
          findings[entry.index].file = original
        } else {
          findings[entry.index].position = position
        }
      }
    }
    return findings.distinct
  }

  /// The file and line from which a resource was generated, such as `main.tf:12`.
  private func original(of origin: Origin) -> String? {
    let tokens: [String] = origin.pointer.tokens
    guard !inputs.isUploaded, tokens.count > 1, tokens[0] == "Resources" else { return nil }
    return origin.document.root["Resources"]?[tokens[1]]?["Metadata"]?["tidegate:origin"]?.stringValue.map { TerminalText.singleLine($0) }
  }

  // MARK: Files

  /// Resolves `path` against the folder of `file`.
  static func path(_ path: String, besides file: String) -> String {
    let joined: String = path.hasPrefix("/") ? path : (file.parts(separatedBy: "/").dropLast() + [path]).joined(separator: "/")
    // `..` stays, because the folder before it may be a symbolic link.
    let kept: String = joined.parts(separatedBy: "/").filter { !$0.isEmpty && $0 != "." }.joined(separator: "/")
    return joined.hasPrefix("/") ? "/" + kept : kept.isEmpty ? "." : kept
  }

  func exists(_ path: String) -> Bool { inputs.exists(path) }

  /// The tree of a file, or nil if it is absent. A file that cannot be parsed is an empty map in doubt.
  func read(_ path: String, at origin: Origin?) -> Node? {
    if let tree = trees[path] { return tree }
    guard !isRefused, !files.contains(path) else { return nil }
    guard files.count < Limits.files else {
      refuse("the template refers to more than \(Limits.files) files", at: origin)
      return nil
    }
    files.append(path)
    switch inputs.read(inputs.isUploaded ? path : self[given: "sample:" + path] ?? path) {
    case .absent: return nil
    case .document(let document): trees[path] = tree(of: document, includedAt: ServerlessSummary.isService(source.root) ? origin : nil)
    case .invalid(let reason):
      var tree: Node = Node(.map([]), at: origin)
      tree.doubts = [mistake(at: origin, "cannot read \(Shown.text(path)): \(reason)")]
      trees[path] = tree
    }
    return trees[path]
  }

  func readText(_ path: String) -> String? {
    if !files.contains(path) { files.append(path) }
    if files.count > Limits.files { refuse("the template refers to more than \(Limits.files) files", at: nil) }
    guard !isRefused, let text = inputs.readText(path), charge(text.utf8.count, at: nil) else { return nil }
    return text
  }

  func tree(of document: DefinitionDocument, includedAt site: Origin? = nil) -> Node {
    let before: Int = bytesLeft
    guard fits(document.root, depth: 0) else {
      refuse("\(Shown.text(document.file)) is nested more than \(Limits.depth) levels deep, or is too large", at: nil)
      return .null
    }
    // Evaluating the user's own file once is free, so that a large file which expands to nothing more is never refused.
    if document.file == source.file, files.isEmpty { bytesLeft = before + (before - bytesLeft) * 8 }
    return Origin.tree(of: document, includedAt: site)
  }

  private func fits(_ value: JSONValue, depth: Int) -> Bool {
    bytesLeft -= Limits.nodeWeight / 8
    guard depth < Limits.depth, bytesLeft >= 0 else { return false }
    return (value.arrayValue ?? value.objectValue?.map(\.value) ?? []).allSatisfy { fits($0, depth: depth + 1) }
  }

  private static func isInBucket(_ address: String) -> Bool {
    let hasOpenBase: Bool = MissingValue.occurs(in: address.parts(separatedBy: "/")[0])
    return address.hasPrefix("s3://") || address.hasPrefix("https://") && address.includes(".amazonaws.com/") || hasOpenBase
  }

  /// The document that `location` names: a path beside the template, or an address for which `values` gives a path.
  /// A document that cannot be had is an empty map in doubt.
  func document(at location: Node, besides file: String, what: String) -> Node {
    var absent: Node = Node(.map([]), at: location.origin)
    absent.doubts = location.unresolved
    let version: String = inputs.isUploaded ? location["Version"].text.map { "?versionId=" + $0 } ?? "" : ""
    let address: String? = location["Bucket"].text.map { "s3://\($0)/\(location["Key"].text ?? "")\(version)" }
    if let remote = location.text ?? address, self[given: remote] == nil, !inputs.isUploaded, Expansion.isInBucket(remote) {
      remoteDocuments.insert(remote)
      let copy: String? = self[given: StackInventory.anyAddress(like: remote)]
      if let copy, let tree = read(Expansion.path(copy, besides: source.file), at: location.origin) { return tree }
    }
    guard absent.doubts.isEmpty else { return absent }
    guard let name = location.knownText ?? address else {
      absent.doubts = [mistake(at: location.origin, "the location of \(what) must be a path, or a Bucket and a Key")]
      return absent
    }
    let given: String? = self[given: name].map { Expansion.path($0, besides: source.file) }
    let path: String? = given ?? (inputs.isUploaded ? name : name.includes("://") ? nil : Expansion.path(name, besides: file))
    if let path, let tree = read(path, at: location.origin) { return tree }
    let reason: String =
      path.map { "\(what) \(Shown.text($0)) does not exist; create it or name another file" }
      ?? "\(what) \(Shown.text(name)) is not on this machine and is not downloaded"
    absent.doubts = [missing(name, example: .path, at: location.origin, reason)]
    return absent
  }
}
