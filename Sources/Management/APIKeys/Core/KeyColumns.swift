// The header row of a file of API keys. Names match in any letter case, and with any spaces, hyphens or underscores.
import Runtime

struct KeyColumns {
  enum Column: String {
    case name
    case key
    case description
    case enabled
    case plans = "usageplanids"
  }

  private let names: [String]
  private let columns: [Column?]

  /// Nil if a required column is missing.
  init?(_ names: [String]) {
    self.names = names
    columns = names.map { Column(rawValue: $0.lowercased().filter { !$0.isWhitespace && $0 != "-" && $0 != "_" }) }
    guard columns.contains(.name), columns.contains(.key) else { return nil }
  }

  var count: Int { names.count }

  subscript(column: Column) -> Int? { columns.firstIndex(of: column) }

  /// The name of a known column that occurs twice.
  var repeated: String? { columns.indices.first { index in columns[index].map { self[$0] != index } ?? false }.map { names[$0] } }

  /// Names the columns whose cells are not imported.
  /// - Parameter filled: the columns that have text in some row. An empty column is reported only if its name is unknown.
  func warning(filled: Set<Int>, storesDescriptions: Bool) -> String? {
    let ignored: [String] = columns.indices.compactMap { index in
      if names[index].isEmpty { return filled.contains(index) ? "column \(index + 1) (no name)" : nil }
      let isDropped: Bool = columns[index] == .description && !storesDescriptions && filled.contains(index)
      return columns[index] == nil || isDropped ? "`\(Shown.text(names[index]))`" : nil
    }
    guard !ignored.isEmpty else { return nil }
    let known: String = "`Name`, `Key`, " + (storesDescriptions ? "`Description`, " : "") + "`Enabled` and `UsagePlanIds`"
    return "These columns were ignored: \(ignored.joined(separator: ", ")). The import reads \(known)."
  }
}
