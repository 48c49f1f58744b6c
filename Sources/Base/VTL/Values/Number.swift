// Owns: numbers: how their text is read, how Java writes them, and the arithmetic of templates.

enum Number {
  /// An integer of a JSON text: with leading zeros as well, as json-smart has it; beyond 64 bits by its text.
  static func integer(_ text: ArraySlice<UInt8>) -> Value {
    var magnitude: UInt64 = 0
    let isNegative = text.first == UInt8(ascii: "-")
    let digits = isNegative ? text.dropFirst() : text
    if digits.isEmpty || !digits.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 }) { return .text(text) }
    for digit in digits {
      let (product, overflow) = magnitude.multipliedReportingOverflow(by: 10)
      let (sum, carry) = product.addingReportingOverflow(UInt64(digit - UInt8(ascii: "0")))
      if overflow || carry { return .number(text) }
      magnitude = sum
    }
    if isNegative { return magnitude <= 1 << 63 ? .integer(Int64(truncatingIfNeeded: 0 &- magnitude)) : .number(text) }
    return magnitude < 1 << 63 ? .integer(Int64(magnitude)) : .number(text)
  }

  /// A number with a fraction or an exponent: a Double up to eighteen characters, above that as it was written (json-smart's
  /// high-precision mode, which makes a BigDecimal of it).
  static func decimal(_ text: ArraySlice<UInt8>) -> Value {
    if let number = short(text) { return .double(number) }
    guard text.count <= 18, let number = Double(String(decoding: text, as: UTF8.self)), number.isFinite else { return .number(text) }
    return .double(number)
  }

  /// Whether a number with a fraction is written as Java prints it: from 1 to below 10^7, without a last zero, and of at most 15 digits,
  /// which a Double gives back as they were.
  static func printsAsWritten(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
    guard text.count <= 16, let point = text.firstIndex(of: UInt8(ascii: ".")), point <= 7 else { return false }
    return text[0] > UInt8(ascii: "0") && text[text.count - 1] > UInt8(ascii: "0") && text.allSatisfy { $0 <= UInt8(ascii: "9") }
  }

  /// Powers of ten that a Double holds exactly, as far as short numbers need them.
  private static func power(_ exponent: Int) -> Double {
    switch exponent {
    case 0: 1
    case 1: 10
    case 2: 100
    case 3: 1_000
    case 4: 10_000
    case 5: 100_000
    default: 1_000_000
    }
  }

  /// A number of at most fifteen digits, six of them behind the point, without an exponent: its digits and the power of ten are exact, so
  /// that one division rounds it as it has to be (W. D. Clinger, "How to read floating point numbers accurately", 1990).
  private static func short(_ text: ArraySlice<UInt8>) -> Double? {
    guard text.count <= 17 else { return nil }
    var (digits, count, behind): (Int64, Int, Int) = (0, 0, -1)
    let isNegative = text.first == UInt8(ascii: "-")
    for byte in isNegative ? text.dropFirst() : text {
      if byte &- UInt8(ascii: "0") < 10 {
        digits = digits * 10 + Int64(byte - UInt8(ascii: "0"))
        count += 1
        if behind >= 0 { behind += 1 }
      } else if byte == UInt8(ascii: "."), behind < 0 {
        behind = 0
      } else {
        return nil
      }
    }
    guard count > 0, count <= 15, behind <= 6 else { return nil }
    let value = Double(digits) / power(max(behind, 0))
    return isNegative ? -value : value
  }

  static func double(_ value: Value) -> Double? {
    switch value {
    case .integer(let number): Double(number)
    case .double(let number): number
    case .number(let text): Double(String(decoding: text, as: UTF8.self))
    default: nil
    }
  }

  /// `Double.toString`: plain from 10⁻³ up to 10⁷, scientific outside, at least one digit behind the point.
  static func append(_ value: Double, to output: inout [UInt8]) {
    if !value.isFinite { return output.append(contentsOf: (value.isNaN ? "NaN" : value < 0 ? "-Infinity" : "Infinity").utf8) }
    if value == 0 { return output.append(contentsOf: (value.sign == .minus ? "-0.0" : "0.0").utf8) }
    if value < 0 { output.append(UInt8(ascii: "-")) }
    if appendShort(value.magnitude, to: &output) { return }
    let (digits, exponent) = shortest(value.magnitude)
    if exponent >= -3, exponent < 7 {
      appendPlain(digits, exponent, to: &output)
    } else {
      output.append(digits[0])
      output.append(UInt8(ascii: "."))
      output.append(contentsOf: digits.count > 1 ? digits[1...] : [UInt8(ascii: "0")])
      output.append(UInt8(ascii: "E"))
      output.append(contentsOf: String(exponent).utf8)
    }
  }

  /// Appends a number from 10⁻³ up to 10⁷ that has at most six digits behind the point: the fewest that read back as the number, since
  /// they and the power of ten are exact.
  /// - Returns: false, with nothing appended, for all others.
  private static func appendShort(_ value: Double, to output: inout [UInt8]) -> Bool {
    guard value >= 1e-3, value < 1e7 else { return false }
    for places in 1...6 {
      let scaled = (value * power(places)).rounded()
      guard scaled / power(places) == value else { continue }
      var rest = UInt64(scaled)
      let start = output.count
      for place in 0... {
        if place == places { output.append(UInt8(ascii: ".")) }
        if place > places && rest == 0 { break }
        output.append(UInt8(ascii: "0") + UInt8(rest % 10))
        rest /= 10
      }
      output[start...].reverse()
      return true
    }
    return false
  }

  private static func appendPlain(_ digits: [UInt8], _ exponent: Int, to output: inout [UInt8]) {
    let zero = UInt8(ascii: "0")
    if exponent < 0 {
      output.append(zero)
      output.append(UInt8(ascii: "."))
      output.append(contentsOf: repeatElement(zero, count: -exponent - 1))
      return output.append(contentsOf: digits)
    }
    for place in 0...max(exponent, digits.count - 1) {
      if place == exponent + 1 { output.append(UInt8(ascii: ".")) }
      output.append(place < digits.count ? digits[place] : zero)
    }
    if digits.count <= exponent + 1 { output.append(contentsOf: ".0".utf8) }
  }

  /// The fewest digits that read back as the number, and the power of ten of the first.
  private static func shortest(_ value: Double) -> ([UInt8], Int) {
    var digits: [UInt8] = []
    var exponent = 0
    var pointAt: Int?
    let text = Array(value.description.utf8)
    var cursor = 0
    while cursor < text.count {
      let byte = text[cursor]
      cursor += 1
      if byte == UInt8(ascii: ".") {
        pointAt = digits.count
      } else if byte | 0x20 == UInt8(ascii: "e") {
        exponent = Int(String(decoding: text[cursor...], as: UTF8.self)) ?? 0
        break
      } else {
        digits.append(byte)
      }
    }
    let zeros = digits.prefix { $0 == UInt8(ascii: "0") }.count
    exponent += (pointAt ?? digits.count) - 1 - zeros
    digits.removeFirst(zeros)
    while digits.count > 1, digits.last == UInt8(ascii: "0") { digits.removeLast() }
    return (digits.isEmpty ? [UInt8(ascii: "0")] : digits, exponent)
  }

  /// The five operators on numbers (Velocity 1.7, `MathUtils`): whole as long as both are, Double otherwise and where 64 bits end.
  /// - Returns: nil for a division by zero.
  static func arithmetic(_ sign: Operator, _ left: Value, _ right: Value) -> Value? {
    if case .integer(let a) = left, case .integer(let b) = right, let result = whole(sign, a, b) { return result }
    guard let a = double(left), let b = double(right) else { return nil }
    switch sign {
    case .add: return .double(a + b)
    case .subtract: return .double(a - b)
    case .multiply: return .double(a * b)
    case .divide: return b == 0 ? nil : .double(a / b)
    case .remainder: return b == 0 ? nil : .double(a.truncatingRemainder(dividingBy: b))
    case .equal, .unequal, .less, .lessOrEqual, .greater, .greaterOrEqual: return nil
    }
  }

  private static func whole(_ sign: Operator, _ a: Int64, _ b: Int64) -> Value? {
    let (result, overflow): (Int64, Bool)
    switch sign {
    case .add: (result, overflow) = a.addingReportingOverflow(b)
    case .subtract: (result, overflow) = a.subtractingReportingOverflow(b)
    case .multiply: (result, overflow) = a.multipliedReportingOverflow(by: b)
    case .divide: (result, overflow) = a.dividedReportingOverflow(by: b)
    case .remainder: (result, overflow) = a.remainderReportingOverflow(dividingBy: b)
    case .equal, .unequal, .less, .lessOrEqual, .greater, .greaterOrEqual: return nil
    }
    return overflow ? nil : .integer(result)
  }

  /// -1, 0 or 1; nil where one is no number.
  static func compare(_ left: Value, _ right: Value) -> Int? {
    if case .integer(let a) = left, case .integer(let b) = right { return a < b ? -1 : a > b ? 1 : 0 }
    guard let a = double(left), let b = double(right) else { return nil }
    return a < b ? -1 : a > b ? 1 : 0
  }
}
