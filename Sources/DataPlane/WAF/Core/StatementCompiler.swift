// Compiles statements to conditions.
import APIModel
import Runtime

struct StatementCompiler {
  let resolved: ResolvedWebACL
  let environment: WAFEnvironment
  var table: SourceTable = SourceTable()
  /// The label namespace of the rule that is being compiled.
  var namespace: String = ""
  /// Names that rule within the web ACL.
  var rulePath: String = ""
  private(set) var rateLimits: [RateLimit] = []

  init(_ resolved: ResolvedWebACL, _ environment: WAFEnvironment) { (self.resolved, self.environment) = (resolved, environment) }

  mutating func compile(_ statement: WAFStatement) throws(WAFError) -> Condition {
    switch statement {
    case .byteMatch(let inspection, let search, let position): return test(inspection, .bytes(table.constants.copy(search), position))
    case .size(let inspection, let comparison, let bytes): return test(inspection, .size(comparison, bytes))
    case .regex(let inspection, let pattern): return test(inspection, .pattern(try RulePattern(pattern)))
    case .patternSet(let inspection, let reference):
      let patterns: [String] = try require(resolved.patternSets[reference], "the pattern set \(reference) does not exist")
      return test(inspection, .any(try patterns.map(RulePattern.init).map(TextMatcher.pattern)))
    case .sqlInjection(let inspection, let isHigh):
      return detector(inspection, .any([.detector(.sqlInjection), .clues(isHigh ? Signature.sqlPattern.clues : [])]), "SQL_INJECTION")
    case .xss(let inspection): return detector(inspection, .clues(Signature.xss.clues), "XSS")
    case .ipSet(let reference, let header):
      let ranges: [AddressRange] = try require(resolved.ipSets[reference], "the IP set \(reference) does not exist")
      return .address(.set(AddressSet(ranges)), forwarded(header))
    case .geo(let countries, let header):
      let database: GeoDatabase = try require(environment.countries, "GeoMatchStatement needs a MaxMind database in `waf.country_database`")
      return .address(.countries(countries.map { table.constant($0) }, database), forwarded(header))
    case .asn(let numbers, let header): return .address(.systems(Set(numbers), try networks()), forwarded(header))
    case .label(let key, let isNamespace): return .label(labelKey(key, isNamespace: isNamespace))
    case .and(let parts): return .all(try parts.map { part throws(WAFError) in try compile(part) })
    case .or(let parts): return .any(try parts.map { part throws(WAFError) in try compile(part) })
    case .not(let part): return .not(try compile(part))
    case .rate(let rate, let scopeDown): return try compile(rate, scopeDown: scopeDown)
    case .ruleGroup, .managedGroup: throw WAFError(path: [], reason: "a reference to a rule group cannot be nested")
    }
  }

  mutating func compile(_ check: ManagedCheck) throws(WAFError) -> Condition {
    switch check {
    case .statement(let statement): return try compile(statement)
    case .clients(let ranges): return .address(.set(AddressSet(ranges)), nil)
    case .all(let parts): return .all(try parts.map { part throws(WAFError) in try compile(part) })
    case .any(let parts): return .any(try parts.map { part throws(WAFError) in try compile(part) })
    case .not(let part): return .not(try compile(part))
    case .signature(let signature, let part):
      let clues: [Clue] = signature.clues
      let traits: UInt64 = clues.contains { $0.traits == 0 } ? 0 : clues.reduce(0) { $0 | $1.traits }
      let source: Int = table.index(decoded: part, traits: traits)
      return .text(Condition.TextTest(source, .clues(clues), traits: traits, report: signature.condition.map { ($0, part.rawValue) }))
    }
  }

  private mutating func compile(_ rate: WAFStatement.Rate, scopeDown: WAFStatement?) throws(WAFError) -> Condition {
    guard rateLimits.count < WebACLProgram.rateRulesMax else {
      throw WAFError(path: [], reason: "a web ACL can have at most \(WebACLProgram.rateRulesMax) rate-based rules")
    }
    let header: Condition.Forwarded? = forwarded(rate.forwarded)
    let keys: [Condition.Rate.Key] = try rate.keys.map { key throws(WAFError) in
      switch key {
      case .ip: .address(nil)
      case .forwardedIP: .address(try require(header, "a forwarded IP key needs ForwardedIPConfig"))
      case .asn: .system(header, try networks())
      case .method: .text(source: table.index(.method))
      case .header(let name, let steps): .text(source: table.index(.singleHeader(name), steps))
      case .cookie(let name, let steps): .text(source: table.index(.cookies(.included([name]), .value, .inspect), steps))
      case .queryArgument(let name, let steps): .text(source: table.index(.singleQueryArgument(name), steps))
      case .queryString(let steps): .text(source: table.index(.queryString, steps))
      case .uriPath(let steps): .text(source: table.index(.uriPath, steps))
      case .labelNamespace(let key): .labels(labelKey(key, isNamespace: true))
      case .ja3(let fallback): .text(source: table.index(.ja3(fallbackMatches: fallback)))
      case .ja4(let fallback): .text(source: table.index(.ja4(fallbackMatches: fallback)))
      }
    }
    let scope: Condition? = try scopeDown.map { part throws(WAFError) in try compile(part) }
    let (units, period): (UInt32, UInt64) = (UInt32(clamping: rate.limit), UInt64(rate.windowSeconds) * 1_000_000_000)
    rateLimits.append(
      RateLimit(scope: resolved.acl.arn, name: rulePath, units: units, period: period, burst: units, algorithm: .slidingWindow))
    // As at AWS, new settings start a new count.
    let seed: UInt64 = StableHash.hash("\(resolved.acl.arn) \(rulePath) \(rate.limit) \(rate.windowSeconds)")
    return .rate(Condition.Rate(index: rateLimits.count - 1, seed: seed, keys: keys, scopeDown: scope))
  }

  private mutating func test(_ inspection: WAFInspection, _ matcher: TextMatcher) -> Condition {
    .text(Condition.TextTest(table.index(inspection), matcher))
  }

  private mutating func detector(_ inspection: WAFInspection, _ matcher: TextMatcher, _ name: String) -> Condition {
    .text(Condition.TextTest(table.index(piecesOf: inspection), matcher, report: (name, inspection.field.loggedLocation)))
  }

  private mutating func forwarded(_ settings: WAFStatement.ForwardedIP?) -> Condition.Forwarded? {
    settings.map {
      Condition.Forwarded(source: table.index(.singleHeader($0.header)), position: $0.position, fallbackMatches: $0.fallbackMatches)
    }
  }

  func labelKey(_ key: String, isNamespace: Bool) -> Condition.LabelKey {
    let isQualified: Bool = key.hasPrefix("awswaf:")
    let text: String = (isQualified ? "" : ":") + key + (isNamespace && !key.hasSuffix(":") ? ":" : "")
    return Condition.LabelKey(key: table.constant(text), context: isQualified ? nil : table.constant(namespace), isNamespace: isNamespace)
  }

  private func networks() throws(WAFError) -> GeoDatabase {
    try require(environment.networks, "matching by ASN needs a MaxMind database in `waf.asn_database`")
  }

  func require<Value>(_ value: Value?, _ reason: String) throws(WAFError) -> Value {
    guard let value else { throw WAFError(path: [], reason: reason) }
    return value
  }
}

extension WAFField {
  fileprivate var loggedLocation: String {
    switch self {
    case .method: "METHOD"
    case .uriPath, .uriFragment: "URI"
    case .queryString: "QUERY_STRING"
    case .allQueryArguments: "ALL_QUERY_ARGS"
    case .singleQueryArgument: "SINGLE_QUERY_ARG"
    case .singleHeader, .headers, .headerOrder: "HEADER"
    case .cookies: "COOKIE"
    case .body: "BODY"
    case .jsonBody: "JSON_BODY"
    case .ja3, .ja4: "UNKNOWN"
    }
  }
}
