// The limit on the expansion of references applies to new documents only.
import Gateway
import Runtime
import Testing

@testable import Config
@testable import Node

@Suite struct StoredExpansionTests {
  @Test func aStoredRevisionLoadsAlthoughANewDocumentOfItsSizeIsRefused() throws {
    let template: String = String(repeating: "a", count: 290_000)
    let shared: String = #"{"get": {"x-amazon-apigateway-integration": {"type": "mock", "requestTemplates": {"a/b": "\#(template)"}}}}"#
    let paths: String = (0..<150).map { ##""/p\##($0)": {"$ref": "#/x-shared"}"## }.joined(separator: ",")
    let bytes: [UInt8] = Array(#"{"openapi": "3.0.1", "x-shared": \#(shared), "paths": {\#(paths)}}"#.utf8)
    let stored: DefinitionSource = try DefinitionFile.read(bytes, file: "stored", nil, .ignore)
    #expect(stored.imported.definition?.operationNames.count == 150)
    #expect(DefinitionFile.imported(stored.document, nil, .ignore).errors.count == 1)
  }
}
