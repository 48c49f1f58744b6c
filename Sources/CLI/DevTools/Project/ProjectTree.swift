// Lists a project's own folders, and the files in them that look like templates.
import Builds
import Config
import Foundation
import Runtime

enum ProjectTree {
  static let foldersMax: Int = 2_000
  static let templatesMax: Int = 100
  private static let fileBytesMax: Int = 2 << 20
  private static let skippedFolders: Set<String> = [
    "node_modules", "site-packages", "__pycache__", "venv", "build", "dist", "target", "vendor", "cdk.out", "botocore", "samcli",
    "chalice.out",
  ]

  /// The folders that may have the project's own files, nearest first, as prefixes of paths. Links are not followed.
  static func folders(below root: String) -> (paths: [String], isComplete: Bool) {
    var pending: ArraySlice<String> = [root == "." ? "" : root.hasSuffix("/") ? root : root + "/"]
    var paths: [String] = []
    while paths.count < foldersMax, let folder = pending.popFirst() {
      let names: [String] = BuildFiles.names(in: folder + ".")
      if !paths.isEmpty, names.contains(where: { $0 == "pyvenv.cfg" || $0 == "conda-meta" || $0.hasSuffix(".dist-info") }) {
        // `python -m venv .` makes an environment of the project's own folder.
        if names.contains("pyvenv.cfg"), ProjectOptions.conventionalFiles.map({ folder + $0 }).contains(where: BuildFiles.exists) {
          paths.append(folder)
        }
        continue
      }
      paths.append(folder)
      for name in names where !name.hasPrefix(".") && !skippedFolders.contains(name) {
        var status: stat = stat()
        if lstat(folder + name, &status) == 0, status.st_mode & S_IFMT == S_IFDIR { pending.append(folder + name + "/") }
      }
    }
    return (paths, pending.isEmpty)
  }

  /// The files that look like templates, nearest first. A Compose file stands for everything below it.
  static func templates(below root: String) -> (files: [String], folders: [String], isComplete: Bool) {
    let search: (paths: [String], isComplete: Bool) = folders(below: root)
    var files: [String] = []
    var composed: [String] = []
    for folder in search.paths where files.count <= templatesMax && !composed.contains(where: folder.hasPrefix) {
      let names: [String] = BuildFiles.names(in: folder + ".").filter { !$0.hasPrefix(".") }
      if let compose = ProjectOptions.composeFiles.first(where: names.contains), folder != "", folder != "../" {
        files.append(folder + compose)
        composed.append(folder)
        continue
      }
      files += FrameworkProject.markers.map { folder + $0.name }.filter(BuildFiles.exists)
      let service: String? = ProjectOptions.serviceFiles.first { names.contains($0) && ProjectOptions.isProjectFile(folder + $0) }
      files += names.filter { $0 == service || looksLikeTemplate(folder + $0) }.map { folder + $0 }
    }
    return (Array(files.prefix(templatesMax)), search.paths, search.isComplete && files.count <= templatesMax)
  }

  static func looksLikeTemplate(_ file: String) -> Bool {
    guard ["yaml", "yml", "json", "template", "cfn", "sam", "txt", ""].contains(URL(fileURLWithPath: file).pathExtension.lowercased()),
      let bytes = try? NamedFile.read(file, bytesMax: fileBytesMax).get()
    else { return false }
    let data: Data = Data(bytes)
    func has(_ text: String) -> Bool { data.range(of: Data(text.utf8)) != nil }
    guard has("AWS::"), has("Resources"), !has("\0") else { return false }
    // The output of `sam package` names its code by a hash.
    return String(decoding: bytes, as: UTF8.self).range(of: #"CodeUri: s3://\S*[0-9a-f]{32}"#, options: .regularExpression) == nil
  }
}
