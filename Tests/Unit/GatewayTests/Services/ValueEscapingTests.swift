// What becomes of request values that templates print into the bodies of service calls.
import Testing
import VTL

@testable import Gateway

struct ValueEscapingTests {
  private struct Scope: TemplateScope {
    let body: ArraySlice<UInt8>
    let stageVariableNames: [ArraySlice<UInt8>] = []

    func parameter(_ name: ArraySlice<UInt8>, in group: ParameterGroup) -> ArraySlice<UInt8>? { body }
    func parameterNames(in group: ParameterGroup) -> [ArraySlice<UInt8>] { [] }
    func context(_ key: ContextKey) -> ContextValue { .absent }
    func stageVariable(_ name: ArraySlice<UInt8>) -> ArraySlice<UInt8>? { nil }
  }

  private func render(_ template: String, _ value: String) throws -> RenderedTemplate {
    try Template(template).render(with: Scope(body: Array(value.utf8)[...]), marksValues: true)
  }

  @Test(
    arguments: [
      (#"{"a":"$input.params('x')"}"#, #"","b":""#, #"{"a":"\",\"b\":\""}"#),
      (#"{"a":"$input.body"}"#, #"end\"#, #"{"a":"end\\"}"#),
      (#"{"a":"$input.body"}"#, "two\nlines", #"{"a":"two\u000alines"}"#),
      (#"{"a":"$util.escapeJavaScript($input.body)"}"#, #"it's "so"\"#, #"{"a":"it's \"so\"\\"}"#),
      (##"#set($v = "<$input.body>"){"a":"$v"}"##, #"""#, #"{"a":"<\">"}"#),
      (##"#macro(m $v)"$v"#end{"a":#m($input.body)}"##, #"""#, #"{"a":"\""}"#),
      (#"{"a":$input.body}"#, #"{"b":[1,"]"]}"#, #"{"a":{"b":[1,"]"]}}"#),
      (##"#set($comma = ",")[1${comma}2]"##, "", "[1,2]"),
      (#"{"a":$input.body}"#, #"1,"b":2"#, nil),
      (#"{"a":[$input.body]}"#, #"1],"b":[2"#, nil),
      (##"#set($v = "$input.body"){"a":$v}"##, #"1,"b":2"#, nil),
    ] as [(String, String, String?)])
  func aValueStaysOneJSONValue(_ template: String, _ value: String, _ expected: String?) throws {
    let rendered: RenderedTemplate = try render(template, value)
    #expect(ValueEscaping.json(rendered.bytes, values: rendered.values).map { String(decoding: $0, as: UTF8.self) } == expected)
  }

  @Test(arguments: [
    ("a=$input.body&b=1", "x&c=1+1", "a=x%26c%3D1%2B1&b=1"),
    ("a=$util.urlEncode($input.body)", "x & 5%", "a=x+%26+5%25"),
    ("$input.body=1", "c=1&d", "c%3D1%26d=1"),
    ("a=1&$input.body", "b=2&c=3", "a=1&b=2&c=3"),
    (##"#set($more = "&b=$util.urlEncode($input.body)")a=1$more"##, "&", "a=1&b=%26"),
    (##"#set($text = "Hello%20$input.body")a=$text"##, "&b=1", "a=Hello%20%26b=1"),
  ])
  func aValueStaysOneFormValue(_ template: String, _ value: String, _ expected: String) throws {
    let rendered: RenderedTemplate = try render(template, value)
    #expect(String(decoding: ValueEscaping.form(rendered.bytes, values: rendered.values), as: UTF8.self) == expected)
  }
}
