// The forms of YAML that people write: merge keys, tags, other encodings, and invisible mistakes.
import APIModel
import Gateway
import Runtime
import Testing

@testable import Config
@testable import Node

@Suite struct YAMLDialectTests {
  private func read(_ text: String, _ file: String = "a.yaml") throws -> JSONValue {
    try DefinitionFile.document(Array(text.utf8), file: file).root
  }

  private func fault(_ bytes: [UInt8], _ file: String = "a.yaml") -> String {
    do { return "accepted: \(try DefinitionFile.document(bytes, file: file).root.text())" } catch { return "\(error)" }
  }

  @Test func ownKeysWinOverMergedOnesAndEarlierOverLater() throws {
    let root = try read("a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc: {<<: [*a, *b], x: 3}\nd: {'<<': *a}")
    #expect(root["c"] == ["y": 1, "z": 2, "x": 3])
    #expect(root["d"] == ["<<": ["x": 1, "y": 1]])
  }

  @Test func mergesThatMultiplyAreRefused() {
    var text = "a0: &a0 {x: 1}\n"
    for level in 1...30 { text += "a\(level): &a\(level) {l: {<<: *a\(level - 1)}, r: {<<: *a\(level - 1)}}\n" }
    #expect(fault(Array(text.utf8)).contains("once its aliases are expanded"))
  }

  @Test func coreTagsDecideTheType() throws {
    let root = try read("[!!str 1, !!int '0x10', !!float .5, !!bool yes, !!null '', ! true, !!map {}, !!seq []]")
    #expect(root == ["1", 16, .number("0.5"), true, nil, "true", [:], []])
    #expect(
      fault(Array("a: !!int many".utf8)) == "a.yaml:1:4: the tag `!!int` does not fit this value; correct the value or remove the tag")
    #expect(fault(Array("a: !!python/object x".utf8)).contains("is not supported"))
  }

  @Test func shortTagsBecomeTheirLongFormAndKeepTheirPosition() throws {
    let text = "a: !Ref 5\nb: !GetAtt S.Outputs.Url\nc: !If\n  - C\n  - !Sub x\n  - !Condition D"
    let document = try DefinitionFile.document(Array(text.utf8), file: "a.yaml")
    #expect(document.root["a"] == ["Ref": "5"] && document.root["b"] == ["Fn::GetAtt": ["S", "Outputs.Url"]])
    #expect(document.root["c"] == ["Fn::If": ["C", ["Fn::Sub": "x"], ["Condition": "D"]]])
    #expect(document.positions([DocumentPointer(["c", "Fn::If", "1", "Fn::Sub"])]) == [DocumentPosition(line: 5, column: 5)])
    #expect(fault(Array("a: !GetAttr x".utf8)).hasSuffix("did you mean `!GetAtt`?"))
  }

  @Test func aTemplateReadsHexadecimalAndBareFractionsAsNumbers() throws {
    #expect(try read("Resources: [0x10, .5, '0x10', 012345678901, no]")["Resources"] == [16, .number("0.5"), "0x10", "012345678901", "no"])
  }

  @Test(arguments: [("0x1F", "31"), ("0o17", "15"), (".5", "0.5"), ("+5.", "5"), ("-007", "-7"), ("1e3", "1e3")])
  func numbersGetTheirJSONSpelling(_ text: String, _ number: String) { #expect(ScalarSpelling.number(text) == number) }

  @Test(arguments: ["", ".", "0x", "0x-1", "1e", "1.2.3", "5s", ".inf", "--1"])
  func otherTextIsNoNumber(_ text: String) { #expect(ScalarSpelling.number(text) == nil) }

  @Test func aWholeNumberMayHaveAPoint() {
    #expect(["3000.0", "3e3", "0xBB8", "3000.5", "1e400"].map(ScalarSpelling.integer) == [3000, 3000, 3000, nil, nil])
  }

  @Test func emptyDocumentsDoNotCount() throws {
    #expect(try read("---\n# licence\n---\na: 1\n---\n# end\n") == ["a": 1])
    #expect(fault(Array("a: 1\n---\n---\nb: 2".utf8)).contains("3:1: a second document"))
  }

  @Test(arguments: ["a.yaml", "a.json"], [true, false]) func utf16IsReadByItsByteOrderMark(_ file: String, _ isLittleEndian: Bool) throws {
    let bytes = "\u{FEFF}{\"a\": \"é😀\"}".utf16.flatMap { unit in
      isLittleEndian ? [UInt8(unit & 0xFF), UInt8(unit >> 8)] : [UInt8(unit >> 8), UInt8(unit & 0xFF)]
    }
    #expect(try DefinitionFile.document(bytes, file: file).root == ["a": "é😀"])
    #expect(fault(Array(bytes.dropFirst(2)), file).contains("UTF-16 without a byte order mark"))
    #expect(fault(Array(bytes.dropLast()), file).contains("not valid UTF-16"))
  }

  @Test(arguments: [
    ("a:\n\tb: 1", "2:1", "tab"), ("a:\n  b: 1\n\tc: 2", "3:1", "tab"), ("a:\n\u{A0}\u{A0}b: 1", "2:1", "no-break space"),
    ("a: 1\nb:\u{A0}2\nc: 3", "2:3", "no-break space"), ("{a: 1,\u{A0}b: 2}", "1:7", "no-break space"),
    ("```yaml\na: 1\n```", "1:1", "Markdown"), ("a:\n  %{ if x }\n  b: 1", "2:3", "templating tool"),
  ])
  func invisibleMistakesAreNamed(_ text: String, _ position: String, _ cause: String) {
    let message = fault(Array(text.utf8))
    #expect(message.hasPrefix("a.yaml:\(position): ") && message.contains(cause), "\(message)")
  }

  @Test(arguments: ["a.yaml", "a.json"]) func latin1IsNamed(_ file: String) {
    let message = fault(Array("{\n\"a\": \"caf".utf8) + [0xE9] + Array("\"}".utf8), file)
    #expect(message.hasPrefix("\(file):2:10: ") && message.contains("Latin-1"), "\(message)")
  }

  @Test func aNoBreakSpaceInTextStays() throws { #expect(try read("a: Note\u{A0}:\u{A0}x") == ["a": "Note\u{A0}:\u{A0}x"]) }

  @Test func unquotedPlaceholdersBecomeText() throws {
    #expect(try read("a: {{ name }}") == ["a": "{{name}}"])
    #expect(try read(#"{"a": ${t}, "b": "\"${u}"}"#, "a.json") == ["a": "${t}", "b": "\"${u}"])
  }

  @Test func aConfigurationTakesTheSameForms() throws {
    let text = """
      node: { name: no, workers: 0x2 }
      listeners:
        - &first { address: !!str 127.0.0.1:80, http2: No }
        - { <<: *first, address: 127.0.0.1:81 }
      ---
      """
    let configuration = try #require(Configuration.load(text: text, file: "t.yaml", checks: .gateway).configuration)
    #expect(configuration.node.name == "no" && configuration.node.workers == 2)
    #expect(configuration.listeners.map(\.http2) == [false, false])
  }
}
