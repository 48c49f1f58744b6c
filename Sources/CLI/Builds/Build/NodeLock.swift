// The lock file of a Node.js project, and the package manager that it needs.
import Foundation
import Functions
import Runtime

enum NodeTool: String {
  case npm, pnpm, bun
  case classicYarn = "Yarn 1"
  case modernYarn = "Yarn 2 or newer"

  /// - Parameter field: `packageManager`, such as `yarn@4.1.0`.
  init?(field: String) {
    let name: String = String(field.prefix { $0 != "@" })
    if name == "yarn" { self = field.hasPrefix("yarn@1.") ? .classicYarn : .modernYarn } else { self.init(rawValue: name) }
  }

  var isYarn: Bool { self == .classicYarn || self == .modernYarn }

  /// Its name on PATH. Which Yarn starts depends on the project, and Debian calls it yarnpkg.
  func program(in folder: String) -> String? {
    guard isYarn else { return ExternalCommand.locate(rawValue).isEmpty ? nil : rawValue }
    return ["yarn", "yarnpkg"].first { name in
      let output: String? = try? ExternalCommand([name, "--version"], in: folder, adding: ["COREPACK_ENABLE_AUTO_PIN": "0"]).run()
      return output?.split(separator: "\n").last { $0.first?.isNumber == true }?.hasPrefix("1.") == (self == .classicYarn)
    }
  }

  func installOptions(isFrozen: Bool, withDevelopment: Bool) -> [String] {
    let frozen: [String] = isFrozen ? ["--frozen-lockfile"] : []
    switch self {
    case .npm: return [isFrozen ? "ci" : "install", withDevelopment ? "--include=dev" : "--omit=dev"]
    case .pnpm:
      return ["install", "--config.node-linker=hoisted", frozen.first ?? "--no-frozen-lockfile"] + (withDevelopment ? [] : ["--prod"])
    case .bun: return ["install", "--linker=hoisted"] + frozen + (withDevelopment ? [] : ["--omit=dev"])
    case .classicYarn: return ["install", "--non-interactive", "--ignore-engines", "--production=\(!withDevelopment)"] + frozen
    case .modernYarn: return ["install", isFrozen ? "--immutable" : "--no-immutable"]
    }
  }
}

struct NodeLock {
  static let files: [(name: String, tool: NodeTool)] = [
    ("pnpm-lock.yaml", .pnpm), ("npm-shrinkwrap.json", .npm), ("package-lock.json", .npm), ("yarn.lock", .classicYarn), ("bun.lock", .bun),
    ("bun.lockb", .bun),
  ]

  let path: String
  let tool: NodeTool
  /// pnpm writes one for each member of a workspace if `shared-workspace-lockfile` is off.
  let memberPaths: [String]
  /// Set if the project may use another tool than this file's.
  private(set) var warning: String?
  /// Only the package manager parses it.
  private let content: LockText

  /// - Parameter declared: decides between several lock files.
  /// - Parameter members: the absolute paths of the workspace's packages.
  init?(in folder: String, declared: NodeTool?, members: [String]) {
    let present: [(name: String, tool: NodeTool)] = NodeLock.files.filter { BuildFiles.exists("\(folder)/\($0.name)") }
    let chosen = present.first { $0.tool == declared || $0.tool.isYarn && declared?.isYarn == true }
    guard let file = chosen ?? present.first else { return nil }
    path = "\(folder)/\(file.name)"
    memberPaths = file.tool == .pnpm ? members.map { "\($0)/\(file.name)" }.filter(BuildFiles.exists) : []
    content = LockText(([path] + memberPaths).compactMap(BuildFiles.text).joined())
    tool = file.tool.isYarn && content.text.prefix(1_000).contains("__metadata:") ? .modernYarn : file.tool
    guard chosen == nil else { return }
    let start: String = "warning: \(BuildFiles.shown(path)) is followed"
    if let declared {
      warning = "\(start), although `packageManager` names \(declared.rawValue); lock the project with that tool, or correct the field"
    } else if let other = present.first(where: { $0.tool != file.tool }) {
      warning = "\(start) and \(other.name) is ignored; delete the one that you do not use, or set `packageManager` in package.json"
    }
  }

  func mentions(_ words: String) -> Bool { content.contains(words) }

  /// The servers in npm's own lock file, each as a URL without a path.
  var servers: Set<String> {
    let addresses: [Substring] = content.text.components(separatedBy: #""resolved":""#).dropFirst().map { $0.prefix { $0 != "\"" } }
    return Set(addresses.filter { $0.contains("://") }.map { $0.components(separatedBy: "/").prefix(3).joined(separator: "/") })
  }

  /// False for a URL, a path, a tag and an alias.
  static func isRange(_ version: JSONValue) -> Bool { version.stringValue?.first.map { $0.isNumber || "^~<>=*".contains($0) } ?? false }

  /// Yarn 1 does not notice by itself that the lock file of a workspace is outdated.
  func covers(_ package: JSONMember) -> Bool {
    mentions(tool == .classicYarn ? "\(package.name)@\(package.value.stringValue ?? "")" : package.name)
  }

  /// The first of these packages that is installed in another version than the locked one.
  /// - Parameter locked: gives a package's exact version. Without one, any version that the file mentions is accepted.
  func deviation(among packages: [JSONMember], in modules: [String], locked: (JSONMember) -> String? = { _ in nil }) -> InstalledPackage? {
    for package in packages {
      guard let folder = modules.map({ "\($0)/\(package.name)" }).first(where: { BuildFiles.exists($0 + "/package.json") }),
        URL(fileURLWithPath: folder).resolvingSymlinksInPath().path.contains("/node_modules/"),
        let installed = InstalledPackage(package.name, in: folder)
      else { continue }
      if !allows(installed) || locked(package).map({ $0 != installed.version }) == true { return installed }
    }
    return nil
  }

  /// Whether the file has this release for any importer. True if it cannot tell: for `bun.lockb`, or a package from a path or a URL.
  func allows(_ package: InstalledPackage) -> Bool {
    if path.hasSuffix(".lockb") { return true }
    let source: String = #"^(@|":\{"version":")(?!npm:)(file:|([a-z+]+:)?(git@)?[\w.~-]*(/|\.tgz|\.com:))"#
    let mentions: [String] = Set([package.name, package.ownName]).flatMap(content.texts)
    return mentions.contains { locks(package, inTextAfterName: $0) }
      || mentions.contains { $0.range(of: source, options: .regularExpression) != nil }
  }

  private func locks(_ package: InstalledPackage, inTextAfterName text: String) -> Bool {
    // Yarn 1 has the requested ranges after the name, and the version in a later line. npm writes that key in quotes.
    if tool == .classicYarn {
      let start: String.Index? = [#":version""#, #""version"""#].compactMap { text.range(of: $0)?.upperBound }.min()
      return text.hasPrefix("@") && start.map { LockText.starts(text[$0...], withVersion: package.version) } == true
    }
    let archive: String = "/-/\(BuildFiles.name(package.ownName))-"
    return ["@", "@npm:", "/", "-", archive, " version:", #"":{"version":""#, #"","version":""#].contains { separator in
      text.hasPrefix(separator) && LockText.starts(text.dropFirst(separator.count), withVersion: package.version)
    }
  }

  /// Whether the file has any version of this package. It lacks generated and linked ones, and optional peers that nothing needs.
  func lists(_ name: String) -> Bool {
    let escaped: String = NSRegularExpression.escapedPattern(for: name)
    let pattern: String = #"(?m)(^[ \t]*["'/]?|node_modules/|resolution: ")"# + escaped + #"(@|/\d|": ?[\[{](?!\s*"optional": ?true\s*\}))"#
    return ([path] + memberPaths).compactMap(BuildFiles.text).contains { $0.range(of: pattern, options: .regularExpression) != nil }
  }

  func problem(with package: InstalledPackage) -> String {
    let place: String = BuildFiles.exists(BuildFiles.parent(path) + "/.pnp.cjs") ? ".pnp.cjs" : "node_modules"
    return "\(place) has \(Shown.text(package.name)) \(Shown.text(package.version)), but \(BuildFiles.shown(path)) locks another version; "
      + "install the project again"
  }
}
