// An import that esbuild could not find, and the step that supplies it.
import Foundation
import Runtime

struct UnresolvedImport {
  let name: String
  /// As in `src/app.ts:1:18:`.
  let location: String

  static func all(in messages: [String]) -> [UnresolvedImport] {
    let lines: [String] = messages.map { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.isEmpty }
    return zip(lines, lines.dropFirst()).compactMap { line, next in
      let parts: [String] = line.components(separatedBy: "\"")
      return parts.count > 2 && parts[0].hasSuffix("] Could not resolve ") ? UnresolvedImport(name: parts[1], location: next) : nil
    }
  }

  var package: String { NodePackage.name(inImport: name[...]) }
  var isPath: Bool { name.hasPrefix(".") || name.hasPrefix("/") }
  var isBetweenPackages: Bool { !isPath && location.contains("node_modules/") }

  private func mappedPath(in settings: String) -> String? {
    let pattern: String = #""\#(NSRegularExpression.escapedPattern(for: name))"\s*:\s*\[\s*""#
    guard let paths = settings.components(separatedBy: "\"paths\"").dropFirst().first?.prefix(while: { $0 != "}" }) else { return nil }
    return paths.range(of: pattern, options: .regularExpression).map { String(paths[$0.upperBound...].prefix { $0 != "\"" }) }
  }

  /// - Parameter listed: the packages in `package.json`.
  /// - Parameter installed: those in `node_modules`.
  /// - Parameter settings: the text of the `tsconfig.json` files, which may have comments.
  /// - Parameter sources: by name, the folders that stand for packages which have not been built.
  func problem(listed: [String], installed: [String], settings: String, sources: [String: String]) -> String {
    if let (unbuilt, folder) = sources.first(where: { name.hasPrefix($0.value + "/") }) {
      let written: String = Shown.text(unbuilt + name.dropFirst(folder.count))
      return "\(Shown.text(location)) cannot find \(written); run the build of the package in \(Shown.text(BuildFiles.parent(folder)))"
    }
    let start: String = "\(Shown.text(location)) cannot find \(Shown.text(name)); "
    if name.range(of: #"(^|/)(generated/(prisma|client)|\.prisma/client|prisma/generated)(/|$)"#, options: .regularExpression) != nil {
      return start + "if that is Prisma's client, run `npx prisma generate`; otherwise generate it with the project's own script"
    }
    if isPath { return start + "create or generate that file, or correct its path, including the case" }
    if installed.contains(package) { return start + "the package lacks that file, so build it or list a version that has it" }
    if listed.contains(package) { return start + "package.json lists it, so correct the failed installation above and start again" }
    if let target = mappedPath(in: settings) {
      let parts: [String] = target.components(separatedBy: "/node_modules/")
      let step: String = parts.count > 1 ? "run `npm install` in \(Shown.text(parts[0]))" : "create or build that"
      return start + "tsconfig.json maps it to \(Shown.text(target)), so \(step)"
    }
    let step: String = "add \(Shown.text(package)) to package.json, or to `paths` in tsconfig.json if it stands for your own code"
    // One of the listed packages may bring it.
    return start + (installed.isEmpty && !listed.isEmpty ? "correct the failed installation above; if that does not supply it, " : "")
      + step
  }
}
