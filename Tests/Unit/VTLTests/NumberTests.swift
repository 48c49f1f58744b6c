// Decimals are read and written by short ways of their own where they are short; both have to say what the long ones say.
import Runtime
import Testing

@testable import VTL

struct NumberTests {
  @Test func decimalsAreReadAndWrittenAsDoublesAre() throws {
    var random = SeededRandom(seed: 11)
    var texts = ["0.001", "0.0009", "9999999.999999", "10000000.5", "1.10", "-0.0", "-2.50", "123456789.123456", "0.300000000000004"]
    for _ in 0..<20_000 {
      let digits = String(random.below(10_000_000))
      let places = Int(1 + random.below(8))
      let behind = String(random.below(100_000_000)).prefix(places)
      texts.append("\(random.below(2) == 0 ? "-" : "")\(digits).\(behind)")
    }
    for text in texts {
      let wanted = try #require(Double(text))
      guard case .double(let read) = Number.decimal(Array(text.utf8)[...]) else {
        Issue.record("\(text) is no Double")
        continue
      }
      #expect(read.bitPattern == wanted.bitPattern, "\(text)")
      // Swift and Java write the same from 10⁻³ up to 10⁷.
      guard wanted == 0 || wanted.magnitude >= 1e-3 && wanted.magnitude < 1e7 else { continue }
      var output: [UInt8] = []
      Number.append(read, to: &output)
      #expect(String(decoding: output, as: UTF8.self) == wanted.description, "\(text)")
    }
  }

  @Test func whatIsCopiedAsItIsWrittenIsWhatJavaPrints() throws {
    var copied = 0
    for whole in ["0", "1", "-1", "01", "12", "9999999", "10000000"] {
      for fraction in ["0", "5", "50", "05", "0001", "99999999", "999999999", "00000000000001", "5e3", "5E-1"] {
        let text = Array("\(whole).\(fraction)".utf8)
        guard text.withUnsafeBufferPointer(Number.printsAsWritten) else { continue }
        var printer = ValuePrinter(bytesMax: 100)
        try printer.append(Number.decimal(text[...]))
        let printed = printer.output
        #expect(printed == text)
        copied += 1
      }
    }
    #expect(copied > 10)
  }
}
