// Tests that templates which expand without bound are refused with one error.
import CloudFormation
import Testing

struct LimitTests {
  func expectRefusal(_ stack: StackDefinition, _ reason: String) {
    #expect(stack.findings.count == 1 && stack.findings.errors.first?.contains(reason) == true, "\(stack.findings)")
    #expect(stack.apis.isEmpty && stack.functions.isEmpty)
  }

  @Test func textThatDoublesIsRefused() throws {
    let seed = "'" + String(repeating: "x", count: 100_000) + "'"
    let bomb = (0..<30).reduce(seed) { inner, _ in "{'Fn::Sub': ['${a}${a}${a}${a}${a}${a}${a}${a}', {'a': \(inner)}]}" }
    expectRefusal(try expand(function("F", "'FunctionName': \(bomb),")), "more than 64 MiB")
  }

  @Test func loopsThatMultiplyAreRefused() throws {
    let items = (0..<100).map { "'\($0)'" }.joined(separator: ",")
    let leaf = "'R${a}x${b}x${c}x${d}': {'Type': 'T', 'Properties': [\(Array(repeating: "0", count: 200).joined(separator: ","))]}"
    let bomb = ["a", "b", "c", "d"].reduce(leaf) { inner, name in "'Fn::ForEach::\(name)': ['\(name)', [\(items)], {\(inner)}]" }
    expectRefusal(try expand(bomb), "more than 64 MiB")
  }

  @Test func aFileThatIncludesItselfIsRefused() throws {
    let include = "'Fn::Transform': {'Name': 'AWS::Include', 'Parameters': {'Location': 'a.json'}}"
    expectRefusal(try expand(include, inputs(files: ["app/a.json": "{\(include)}"])), "form a cycle")
  }

  @Test func aStackThatNestsItselfIsRefused() throws {
    let nested = resource("S", "CloudFormation::Stack", "'TemplateURL': 'a.json'")
    expectRefusal(try expand(nested, inputs(files: ["app/a.json": "{'Resources': {\(nested)}}"])), "nest each other")
  }

  @Test func tooManyResourcesAreRefused() throws {
    expectRefusal(try expand((0...2_500).map { resource("R\($0)", "SQS::Queue") }.joined(separator: ",")), "more than 2500 resources")
  }

  @Test func resourcesThatAreTheirOwnParentsAreAnError() throws {
    let cycle = ResourceTests.rest().replacing("{'Fn::GetAtt': ['Api', 'RootResourceId']}", with: "{'Ref': 'Pet'}")
    #expect(try expand(cycle).findings.errors.first?.contains("cycle") == true)
  }
}
