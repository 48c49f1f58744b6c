// Each text transformation on examples, and the scan for traits.
import APIModel
import Proxy
import Testing

@testable import WAF

@Suite struct TransformationTests {
  private static let examples: [(WAFTransformation, String, String)] = [
    (.compressWhiteSpace, "a \t\n b\u{C}", "a b "), (.removeWhitespace, " a\tb\n", "ab"),
    (.htmlEntityDecode, "&LT;a&#x3e;&#000065&colon;&unknown;&#;", "<a>A:&unknown;&#;"),
    (.lowercase, "AbÄ[", "abÄ["), (.uppercase, "aBä{", "ABä{"),
    (.cmdLine, #"C^a"t  /E\tc,;x ("#, "cat/etc x("), (.cmdLineUnix, " C\\a't\t /x ", "cat /x"),
    (.cmdLineWin, " D^\r\nI^r  C:\\\\a ", #"dir c:\a"#),
    (.urlDecode, "a+%41%2541%zz%u0041%4", "a A%41%zz%u0041%4"), (.urlDecodeUni, "%uFF1C%u0141%41%u00", "<AA%u00"),
    (.base64Decode, "YWI/Pn4=", "ab?>~"), (.base64Decode, "YWJj.ZA", "abc"), (.base64DecodeExt, "YW Jj.ZA", "abcd"),
    (.hexDecode, "414a", "AJ"), (.sqlHexDecode, "a(0x414243)0xz", "a(ABC)0xz"),
    (.replaceComments, "a/*b*//**/c*/d/*e", "a  c*/d "), (.removeCommentsChar, "a/*b*/c--d#e-", "abcde-"),
    (.escapeSeqDecode, #"\n\x41\101\?\q\"#, "\nAA?\\q\\"), (.cssDecode, #"ja\vascript\3a \00ff21"#, "javascript:A"),
    (.jsDecode, #"\u0041\uff41\x41\t\q"#, "AaA\tq"), (.jsDecodeExt, #"c:\temp\u0041\'"#, #"c:\tempA'"#),
    (.normalizePath, "/a//b/./../c/", "/a/c/"), (.normalizePath, "../a/../../b", "../../b"), (.normalizePath, "/a/../..", "/"),
    (.normalizePathWin, #"a\b\..\c"#, "a/c"), (.removeNulls, "a\0b", "ab"), (.replaceNulls, "a\0b", "a b"),
    (.utf8ToUnicode, "aä€😀", "a%u00e4%u20ac%u1f600"), (.trim, " a\n", "a"), (.trimLeft, " a ", "a "), (.trimRight, " a ", " a"),
    (.md5, "abc", "900150983cd24fb0d6963f7d28e17f72"), (.sha256, "abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"),
  ]

  @Test func everyTransformationGivesItsExamples() {
    let arena = TextArena(blockBytes: 16)
    for (transformation, input, expected) in Self.examples {
      let output = transformation.apply(to: arena.copy(input.utf8), in: arena)
      let hex = arena.text(bytesMax: 2 * output.count) { for byte in output.buffer { $0.put(hex: Int(byte), digits: 2) } }
      let text: String = [.md5, .sha256].contains(transformation) ? hex.text : output.text
      #expect(text == expected, "\(transformation)")
    }
    #expect(Set(Self.examples.map(\.0)) == Set(WAFTransformation.allCases))
  }

  @Test func traitsAreFoundInEitherCaseAndNotAcrossGaps() {
    func traits(_ text: StaticString) -> UInt64 { TraitScanner.shared.traits(of: ByteView(literal: text)) }
    #expect(traits("ja va, sele-c") == 0)
    #expect(traits("jaJAva<") == TextTrait.mask([.java, .angle]))
  }
}
