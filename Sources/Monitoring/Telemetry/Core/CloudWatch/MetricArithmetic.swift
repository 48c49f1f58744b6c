// Owns the reckoning of metric math: a value is a number, a metric's values by time, or several metrics. Pure.
import Glibc
import Runtime

enum MetricOperand {
  case number(Double)
  case points(MetricPoints)
  /// With the label of each, where it has one.
  case several([(label: MetricLabel, points: MetricPoints)])
}

/// Reckons expressions over the metrics of a call.
struct MetricArithmetic {
  /// In the order of the call.
  var metrics: [(id: String, points: MetricPoints)] = []
  /// Seconds, by metric.
  var periods: [String: Double] = [:]
  /// All the times that the expression has in the call's range.
  var times: [UInt32] = []
  /// The expression's `Period`, in minutes.
  var period: UInt32?
  /// What expressions have come to.
  var reckoned: [String: MetricPoints] = [:]
  /// Expressions that have come to several metrics.
  var several: [String: [(label: MetricLabel, points: MetricPoints)]] = [:]
  /// What searches have found, by their texts.
  var found: [MetricSearch: [(label: MetricLabel, points: MetricPoints)]] = [:]

  private let budget = Budget()

  /// As many metrics as one call may have.
  private static let metricsMax = 500

  /// Bounds the points that all expressions of a call reckon with, answered or not: some 60 MB.
  private final class Budget {
    private static let pointsMax = 2_000_000
    private var points = 0

    func spend(_ count: Int) throws(AWSFault) {
      points += count
      if points <= Budget.pointsMax { return }
      throw AWSFault(
        "ValidationError", "The expressions reckon with more than \(Budget.pointsMax) datapoints; take longer periods or less time.")
    }
  }

  func points(_ id: String) -> MetricPoints? { reckoned[id] ?? metrics.first { $0.id == id }?.points }

  func value(_ expression: MetricExpression) throws(AWSFault) -> MetricOperand {
    let operand = try reckon(expression)
    // Whatever has no points yet may be filled.
    switch operand {
    case .number: break
    case .points(let points): try budget.spend(max(points.count, times.count))
    case .several(let all): try budget.spend(all.reduce(0) { $0 + max($1.points.count, times.count) })
    }
    return operand
  }

  private func reckon(_ expression: MetricExpression) throws(AWSFault) -> MetricOperand {
    switch expression {
    case .number(let value): return .number(value)
    case .text: throw AWSFault("ValidationError", "A string is not a value.")
    case .name(let name):
      if let all = several[name] { return .several(all) }
      guard let points = points(name) else {
        throw AWSFault("ValidationError", "The expression names \(Shown.text(name)), which is not a metric of the call.")
      }
      return .points(points)
    case .list(let elements):
      var all: [(label: MetricLabel, points: MetricPoints)] = []
      for element in elements {
        switch try value(element) {
        case .points(let points): all.append((MetricLabel(), points))
        case .several(let several): all += several
        case .number: throw AWSFault("ValidationError", "A list is one of metrics, not of numbers.")
        }
        if all.count > MetricArithmetic.metricsMax {
          throw AWSFault("ValidationError", "A list has at most \(MetricArithmetic.metricsMax) metrics.")
        }
      }
      return .several(all)
    case .operation(let sign, let left, let right):
      return try combine(try value(left), try value(right)) { MetricArithmetic.reckon(sign, $0, $1) }
    case .function(let function, let arguments): return try call(function, arguments)
    }
  }

  /// Division by zero gives nothing, as CloudWatch has it. What is true is 1, and everything but 0 is true.
  private static func reckon(_ sign: MetricExpression.Sign, _ left: Double, _ right: Double) -> Double? {
    let result =
      switch sign {
      case .plus: left + right
      case .minus: left - right
      case .times: left * right
      case .over: left / right
      case .power: pow(left, right)
      case .or: left != 0 || right != 0 ? 1.0 : 0
      case .and: left != 0 && right != 0 ? 1.0 : 0
      case .equal: left == right ? 1.0 : 0
      case .unequal: left != right ? 1.0 : 0
      case .atMost: left <= right ? 1.0 : 0
      case .atLeast: left >= right ? 1.0 : 0
      case .less: left < right ? 1.0 : 0
      case .greater: left > right ? 1.0 : 0
      }
    return result.isFinite ? result : nil
  }

  /// Where only one of two metrics has a value, the other's is 0 ("Basic arithmetic functions", "Comparison and logical operators").
  private func combine(
    _ left: MetricOperand, _ right: MetricOperand, _ work: (Double, Double) -> Double?
  ) throws(AWSFault) -> MetricOperand {
    switch (left, right) {
    case (.number(let one), .number(let other)): return .number(work(one, other) ?? .nan)
    case (.points(let points), .number(let other)): return .points(points.compactMapValues { work($0, other) })
    case (.number(let one), .points(let points)): return .points(points.compactMapValues { work(one, $0) })
    case (.points(let one), .points(let other)):
      var result: MetricPoints = [:]
      for time in Set(one.keys).union(other.keys) { result[time] = work(one[time] ?? 0, other[time] ?? 0) }
      return .points(result)
    case (.several(let all), let other):
      return try each(of: all) { part, points throws(AWSFault) in try combine(.points(points), try part(other), work) }
    case (let one, .several(let all)): return try each(of: all) { _, points throws(AWSFault) in try combine(one, .points(points), work) }
    }
  }

  /// Goes through several metrics; others that there are several of as well go along, one with one.
  private func each(
    of all: [(label: MetricLabel, points: MetricPoints)],
    _ work: (_ part: (MetricOperand) throws(AWSFault) -> MetricOperand, MetricPoints) throws(AWSFault) -> MetricOperand
  ) throws(AWSFault) -> MetricOperand {
    var result: [(label: MetricLabel, points: MetricPoints)] = []
    for (i, one) in all.enumerated() {
      func part(_ operand: MetricOperand) throws(AWSFault) -> MetricOperand {
        guard case .several(let others) = operand else { return operand }
        guard others.count == all.count else {
          throw AWSFault("ValidationError", "\(all.count) metrics and \(others.count) metrics have no pairs.")
        }
        return .points(others[i].points)
      }
      result.append((one.label, MetricArithmetic.points(try work(part, one.points))))
      try budget.spend(result[i].points.count)
    }
    return .several(result)
  }

  static func points(_ operand: MetricOperand) -> MetricPoints { if case .points(let points) = operand { points } else { [:] } }

  private func call(_ function: MetricExpression.Function, _ arguments: [MetricExpression]) throws(AWSFault) -> MetricOperand {
    func wrong() -> AWSFault { AWSFault("ValidationError", "\(function.rawValue) does not take these arguments.") }
    switch function {
    case .metrics:
      guard arguments.count < 2 else { throw wrong() }
      guard let filter = arguments.first else { return .several(metrics.map { (MetricLabel($0.id), $0.points) }) }
      guard case .text(let text) = filter else { throw wrong() }
      return .several(metrics.filter { $0.id.contains(text) }.map { (MetricLabel($0.id), $0.points) })
    case .period:
      guard arguments.count == 1, case .name(let name) = arguments[0], let period = periods[name] else { throw wrong() }
      return .number(period)
    case .search:
      guard let found = found[try MetricSearch(arguments, period: period)] else { throw wrong() }
      return .several(found)
    case .choice:
      guard arguments.count == 3 || arguments.count == 2 else { throw wrong() }
      return try choose(try value(arguments[0]), try value(arguments[1]), arguments.count == 3 ? try value(arguments[2]) : .points([:]))
    case .fill:
      guard arguments.count == 2 else { throw wrong() }
      return try fill(try value(arguments[0]), by: arguments[1])
    case .sort:
      guard (3...4).contains(arguments.count), case .several(let all) = try value(arguments[0]), case .name(let name) = arguments[1],
        let measure = MetricExpression.Function(rawValue: name), [.average, .minimum, .maximum, .sum].contains(measure),
        case .name(let order) = arguments[2], order == "ASC" || order == "DESC",
        let limit = arguments.count == 4 ? try place(arguments[3]) : all.count
      else { throw wrong() }
      var ranks: [Double] = []
      for one in all {
        // One without values comes last.
        if case .number(let value) = try call(measure, .points(one.points), wrong) {
          ranks.append(order == "ASC" ? value : -value)
        } else {
          ranks.append(.infinity)
        }
      }
      return .several(all.indices.sorted { ranks[$0] < ranks[$1] }.prefix(limit).map { all[$0] })
    case .slice:
      guard (2...3).contains(arguments.count), case .several(let all) = try value(arguments[0]), let start = try place(arguments[1]),
        let end = arguments.count == 3 ? try place(arguments[2]) : all.count
      else { throw wrong() }
      return .several(Array(all.prefix(end).dropFirst(start)))
    default:
      guard arguments.count == 1 else { throw wrong() }
      return try call(function, try value(arguments[0]), wrong)
    }
  }

  /// A place among several metrics; nil for what is none.
  private func place(_ expression: MetricExpression) throws(AWSFault) -> Int? {
    guard case .number(let value) = try value(expression), value >= 0 else { return nil }
    return Int(exactly: value)
  }

  /// The functions of one value.
  private func call(
    _ function: MetricExpression.Function, _ operand: MetricOperand, _ wrong: () -> AWSFault
  ) throws(AWSFault) -> MetricOperand {
    switch function {
    case .absolute: return each(operand) { $0.mapValues(abs) }
    case .ceiling: return each(operand) { $0.mapValues { $0.rounded(.up) } }
    case .floor: return each(operand) { $0.mapValues { $0.rounded(.down) } }
    case .logarithm: return each(operand) { $0.compactMapValues { $0 > 0 ? log($0) : nil } }
    case .decimalLogarithm: return each(operand) { $0.compactMapValues { $0 > 0 ? log10($0) : nil } }
    case .rate: return steps(operand) { ($1.value - $0.value) / (Double($1.time - $0.time) * 60) }
    case .difference: return steps(operand) { $1.value - $0.value }
    case .timeDifference: return steps(operand) { Double($1.time - $0.time) * 60 }
    case .runningSum:
      return each(operand) { points in
        var sum = 0.0
        return MetricPoints(
          uniqueKeysWithValues: points.sorted { $0.key < $1.key }.map { time, value in
            sum += value
            return (time, sum)
          })
      }
    case .series:
      guard case .number(let value) = operand else { throw wrong() }
      return .points(always(value))
    case .sum: return fold(operand) { $0.reduce(0, +) }
    case .average:
      // Of several metrics, one without a value counts as 0.
      if case .several(let all) = operand { return fold(operand) { $0.reduce(0, +) / Double(all.count) } }
      return fold(operand) { $0.reduce(0, +) / Double($0.count) }
    case .minimum: return fold(operand) { $0.min()! }
    case .maximum: return fold(operand) { $0.max()! }
    case .deviation:
      return fold(operand) { values in
        let mean = values.reduce(0, +) / Double(values.count)
        return (values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(values.count)).squareRoot()
      }
    case .metricCount, .first, .last, .removeEmpty:
      guard case .several(let all) = operand else { throw wrong() }
      if function == .metricCount { return .number(Double(all.count)) }
      if function == .removeEmpty { return .several(all.filter { !$0.points.isEmpty }) }
      return .points((function == .first ? all.first : all.last)?.points ?? [:])
    case .fill, .period, .metrics, .search, .choice, .sort, .slice: throw wrong()
    }
  }

  /// A number at all times.
  private func always(_ value: Double) -> MetricPoints {
    MetricPoints(value.isFinite ? times.map { ($0, value) } : []) { first, _ in first }
  }

  private func each(_ operand: MetricOperand, _ work: (MetricPoints) -> MetricPoints) -> MetricOperand {
    switch operand {
    case .number(let value): .number(work([0: value])[0] ?? .nan)
    case .points(let points): .points(work(points))
    case .several(let all): .several(all.map { ($0.label, work($0.points)) })
    }
  }

  /// From each value to the next one.
  private func steps(
    _ operand: MetricOperand, _ work: ((time: UInt32, value: Double), (time: UInt32, value: Double)) -> Double
  ) -> MetricOperand {
    each(operand) { points in
      let sorted = points.sorted { $0.key < $1.key }.map { (time: $0.key, value: $0.value) }
      return MetricPoints(uniqueKeysWithValues: zip(sorted, sorted.dropFirst()).map { ($1.time, work($0, $1)) })
    }
  }

  private func choose(_ condition: MetricOperand, _ yes: MetricOperand, _ no: MetricOperand) throws(AWSFault) -> MetricOperand {
    func value(_ operand: MetricOperand, _ time: UInt32) -> Double? {
      switch operand {
      case .number(let value): value
      case .points(let points): points[time]
      case .several: nil
      }
    }
    switch condition {
    case .number(let value): return value != 0 && !value.isNaN ? yes : no
    case .points(let points):
      var result: MetricPoints = [:]
      // "Using IF expressions": what is missing is 0 where the condition holds, and stays missing where it does not.
      for (time, isTrue) in points { result[time] = isTrue != 0 ? value(yes, time) ?? 0 : value(no, time) }
      return .points(result)
    case .several(let all):
      return try each(of: all) { part, points throws(AWSFault) in try choose(.points(points), try part(yes), try part(no)) }
    }
  }

  private func fill(_ operand: MetricOperand, by filler: MetricExpression) throws(AWSFault) -> MetricOperand {
    if case .name(let way) = filler, way == "REPEAT" || way == "LINEAR" {
      return each(operand) { points in
        let known = points.keys.sorted()
        var result = points
        var next = 0
        for time in times.sorted() where points[time] == nil {
          while next < known.count && known[next] < time { next += 1 }
          guard next > 0 else { continue }
          let (before, value) = (known[next - 1], points[known[next - 1]]!)
          result[time] = value
          guard way == "LINEAR", next < known.count else { continue }
          result[time] = value + (points[known[next]]! - value) * Double(time - before) / Double(known[next] - before)
        }
        return result
      }
    }
    let other = try value(filler)
    return each(operand) { points in
      var result = points
      for time in times where points[time] == nil {
        switch other {
        case .number(let value): result[time] = value
        case .points(let others): result[time] = others[time]
        case .several: break
        }
      }
      return result
    }
  }

  /// Several metrics become one, time by time; the values of one become a number.
  private func fold(_ operand: MetricOperand, _ work: ([Double]) -> Double) -> MetricOperand {
    switch operand {
    case .number(let value): return .number(value)
    case .points(let points): return points.isEmpty ? .points([:]) : .number(work(Array(points.values)))
    case .several(let all):
      var result: MetricPoints = [:]
      for time in Set(all.flatMap(\.points.keys)) { result[time] = work(all.compactMap { $0.points[time] }) }
      return .points(result)
    }
  }
}
