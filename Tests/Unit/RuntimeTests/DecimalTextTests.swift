import Runtime
import Testing

@Suite struct DecimalTextTests {
  @Test func numbersAreWrittenAsSwiftWritesThem() {
    var values: [UInt64] = [0, .max, .max - 1]
    var power: UInt64 = 1
    for _ in 0..<20 {
      values += [power - 1, power, power + 1]
      power = power.multipliedReportingOverflow(by: 10).partialValue
    }
    var random = SeededRandom(seed: 3)
    for shift in 0..<64 as Range<UInt64> { for _ in 0..<50 { values.append(random.next() >> shift) } }
    for value in values {
      let text = [UInt8](unsafeUninitializedCapacity: DecimalText.bytesMax) { $1 = DecimalText.write(value, to: $0.baseAddress!) }
      #expect(String(decoding: text, as: UTF8.self) == String(value))
    }
  }
}
