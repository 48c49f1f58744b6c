import Testing

@testable import AWSWire

@Suite struct CanonicalURITests {
  @Test(arguments: [
    ("", "/", "/"), ("/a/b/", "/a/b/", "/a/b/"), ("//a//b", "/a/b", "//a//b"), ("/a/./b/../c", "/a/c", "/a/./b/../c"),
    ("/../..", "/", "/../.."), ("/a%20b/ü", "/a%2520b/%C3%BC", "/a%2520b/%C3%BC"),
  ])
  func pathsAreEncodedAndOptionallyNormalized(_ path: String, _ normalized: String, _ unchanged: String) {
    #expect(CanonicalURI.path(path, normalizes: true) == normalized)
    #expect(CanonicalURI.path(path, normalizes: false) == unchanged)
  }

  @Test(arguments: [
    ("", ""), ("b&a=", "a=&b="), ("a.1=x&a=2&a=1", "a=1&a=2&a.1=x"), ("u=http://h/%7e?x=%c3%bc", "u=http%3A%2F%2Fh%2F~%3Fx%3D%C3%BC"),
    ("a=1+2%2B3", "a=1%202%2B3"), ("a=%&b=%4&c=%zz", "a=%25&b=%254&c=%25zz"),
  ])
  func queriesAreEncodedAndSortedByNameThenValue(_ query: String, _ expected: String) {
    #expect(CanonicalURI.query(query) == expected)
  }
}
