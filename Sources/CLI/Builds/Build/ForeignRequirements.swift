// Finds, after a failed installation, the Python requirements that exist only for macOS or Windows.
import Foundation
import Functions
import Runtime

/// `pip freeze` lists such packages without a marker. Relaxing them one by one would install the whole list several times for each.
struct ForeignRequirements {
  /// Each system's name, its platform for uv, and its `sys_platform`.
  private static let systems: [(name: String, platform: String, marker: String)] = [
    ("macOS", "x86_64-apple-darwin", "darwin"), ("Windows", "windows", "win32"),
  ]
  private static let packagesMax: Int = 20

  let list: PythonRequirements
  let date: ManifestDate?
  private var context: BuildContext { list.builder.context }
  /// The settings of uv in this folder may name an index.
  private var folder: String { BuildFiles.parent(list.file) }

  /// The package that failed and the others like it, with a warning. Empty if that package may work here, or if pip is used.
  func names(after culprit: String) -> [String] {
    guard let session = context.sessionFolder, !list.hasOwnSources else { return [] }
    for system in ForeignRequirements.systems {
      // Each edit repeats the repair, and must not ask the index again.
      let file: String = "\(session)/failures/\(context.cache.digest([system.name, culprit, list.builder.runtime] + list.key))"
      let found: [String] = BuildFiles.text(file)?.split(separator: " ").map(String.init) ?? search(from: culprit, on: system.platform)
      try? BuildFiles.write(found.joined(separator: " "), to: file)
      if found.isEmpty { continue }
      context.note(
        "warning: \(BuildFiles.shown(list.file)) has packages that seem to be for \(system.name), so they are left out: "
          + "\(found.map { Shown.text($0) }.joined(separator: ", ")); they have wheels there, but none here, and cannot be built; "
          + "add the marker `sys_platform == '\(system.marker)'` to their entries, or replace them if the code needs them")
      return found
    }
    return []
  }

  private func search(from culprit: String, on platform: String) -> [String] {
    func isForeign(_ name: String) -> Bool { wheelError(for: [name], on: platform) == nil && failsAlone(name) }
    guard withoutWheel(among: [culprit]) != nil, isForeign(culprit) else { return [] }
    var found: [String] = [culprit]
    var others: [String] = list.lines.filter { !$0.contains(";") }.map(PythonRequirements.name).filter { !$0.isEmpty && $0 != culprit }
    for _ in 0..<ForeignRequirements.packagesMax {
      guard let name = withoutWheel(among: others) else { break }
      others.removeAll { $0 == name }
      if isForeign(name) { found.append(name) }
    }
    return found.sorted()
  }

  /// A package that has no wheel for this machine in any release. uv reports one at a time.
  func withoutWheel(among names: [String]) -> String? {
    context.once(["without wheel", list.file, list.builder.runtime] + names) {
      wheelError(for: names, on: nil).flatMap { text in names.first { text.contains("you require \($0),") } }
    }
  }

  private func wheelError(for names: [String], on platform: String?) -> String? {
    do {
      try part(names).withArguments { try list.builder.installer(date: date).resolveWheels($0, platform: platform, from: folder) }
      return nil
    } catch { return "\(error)" }
  }

  /// Wheels alone prove nothing: some packages have them only for Windows, and are compiled elsewhere.
  private func failsAlone(_ name: String) -> Bool {
    guard let line = list.lines.first(where: { PythonRequirements.name(in: $0) == name }) else { return false }
    context.progress("  \(Shown.text(name)) has wheels only for another system; trying it alone (remove it if the code does not need it)")
    let later: [String] = Set([RequirementsRepair.relaxed(line) ?? name, name]).sorted()
    return ([part([line], date: date)] + later.map { part([$0]) }).allSatisfy { trial in
      guard let target = TemporaryFolder(prefix: "tidegate-trial") else { return false }
      do {
        let quiet: PythonInstaller = PythonInstaller(python: try list.builder.installer().python, progress: { _ in }, date: trial.date)
        try trial.withArguments {
          try quiet.install(["--no-deps"] + $0, into: target.path, from: folder)
        }
        return false
      } catch {
        // These have steps of their own. A later release of a withdrawn package may be a stranger's, and must not be built.
        let failure: InstallationFailure = InstallationFailure(error)
        return failure.cause != nil && !failure.lacksTool && !failure.lacksRelease(of: line)
      }
    }
  }

  /// These entries, with the indexes of the list.
  private func part(_ lines: [String], date: ManifestDate? = nil) -> PythonRequirements {
    var result: PythonRequirements = list
    result.lines = list.lines.filter { $0.hasPrefix("-") && !$0.hasPrefix("-c ") } + lines
    result.date = date
    return result
  }
}
