// Works out what an imported file changes, before anything is changed. As at AWS, a key is identified by its value: the last row with a
// value replaces what was known of it. AWS allows equal names; here usage is counted by name, so a name that is taken gets a suffix.
import Gateway
import Runtime

struct KeyImport: Sendable, Equatable {
  private static let warningsMax: Int = 100

  /// Keys to write.
  private(set) var keys: [APIKey] = []
  /// Names to delete, because their values have got other names.
  private(set) var removals: [String] = []
  private(set) var summary: KeyImportSummary = KeyImportSummary()

  /// - Parameter digest: hashes a key's value.
  init(_ rows: [KeyCSV.Row], into book: KeyBook, digest: (String) -> SHA256Digest) throws(KeyRefusal) {
    let digests = rows.map { digest($0.value) }
    let lastRows = Dictionary(zip(digests, rows.indices)) { _, last in last }
    var checkedPlans: Set<[String]> = []
    var taken: Set<String> = []
    var suffixed = 0
    for (index, row) in rows.enumerated() where lastRows[digests[index]] == index {
      let digest = digests[index]
      if let filed = book.filedName(of: digest) {
        throw KeyRefusal(409, "The key \(Shown.text(filed)) of the configuration file has this value.").at(line: row.line)
      }
      if checkedPlans.insert(row.plans).inserted, let refusal = book.refusal(ofPlans: row.plans) { throw refusal.at(line: row.line) }
      let known = book.managedNames(of: digest)
      let choices = [row.name, "\(row.name)~\(digest.description.prefix(8))"].filter { !$0.isEmpty && !book.isFiled($0) }
      guard let name = choices.first(where: known.contains) ?? choices.first(where: { book.managed[$0] == nil && !taken.contains($0) })
      else { throw KeyRefusal(409, "Other keys have this name; choose another one.").at(line: row.line) }
      taken.insert(name)
      if name != row.name {
        suffixed += 1
        if suffixed <= KeyImport.warningsMax {
          summary.warnings.append("Line \(row.line): the name is empty or taken, so the key is called \(Shown.text(name)).")
        }
      }
      add(APIKey(name: name, digest: digest, isEnabled: row.isEnabled, plans: row.plans), replacing: known, in: book)
    }
    if suffixed > KeyImport.warningsMax { summary.warnings.append("\(suffixed - KeyImport.warningsMax) more names got a suffix.") }
  }

  private mutating func add(_ key: APIKey, replacing known: [String], in book: KeyBook) {
    removals += known.filter { $0 != key.name }
    guard book.managed[key.name] != key else { return summary.unchanged += 1 }
    if known.isEmpty { summary.created += 1 } else { summary.updated += 1 }
    keys.append(key)
  }
}
