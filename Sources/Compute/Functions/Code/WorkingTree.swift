// The files whose changes restart a function under `tidegate dev`.
import Foundation
import Runtime

/// A code folder, and what its symbolic links point to outside it, such as the packages of an npm workspace.
public struct WorkingTree {
  private static let linksMax: Int = 256

  private var trees: [CodeFolder] = []
  /// Single files outside the folders.
  public private(set) var linkedFiles: [String] = []

  public init(_ folder: String) throws(CodeError) {
    trees = [try WorkingTree.list(URL(fileURLWithPath: folder).resolvingSymlinksInPath().path)]
    var next: Int = 0
    while next < trees.count {
      for entry in trees[next].entries where trees.count + linkedFiles.count <= WorkingTree.linksMax {
        guard case .link = entry.kind else { continue }
        let target: String = URL(fileURLWithPath: trees[next].root + "/" + entry.path).resolvingSymlinksInPath().path
        // A link to a parent folder would pull in the whole project, or the whole machine.
        let overlaps: Bool = trees.contains {
          (target + "/").hasPrefix($0.root + "/") || $0.root.hasPrefix(target == "/" ? "/" : target + "/")
        }
        if overlaps { continue }
        if !FunctionPackager.isFolder(target) {
          linkedFiles.append(target)
        } else if let tree = try? WorkingTree.list(target) {
          trees.append(tree)
        }
      }
      next += 1
    }
  }

  public var folders: [String] {
    trees.flatMap { tree in
      [tree.root] + tree.entries.compactMap { entry in if case .folder = entry.kind { tree.root + "/" + entry.path } else { nil } }
    }
  }

  var fingerprint: UInt64 {
    linkedFiles.reduce(trees.reduce(0) { StableHash.avalanche($0 ^ $1.fingerprint) }) { hash, path in
      var status = stat()
      return stat(path, &status) == 0 ? CodeFolder.fingerprint(status, seed: hash) : hash
    }
  }

  /// Logs are left out, above all this process's own output.
  private static func list(_ folder: String) throws(CodeError) -> CodeFolder {
    let outputs: [stat] = [STDOUT_FILENO, STDERR_FILENO].compactMap { descriptor in
      var status = stat()
      return fstat(descriptor, &status) == 0 ? status : nil
    }
    var unlimited: CodeSize?
    return try CodeFolder(folder, isLayer: true, links: nil, size: &unlimited) { name, status in
      isNoise(name) || outputs.contains { $0.st_ino == status.st_ino && $0.st_dev == status.st_dev }
    }
  }

  /// Whether a file of this name is a log, a cache or an editor's temporary file.
  public static func isNoise(_ name: String) -> Bool {
    [".log", ".out", ".swp", ".swx", "~"].contains { name.hasSuffix($0) } || ["__pycache__", ".git"].contains(name)
  }
}
