// Owns metric math: what dashboards and alarms reckon out of several metrics (CloudWatch user guide, "Using math expressions with
// CloudWatch metrics"). There are the operators and functions listed below. Pure.
import Runtime

/// A value at each time that has one; times are minutes.
typealias MetricPoints = [UInt32: Double]

public indirect enum MetricExpression: Equatable, Sendable {
  public enum Function: String, CaseIterable, Sendable {
    case sum = "SUM"
    case average = "AVG"
    case minimum = "MIN"
    case maximum = "MAX"
    case deviation = "STDDEV"
    case absolute = "ABS"
    case ceiling = "CEIL"
    case floor = "FLOOR"
    case logarithm = "LOG"
    case decimalLogarithm = "LOG10"
    /// `FILL(m1, 0)`: a value for periods that have none; `REPEAT` and `LINEAR` make it of their neighbours.
    case fill = "FILL"
    /// `IF(m1 > 5, m1, 0)`
    case choice = "IF"
    /// What changes from one value to the next: by the second, as it is, and how many seconds lie between.
    case rate = "RATE"
    case difference = "DIFF"
    case timeDifference = "DIFF_TIME"
    case runningSum = "RUNNING_SUM"
    /// A number, or what one is reckoned to, at all times.
    case series = "TIME_SERIES"
    /// The seconds of a metric's period.
    case period = "PERIOD"
    /// All metrics of the call, or those whose id has a text in it.
    case metrics = "METRICS"
    case metricCount = "METRIC_COUNT"
    case first = "FIRST"
    case last = "LAST"
    case removeEmpty = "REMOVE_EMPTY"
    /// `SORT(METRICS(), AVG, DESC, 10)`
    case sort = "SORT"
    /// `SLICE(METRICS(), 0, 10)`
    case slice = "SLICE"
    /// `SEARCH('{AWS/ApiGateway,ApiId} MetricName="Count"', 'Sum', 300)`
    case search = "SEARCH"
  }

  /// From the loosest to the closest.
  public enum Sign: String, CaseIterable, Sendable {
    case or = "||"
    case and = "&&"
    case equal = "=="
    case unequal = "!="
    case atMost = "<="
    case atLeast = ">="
    case less = "<"
    case greater = ">"
    case plus = "+"
    case minus = "-"
    case times = "*"
    case over = "/"
    case power = "^"

    /// Operators of one level bind from the left, but for the last.
    static let levels: [[Sign]] = [
      [.or], [.and], [.equal, .unequal, .atMost, .atLeast, .less, .greater], [.plus, .minus], [.times, .over],
    ]
  }

  case number(Double)
  case text(String)
  case name(String)
  case list([MetricExpression])
  case operation(Sign, MetricExpression, MetricExpression)
  case function(Function, [MetricExpression])

  /// - Throws: what is wrong, as a sentence.
  public init(_ text: String) throws(AWSFault) {
    // GetMetricData, "MetricDataQuery": at most 2,048 characters.
    guard text.utf8.count <= 2048 else { throw AWSFault("ValidationError", "An expression has at most 2,048 characters.") }
    var parser = MetricExpressionParser(Array(text.utf8))
    self = try parser.whole()
  }

  /// The ids that it names.
  public var names: [String] {
    switch self {
    case .number, .text: []
    case .name(let name): [name]
    case .list(let elements), .function(_, let elements): elements.flatMap(\.names)
    case .operation(_, let left, let right): left.names + right.names
    }
  }
}

private struct MetricExpressionParser {
  private static let depthMax = 64
  /// A chain of operators is as deep as it is long.
  private static let operatorsMax = 100

  private let bytes: [UInt8]
  private var at = 0
  private var depth = 0
  private var operators = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  mutating func whole() throws(AWSFault) -> MetricExpression {
    let result = try operation(0)
    if peek != nil { throw fault("something that does not belong there") }
    return result
  }

  /// The next byte behind white space.
  private var peek: UInt8? {
    mutating get {
      while at < bytes.count, bytes[at] == 0x20 || bytes[at] == 0x09 || bytes[at] == 0x0A { at += 1 }
      return at < bytes.count ? bytes[at] : nil
    }
  }

  private func fault(_ what: String) -> AWSFault {
    AWSFault(
      "ValidationError",
      "Error in expression '\(Shown.text(String(decoding: bytes, as: UTF8.self)))': at character \(at + 1) there is \(what).")
  }

  private mutating func take(_ byte: Character) -> Bool {
    guard peek == byte.asciiValue else { return false }
    at += 1
    return true
  }

  /// An operator of a level: its sign, or its word where it has one.
  private mutating func sign(of level: [MetricExpression.Sign]) -> MetricExpression.Sign? {
    guard peek != nil else { return nil }
    for sign in level {
      if bytes[at...].starts(with: sign.rawValue.utf8) {
        at += sign.rawValue.utf8.count
        return sign
      }
      let word = sign == .or ? "OR" : sign == .and ? "AND" : ""
      if !word.isEmpty, bytes[at...].starts(with: word.utf8), at + word.utf8.count < bytes.count, !isPart(bytes[at + word.utf8.count]) {
        at += word.utf8.count
        return sign
      }
    }
    return nil
  }

  private mutating func operation(_ level: Int) throws(AWSFault) -> MetricExpression {
    if level == MetricExpression.Sign.levels.count { return try power() }
    var left = try operation(level + 1)
    while let sign = sign(of: MetricExpression.Sign.levels[level]) {
      operators += 1
      if operators > MetricExpressionParser.operatorsMax { throw fault("an operator too many") }
      left = .operation(sign, left, try operation(level + 1))
    }
    return left
  }

  private mutating func power() throws(AWSFault) -> MetricExpression {
    depth += 1
    defer { depth -= 1 }
    if depth > MetricExpressionParser.depthMax { throw fault("too much in one another") }
    if take("-") { return .operation(.minus, .number(0), try power()) }
    let base = try operand()
    return take("^") ? .operation(.power, base, try power()) : base
  }

  private mutating func operand() throws(AWSFault) -> MetricExpression {
    guard let first = peek else { throw fault("its end, where a value is expected") }
    switch first {
    case UInt8(ascii: "("):
      at += 1
      let inner = try operation(0)
      if !take(")") { throw fault("no closing parenthesis") }
      return inner
    case UInt8(ascii: "["):
      at += 1
      return .list(try elements(until: "]"))
    case UInt8(ascii: "\""), UInt8(ascii: "'"):
      let start = at + 1
      guard let end = bytes[start...].firstIndex(of: first) else { throw fault("a text without an end") }
      at = end + 1
      return .text(String(decoding: bytes[start..<end], as: UTF8.self))
    case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."):
      let text = String(decoding: run { $0 == 0x2E || (0x30...0x39).contains($0) }, as: UTF8.self)
      guard let value = Double(text) else { throw fault("no number") }
      return .number(value)
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"):
      let name = String(decoding: run(isPart), as: UTF8.self)
      if !take("(") { return .name(name) }
      guard let function = MetricExpression.Function(rawValue: name) else {
        throw fault("a function that is not known here, \(name)")
      }
      return .function(function, try elements(until: ")"))
    case _: throw fault("something that is not a value")
    }
  }

  /// Whether a byte may stand in a name.
  private func isPart(_ byte: UInt8) -> Bool {
    byte == 0x5F || (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte) || (0x61...0x7A).contains(byte)
  }

  private mutating func run(_ isPart: (UInt8) -> Bool) -> ArraySlice<UInt8> {
    let start = at
    while at < bytes.count, isPart(bytes[at]) { at += 1 }
    return bytes[start..<at]
  }

  private mutating func elements(until end: Character) throws(AWSFault) -> [MetricExpression] {
    var elements: [MetricExpression] = []
    if take(end) { return elements }
    while true {
      elements.append(try operation(0))
      if take(end) { return elements }
      if !take(",") { throw fault("neither a comma nor an end") }
    }
  }
}
