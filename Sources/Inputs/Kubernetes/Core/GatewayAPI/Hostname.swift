// Host names of listeners and routes: `shop.example.com`, `*.example.com` for one or more labels, or `*` for any.

enum Hostname {
  /// The wildcards that cover a name, without the name itself.
  static func wildcards(covering name: String) -> [String] {
    (name.indices.filter { name[$0] == "." }.map { "*" + name[$0...] } + ["*"]).filter { $0 != name }
  }

  static func intersect(_ one: String, _ other: String) -> Bool { covers(one, other) || covers(other, one) }

  private static func covers(_ pattern: String, _ name: String) -> Bool {
    pattern == name || pattern.hasPrefix("*") && name.hasSuffix(String(pattern.dropFirst()))
  }
}
