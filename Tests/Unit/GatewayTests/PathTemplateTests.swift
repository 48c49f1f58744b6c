import APIModel
import Proxy
import Runtime
import Testing

@testable import Gateway

@Suite struct PathTemplateTests {
  private func expanded(_ template: PathTemplate, _ path: [UInt8], query: String = "") -> [UInt8] {
    path.withView { path in Array(query.utf8).withView { template.expanded(path: path, query: $0) } }
  }

  @Test(arguments: [
    ("/b/{rest+}/{id}.json", "/a/7/x/y", "?q", "/b/x/y/7.json?q"), ("/{rest}/z", "/a/7/", "", "/z"), ("/{id}e", "/a/.%2/", "", "/.%252e"),
    ("/s?id={id}", "/a/x+y;z/", "?", "/s?id=x%2By%3Bz"), ("https://h.test#{id}", "/a/7/", "?q", "https://h.test?q#7"),
  ])
  func parametersAreFilledIn(_ text: String, _ path: String, _ query: String, _ expected: String) throws {
    let template = try PathTemplate(text, for: RouteKey("GET /a/{id}/{rest+}"), allowsURL: true)
    #expect(String(decoding: expanded(template, Array(path.utf8), query: query), as: UTF8.self) == expected)
  }

  @Test(arguments: ["/{rest}", "/{id}{rest}", "/{id}e/{rest}.", "/p/{id}.{id}/{rest}/{id}"])
  func noAcceptedPathLeavesItsPlace(_ text: String) throws {
    let template = try PathTemplate(text, for: RouteKey("GET /a/{id}/{rest+}"), allowsURL: false)
    let pieces = [".", "%", "2", "e", "%2e", "%2f", ";", "\\", "x", "/"]
    var (random, accepted) = (SeededRandom(seed: 1), 0)
    func word(from count: Int, atLeast: UInt64) -> String {
      (0..<atLeast + random.next() % 4).map { _ in pieces[Int(random.next() % UInt64(count))] }.joined()
    }
    for _ in 0..<3000 {
      let path = Array("/a/\(word(from: 9, atLeast: 1))/\(word(from: 10, atLeast: 0))".utf8)
      let target = expanded(template, path)
      if path.withUnsafeBufferPointer(PercentEncoding.hasDotSegment) || path.withView(template.makesDotSegment) { continue }
      accepted += 1
      let shown = Comment(rawValue: String(decoding: path + [32] + target, as: UTF8.self))
      #expect(!target.withUnsafeBufferPointer(PercentEncoding.hasDotSegment), shown)
      #expect(target.first == 0x2F && target.dropFirst().first != 0x2F && !target.contains(0x5C), shown)
    }
    #expect(accepted > 500)
  }
}
