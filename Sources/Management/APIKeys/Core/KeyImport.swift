// Works out what an imported file changes, before anything is changed. As at AWS, a key is identified by its value: the last row with a
// value replaces what was known of it. AWS allows equal names; here usage is counted by name, so a name that is taken gets a suffix.
import APIModel
import Admin
import Catalog
import ControlPlane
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
  init(_ rows: [ImportedKey], into catalog: KeyCatalog, digest: (String) -> SHA256Digest) throws(KeyRefusal) {
    let digests = rows.map { digest($0.value) }
    let lastRows = Dictionary(zip(digests, rows.indices)) { _, last in last }
    var checkedPlans: Set<[String]> = []
    var taken: Set<String> = []
    var suffixed = 0
    for (index, row) in rows.enumerated() where lastRows[digests[index]] == index {
      let digest = digests[index]
      let claims: [KeyCatalog.Key] = catalog.claims(to: digest)
      if let other = claims.first, other.origin != .adminAPI {
        throw KeyRefusal(409, "The key \(Shown.text(other.id)), which is defined by \(other.origin.source), has this value.").at(
          line: row.line)
      }
      if checkedPlans.insert(row.plans).inserted, let refusal = catalog.refusal(ofPlans: row.plans) { throw refusal.at(line: row.line) }
      let known = claims.map(\.id)
      let choices = [row.name, "\(row.name)~\(digest.description.prefix(8))"].filter { !$0.isEmpty && catalog.otherOwner(of: $0) == nil }
      guard let name = choices.first(where: known.contains) ?? choices.first(where: { catalog.adminKey($0) == nil && !taken.contains($0) })
      else { throw KeyRefusal(409, "Other keys have this name; choose another one.").at(line: row.line) }
      taken.insert(name)
      if name != row.name {
        suffixed += 1
        if suffixed <= KeyImport.warningsMax {
          summary.warnings.append("Line \(row.line): the name is empty or taken, so the key is called \(Shown.text(name)).")
        }
      }
      add(APIKey(name: name, digest: digest, isEnabled: row.isEnabled, plans: row.plans), replacing: known, in: catalog)
    }
    if suffixed > KeyImport.warningsMax { summary.warnings.append("\(suffixed - KeyImport.warningsMax) more names got a suffix.") }
  }

  private mutating func add(_ key: APIKey, replacing known: [String], in catalog: KeyCatalog) {
    removals += known.filter { $0 != key.name }
    guard catalog.adminKey(key.name) != key else { return summary.unchanged += 1 }
    if known.isEmpty { summary.created += 1 } else { summary.updated += 1 }
    keys.append(key)
  }
}
