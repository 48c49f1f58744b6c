// A table of the web page. On a narrow screen each row becomes a card, in which every cell carries its column's heading.

enum Table {
  /// The most rows that a table shows.
  static let rowsMax: Int = 500

  /// - Parameters:
  ///   - name: for screen readers.
  ///   - headings: one that starts with `*` is that of numbers, and one that starts with `~` of long text.
  ///   - rows: a cell for each heading. The first names the row.
  ///   - empty: is shown instead of a table without rows.
  static func markup(_ name: String, _ headings: [String], _ rows: [[Markup]], empty: String = "") -> Markup {
    if rows.isEmpty { return "<p class=\"dim\">\(empty)</p>" }
    let columns = headings.map { heading -> (title: String, style: String) in
      heading.hasPrefix("*")
        ? (String(heading.dropFirst()), "n") : heading.hasPrefix("~") ? (String(heading.dropFirst()), "wide") : (heading, "")
    }
    let head: [Markup] = columns.map { "<th scope=\"col\" class=\"\($0.style)\">\($0.title)</th>" }
    let body: [Markup] = rows.prefix(rowsMax).map { row in
      let cells: [Markup] = zip(columns, row).dropFirst().map { "<td class=\"\($0.style)\" data-label=\"\($0.title)\">\($1)</td>" }
      return "<tr><th scope=\"row\" class=\"\(columns[0].style)\">\(row[0])</th>\(cells)</tr>\n"
    }
    let rest: Markup = rows.count > rowsMax ? "<p class=\"dim\">The first \(rowsMax) of \(Figures.count(Double(rows.count))).</p>" : ""
    return """
      <div class="scroll" tabindex="0" role="group" aria-label="\(name)">
      <table><thead><tr>\(head)</tr></thead><tbody>\(body)</tbody></table></div>\(rest)
      """
  }

  /// The same under a heading.
  static func titled(_ title: String, _ headings: [String], _ rows: [[Markup]], empty: String = "") -> Markup {
    "<h2>\(title)</h2>\(markup(title, headings, rows, empty: empty))"
  }
}
