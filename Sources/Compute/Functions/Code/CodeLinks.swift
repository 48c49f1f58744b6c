// Decides how a symbolic link is packaged. As with `sam package`, code that a link brings in from outside becomes part of the function.
import Glibc

/// The links of one code folder. Only links to source code are followed, so that a link cannot put a key or a password into a package.
struct CodeLinks {
  enum Action {
    /// Store a link with this target.
    case link(String)
    /// Store what the link points to.
    case copy
    case omit
  }

  private static let sourceSuffixes: [String] = [".py", ".js", ".mjs", ".cjs", "package.json"]

  private let root: String
  private let excluded: [String]
  /// The folders that are in the package: their real paths, and their paths in the package, which are empty or end with a slash.
  private var trees: [(real: String, prefix: String)]

  init(root: String, excluded: [String]) {
    (self.root, self.excluded, trees) = (root, excluded.compactMap(Files.realPath), [(Files.realPath(root) ?? root, "")])
  }

  /// - Parameter path: the link, relative to the root.
  mutating func action(for path: String, target: String) throws(CodeError) -> Action {
    let folder: String = Files.parent(path)
    // A virtual environment links to the interpreter of the machine that made it.
    if Files.name(folder) == "bin", Files.mode("\(root)\(Files.parent(folder))/pyvenv.cfg") != nil { return .omit }
    let depth: Int = CodeLinks.depth(of: path)
    let treeDepth: Int = CodeLinks.depth(of: trees.last { path.utf8.starts(with: $0.prefix.utf8) }?.prefix ?? "")
    if CodePath.staysInside(linkTarget: target, depth: depth - treeDepth) { return .link(target) }
    // npm links to the commands of hoisted packages.
    if Files.name(folder) == ".bin" { return .omit }
    let refusal: CodeError = CodeError(leavingLink: path, target: target, of: root)
    guard let real = Files.realPath("\(root)/\(path)") else { throw refusal }
    // Each folder is stored once, so packages that depend on each other end the search.
    if let tree = trees.first(where: { Files.isWithin(real, $0.real) }) {
      let rest: String = String(decoding: real.utf8.dropFirst(tree.real.utf8.count + 1), as: UTF8.self)
      return .link("./" + String(repeating: "../", count: depth) + tree.prefix + rest)
    }
    let overlaps: Bool = (excluded + [trees[0].real]).contains { Files.isWithin(real, $0) || Files.isWithin($0, real) }
    let names: [String] = Files.isFolder(real) ? Files.names(in: real) : [real]
    let isCode: Bool =
      Files.name(real) == "node_modules" || names.contains { name in CodeLinks.sourceSuffixes.contains { name.hasSuffix($0) } }
    guard isCode, !overlaps else { throw refusal }
    if Files.isFolder(real) { trees.append((real, path + "/")) }
    return .copy
  }

  private static func depth(of path: String) -> Int { path.utf8.count { $0 == UInt8(ascii: "/") } }
}
