// Owns the search expressions of metric math, by which dashboards find metrics whose dimensions they do not know (CloudWatch user guide,
// "CloudWatch search expression syntax"). Pure.
import APIModel
import Runtime

/// `SEARCH('{AWS/ApiGateway,ApiId,Stage} MetricName="Count" shop', 'Sum', 300)`
public struct MetricSearch: Hashable, Sendable {
  /// What is asked of a metric.
  private indirect enum Term: Hashable, Sendable {
    /// Stands in some name or value.
    case word(String)
    /// The whole value of a name; where none is said, any value or name.
    case value(of: String?, String)
    case all([Term])
    case any([Term])
    case not(Term)
  }

  private var namespace: String?
  /// Their names; nil: any.
  private var dimensions: Set<String>?
  private var term: Term
  let statistic: MetricStatistic
  /// Minutes; nil: that of the call's other metrics.
  public let period: UInt32?

  /// The most metrics that one search finds.
  private static let foundMax = 500

  /// - Parameter usual: minutes, for one that does not say its period.
  public init(_ arguments: [MetricExpression], period usual: UInt32? = nil) throws(AWSFault) {
    guard (2...3).contains(arguments.count), case .text(let text) = arguments[0], case .text(let name) = arguments[1],
      let statistic = MetricStatistic(name)
    else {
      throw AWSFault("ValidationError", "SEARCH takes a text, a statistic and a period: SEARCH('{AWS/ApiGateway,ApiId} 4xx', 'Sum', 300).")
    }
    self.statistic = statistic
    if arguments.count == 3 {
      guard case .number(let seconds) = arguments[2], seconds >= 60, seconds <= 86_400 * 366 else {
        throw AWSFault("ValidationError", "The period of a SEARCH is a number of seconds, 60 at least.")
      }
      period = UInt32(seconds / 60)
    } else {
      period = usual
    }
    var reader = Reader(Array(text.utf8))
    if let schema = try reader.schema() {
      (namespace, dimensions) = (schema.first, Set(schema.dropFirst()))
    }
    term = try reader.whole()
  }

  /// The metrics that it finds.
  public func found(among series: [TrafficSeries]) -> [(label: String, series: TrafficSeries, metric: TrafficMetric)] {
    var all: [(label: String, series: TrafficSeries, metric: TrafficMetric)] = []
    for series in series where namespace == nil || namespace == series.namespace {
      guard let own = series.dimensionSets.first(where: { dimensions == nil || dimensions == Set($0.map(\.name)) }) else { continue }
      for metric in TrafficMetric.allCases {
        guard all.count < MetricSearch.foundMax, let name = metric.name(in: series) else { continue }
        let facts = [("Namespace", series.namespace), ("MetricName", name)] + own.map { ($0.name, $0.value) }
        if MetricSearch.holds(term, facts) { all.append((([name] + own.map(\.value)).joined(separator: " "), series, metric)) }
      }
    }
    return all
  }

  private static func holds(_ term: Term, _ facts: [(name: String, value: String)]) -> Bool {
    switch term {
    case .word(let word): facts.contains { $0.name.lowercased().contains(word) || $0.value.lowercased().contains(word) }
    case .value(nil, let text): facts.contains { $0.value == text || $0.name == text }
    case .value(let name?, let value): facts.contains { $0.name == name && $0.value == value }
    case .all(let terms): terms.allSatisfy { holds($0, facts) }
    case .any(let terms): terms.contains { holds($0, facts) }
    case .not(let term): !holds(term, facts)
    }
  }

  private struct Reader {
    private static let depthMax = 16

    private let bytes: [UInt8]
    private var at = 0
    private var depth = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    private func fault(_ what: String) -> AWSFault { AWSFault("ValidationError", "A SEARCH has \(what) at character \(at + 1).") }

    private var peek: UInt8? {
      mutating get {
        while at < bytes.count, bytes[at] <= 0x20 { at += 1 }
        return at < bytes.count ? bytes[at] : nil
      }
    }

    private mutating func take(_ byte: Character) -> Bool {
      guard peek == byte.asciiValue else { return false }
      at += 1
      return true
    }

    /// `{Namespace,Name,Name}`; a name with blanks is quoted.
    mutating func schema() throws(AWSFault) -> [String]? {
      guard take("{") else { return nil }
      var parts: [String] = []
      while true {
        parts.append(try text())
        if take("}") { return parts }
        if !take(",") { throw fault("no closing brace") }
      }
    }

    /// A quoted text, or what stands up to a sign.
    private mutating func text() throws(AWSFault) -> String {
      if take("\"") {
        guard let end = bytes[at...].firstIndex(of: UInt8(ascii: "\"")) else { throw fault("a text without an end") }
        defer { at = end + 1 }
        return String(decoding: bytes[at..<end], as: UTF8.self)
      }
      _ = peek
      let start = at
      while at < bytes.count, bytes[at] > 0x20, !"{}(),=\"".utf8.contains(bytes[at]) { at += 1 }
      if at == start { throw fault("its end, where a word is expected") }
      return String(decoding: bytes[start..<at], as: UTF8.self)
    }

    mutating func whole() throws(AWSFault) -> Term {
      let all = try term()
      if peek != nil { throw fault("a parenthesis too many") }
      return all
    }

    /// Terms one behind the other all have to hold.
    private mutating func term() throws(AWSFault) -> Term {
      depth += 1
      defer { depth -= 1 }
      if depth > Reader.depthMax { throw fault("too much in one another") }
      var choices: [Term] = []
      var terms: [Term] = []
      while let next = peek, next != UInt8(ascii: ")") {
        if takeWord("OR") {
          choices.append(.all(terms))
          terms = []
        } else if !takeWord("AND") {
          terms.append(takeWord("NOT") ? .not(try single()) : try single())
        }
      }
      return choices.isEmpty ? .all(terms) : .any(choices + [.all(terms)])
    }

    private mutating func takeWord(_ word: String) -> Bool {
      _ = peek
      let end = at + word.utf8.count
      guard bytes[at...].starts(with: word.utf8), end == bytes.count || bytes[end] <= 0x20 || bytes[end] == UInt8(ascii: "(") else {
        return false
      }
      at = end
      return true
    }

    private mutating func single() throws(AWSFault) -> Term {
      if take("(") {
        let inner = try term()
        if !take(")") { throw fault("no closing parenthesis") }
        return inner
      }
      let isQuoted = peek == UInt8(ascii: "\"")
      let first = try text()
      if take("=") {
        guard take("(") else { return .value(of: first, try text()) }
        // Grafana's variables with several values.
        var values = [Term.value(of: first, try text())]
        while takeWord("OR") { values.append(.value(of: first, try text())) }
        if !take(")") { throw fault("no closing parenthesis") }
        return .any(values)
      }
      return isQuoted ? .value(of: nil, first) : .word(first.lowercased())
    }
  }
}

extension MetricExpression {
  /// The searches in it.
  public var searches: [[MetricExpression]] {
    switch self {
    case .number, .text, .name: []
    case .list(let elements): elements.flatMap(\.searches)
    case .operation(_, let left, let right): left.searches + right.searches
    case .function(let function, let arguments): function == .search ? [arguments] : arguments.flatMap(\.searches)
    }
  }
}
