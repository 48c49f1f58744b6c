// A document's view is judged as the value that is built of it: over texts that are JSON and texts that nearly are, made from one seed.
import Runtime
import Testing
import VTL

@testable import Gateway
@testable import JSONSchema

@Suite struct SchemaViewTests {
  private static let schemas: [JSONValue] = [
    [
      "type": "object", "required": ["a"],
      "properties": ["a": ["type": "integer", "minimum": 2], "b": ["type": "array", "items": ["type": "string"]]],
      "additionalProperties": ["type": ["number", "string", "object", "null"]],
    ],
    ["anyOf": [["type": "array", "uniqueItems": true, "minItems": 1], ["enum": ["a", 1, true, ["a": 1]]], ["required": ["b", "c"]]]],
    ["type": ["object", "array"], "minProperties": 1, "patternProperties": ["^a": ["maxLength": 2]], "dependencies": ["a": ["b"]]],
    ["items": [["type": "number"], ["type": "string"]], "additionalItems": false, "not": ["type": "null"]],
    ["items": ["minimum": 1, "maximum": 1, "maxLength": 1], "additionalProperties": ["maximum": 2, "exclusiveMaximum": true]],
  ]

  private static func value(_ random: inout SeededRandom, depth: Int) -> String {
    let names = ["a", "b", "c", "a\\u0062", "é", "long name of a member"]
    func pick(_ texts: [String], _ random: inout SeededRandom) -> String { texts[Int(random.next() % UInt64(texts.count))] }
    switch depth > 3 ? random.next() % 5 : random.next() % 8 {
    case 0: return pick(["0", "1", "2", "-3.50", "1e2", "12345678901234567890"], &random)
    case 1: return pick([#""""#, #""a""#, #""é""#, #""\ud83d\ude00""#, #""tab\t""#, #""a long text without any escapes in it""#], &random)
    case 2: return "true"
    case 3: return "null"
    case 4: return "[]"
    case 5, 6:
      let count = Int(random.next() % 4)
      return "{" + (0..<count).map { _ in "\"\(pick(names, &random))\" : \(value(&random, depth: depth + 1))" }.joined(separator: ",") + "}"
    default:
      let count = Int(random.next() % 4)
      return "[ " + (0..<count).map { _ in value(&random, depth: depth + 1) }.joined(separator: " , ") + "]"
    }
  }

  @Test func viewsAreJudgedAsTheValuesThatAreBuiltOfThem() throws {
    let compiled = try Self.schemas.map { try CompiledSchema($0, options: .restModels) }
    var random = SeededRandom(seed: 41)
    var verdicts = [0, 0]
    for _ in 0..<4000 {
      let text = Self.value(&random, depth: 0)
      let value = try JSONValue.parse(text, surrogates: .replace)
      let document = try JSONDocument(strict: Array(text.utf8))
      #expect(document.withView { $0.built } == value, "\(text)")
      for schema in compiled {
        let isValid = schema.isValid(value)
        #expect(schema.isValid(document) == isValid, "\(text)")
        verdicts[isValid ? 1 : 0] += 1
      }
    }
    #expect(verdicts[0] > 1000 && verdicts[1] > 1000)
  }

  /// One byte is changed, taken out or added: both readers take the text, or neither.
  @Test func whatIsNoJSONToOneReaderIsNoneToTheOther() throws {
    var random = SeededRandom(seed: 42)
    var refused = 0
    for _ in 0..<20_000 {
      var bytes = Array(Self.value(&random, depth: 0).utf8)
      let place = Int(random.next() % UInt64(bytes.count))
      let byte = Array("{}[],:\"\\ 019.-+eEtfnu/'\u{7f}\t\n".utf8)[Int(random.next() % 26)]
      switch random.next() % 4 {
      case 0: bytes[place] = byte
      case 1: bytes.remove(at: place)
      case 2: bytes.insert(byte, at: place)
      default: bytes[place] = UInt8(truncatingIfNeeded: random.next())
      }
      let isValue = (try? JSONValue.parse(bytes, surrogates: .replace)) != nil
      let isDocument = (try? JSONDocument(strict: bytes)) != nil
      #expect(isValue == isDocument, "\(String(decoding: bytes, as: UTF8.self))")
      if !isValue { refused += 1 }
    }
    #expect(refused > 5000)
  }
}
