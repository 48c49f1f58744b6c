// Small pieces of markup that several pages share.
import APIModel
import Runtime

enum PageParts {
  /// The path to the current page, such as "Functions › orders".
  static func trail(_ parts: [Markup], note: Markup = "") -> Markup {
    let separated: [Markup] = parts.enumerated().map { $0 == 0 ? $1 : " <span class=\"dim\">›</span> \($1)" }
    return "<div class=\"trail\"><h2>\(separated)</h2><div class=\"dim\">\(note)</div></div>"
  }

  /// Names and values. Empty values are left out.
  static func facts(_ pairs: [(String, Markup)]) -> Markup {
    "<dl class=\"facts\">\(pairs.filter { !$1.text.isEmpty }.map { "<div><dt>\($0)</dt><dd>\($1)</dd></div>" })</dl>"
  }

  /// A section that is not refreshed, so that it can hold a form.
  static func section(_ name: String, _ content: Markup) -> Markup { "<section aria-label=\"\(name)\">\(content)</section>" }

  static func code(_ text: String, style: String = "") -> Markup { "<pre class=\"\(style)\" tabindex=\"0\">\n\(text)</pre>" }

  static func disclosure(_ title: Markup, _ content: Markup, isOpen: Bool = false) -> Markup {
    content.text.isEmpty ? "" : "<details\(isOpen ? " open" : "")><summary>\(title)</summary>\(content)</details>"
  }

  static func status(_ code: Int) -> Markup {
    "<span class=\"\(code >= 500 || code == 0 ? "bad" : code >= 400 ? "warn" : "good")\">\(code == 0 ? "aborted" : String(code))</span>"
  }

  static func field(_ label: String, name: String, value: String = "", hint: String = "", type: String = "text") -> Markup {
    """
    <label>\(label)<input name="\(name)" type="\(type)" value="\(value)" placeholder="\(hint)" autocomplete="off" autocapitalize="off" \
    spellcheck="false"></label>
    """
  }

  static func area(_ label: String, name: String, value: String) -> Markup {
    let rows: Int = min(12, max(2, value.utf8.count { $0 == 0x0A } + 1))
    return "<label>\(label)<textarea name=\"\(name)\" rows=\"\(rows)\" spellcheck=\"false\">\n\(value)</textarea></label>"
  }

  static func hidden(_ name: String, _ value: String) -> Markup { "<input type=\"hidden\" name=\"\(name)\" value=\"\(value)\">" }

  /// A form that the script posts to the admin API as JSON.
  /// - Parameter fixed: members of the body that have no field.
  static func action(_ path: AdminPath, _ fields: Markup = "", button: String, fixed: JSONValue = [:]) -> Markup {
    """
    <form method="dialog" data-post="\(path.rawValue)" data-fixed="\(fixed.text())">\(fields)<button>\(button)</button>\
    <div class="result" role="status"></div></form>
    """
  }

  /// A value of `origin` in words. A stack is a link.
  static func origin(_ label: String, _ address: PageAddress) -> Markup {
    guard label.hasPrefix("stack:") else { return "\(["aws_api": "AWS API", "admin_api": "admin API"][label] ?? label)" }
    let name: String = String(label.dropFirst("stack:".count))
    return "stack \(address.showing(.stacks, name).link(name))"
  }

  static func silentNodes(_ views: [NodeView]) -> Markup {
    let names: [String] = views.filter { $0.json == nil }.map(\.node)
    return names.isEmpty ? "" : "<p class=\"warn\">This may be incomplete: no response from \(names.joined(separator: ", ")).</p>"
  }
}

extension JSONValue {
  /// A member that is a string or a number, as escaped text.
  subscript(shown name: String) -> Markup { "\(self[text: name] ?? self[name]?.numberText ?? "")" }

  func duration(_ name: String = "duration_ms") -> Markup { "\(Figures.milliseconds(self[name]?.doubleValue))" }

  func time(_ name: String = "time") -> Markup { "\(Figures.time(self[text: name] ?? ""))" }
}

extension NodeView {
  /// Nil unless the node has responded with 200.
  public var json: JSONValue? {
    response.flatMap { $0.status == 200 ? try? JSONValue.parse($0.body, limits: JSONLimits(bytesMax: $0.body.count)) : nil }
  }
}

extension [NodeView] {
  /// The elements of one member of all responses, each with its `node`.
  func items(_ member: String) -> [JSONValue] {
    flatMap { view in (view.json?[at: member].elements ?? []).map { $0.merging(["node": .string(view.node)]) } }
  }
}
