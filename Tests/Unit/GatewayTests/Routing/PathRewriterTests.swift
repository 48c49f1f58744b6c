// The targets of rewrites and redirects in route groups.
import APIModel
import Proxy
import Testing

@testable import Gateway

@Suite struct PathRewriterTests {
  private func request(_ target: String) throws -> RequestText { try RequestText(method: "GET", target: target, host: "h", fields: []) }

  @Test func rewritesKeepClientTextInItsPlace() throws {
    func nginx(_ pattern: String, _ path: String) -> PathRewrite { .pattern(.init(pattern, extent: .start, ignoresCase: true), with: path) }
    let table: [(PathRewrite, String, String)] = [
      (.full("/n $1?{x}"), "/a/b?q", "/n%20$1%3F%7Bx%7D?q"), (.full(""), "/a", "/"), (.prefix("/a/", with: "/x/"), "/a/b", "/x/b"),
      (.prefix("/a", with: "/x"), "/a", "/x"), (.prefix("/a", with: "/x"), "/%61/", "/x/"), (.prefix("/a", with: ""), "/a?q", "/?q"),
      (.prefix("/a/b", with: "/"), "/a/b//c%2F", "/c%2F"), (.prefix("/", with: "/x"), "/a", "/x/a"),
      (nginx("/a(/|$)(.*)", "/$2"), "/A/b/c?q", "/b/c?q"), (nginx("/a(/|$)(.*)", "/$2$9"), "/a", "/"), (nginx("/z", "/y"), "/a", "/a"),
      (nginx("/a/(.*)", "/$1"), "/a/%0D%0A%20%3F%23%2F%25", "/%0D%0A%20%3F%23%2F%25"),
      (nginx("/a/(.*)", "/s?k=$1"), "/a/b&c=d?q", "/s?k=b%26c%3Dd&q"), (nginx("/a", "/s?"), "/a?q", "/s"),
      (nginx("/a(.*)", "/files/$1"), "/a../secret", "refused"), (nginx("/a(.*)", "/files/$1"), "/a%2e%2e%2fsecret", "refused"),
    ]
    for (rewrite, target, wanted) in table {
      let rewriter = try PathRewriter(rewrite)
      let found: String = try request(target).withTarget {
        rewriter.refusal(of: $0) == nil ? String(decoding: rewriter.target(path: $0, query: $1), as: UTF8.self) : "refused"
      }
      #expect(found == wanted, "\(target)")
    }
  }

  @Test func redirectsTakeWhatTheyDoNotSetFromTheRequestAndTheListener() throws {
    let table: [(Relocation, String, String)] = [
      (.init(), "/a?q", "http://h:8080/a?q"), (.init(scheme: "https"), "/a", "https://h/a"), (.init(port: 80), "/a", "http://h/a"),
      (.init(scheme: "https", host: "o", port: 80, path: .prefix("/a", with: "/b")), "/a/c", "https://o:80/b/c"),
    ]
    for (relocation, target, wanted) in table {
      let handler = try RelocationHandler(relocation)
      let bytes: [UInt8] = try request(target).withTarget {
        handler.location(of: .init(isSecure: false, authority: ByteView("h:1"), port: 8080, path: $0, query: $1))
      }
      #expect(String(decoding: bytes, as: UTF8.self) == wanted)
    }
  }
}
