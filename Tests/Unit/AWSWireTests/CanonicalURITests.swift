import Testing

@testable import AWSWire

@Suite struct CanonicalURITests {
  private func written(_ input: String, _ append: (RequestBytes.Bytes, inout [UInt8]) -> Void) -> String {
    var text: [UInt8] = Array("GET/".utf8)
    Array(input.utf8).withUnsafeBufferPointer { append($0, &text) }
    return String(decoding: text.dropFirst(4), as: UTF8.self)
  }

  @Test(arguments: [
    ("", "/", "/"), ("/a/b/", "/a/b/", "/a/b/"), ("//a//b", "/a/b", "//a//b"), ("/a/./b/../c", "/a/c", "/a/./b/../c"),
    ("/../..", "/", "/../.."), ("/a%20b/ü", "/a%2520b/%C3%BC", "/a%2520b/%C3%BC"),
  ])
  func pathsAreEncodedAndOptionallyNormalized(_ path: String, _ normalized: String, _ unchanged: String) {
    #expect(normalized == written(path) { CanonicalURI.append(path: $0, normalizes: true, to: &$1) })
    #expect(unchanged == written(path) { CanonicalURI.append(path: $0, normalizes: false, to: &$1) })
  }

  @Test(arguments: [
    ("", ""), ("b&a=", "a=&b="), ("a.1=x&a=2&a=1", "a=1&a=2&a.1=x"), ("u=http://h/%7e?x=%c3%bc", "u=http%3A%2F%2Fh%2F~%3Fx%3D%C3%BC"),
    ("a=1+2%2B3", "a=1%202%2B3"), ("a=%&b=%4&c=%zz", "a=%25&b=%254&c=%25zz"),
  ])
  func queriesAreEncodedAndSortedByNameThenValue(_ query: String, _ expected: String) {
    #expect(expected == written(query) { CanonicalURI.append(query: $0, to: &$1) })
  }
}
