// Lets other commands find the `tidegate dev` of the current project.
import Builds
import Config
import Foundation
import Functions
import Node
import Runtime

/// The record of one process. It counts only while that process holds a lock on its file.
public struct RunningDev: Codable {
  /// Where it was started, and where its template is.
  let folders: [String]
  let address: String
  /// The generated configuration, with the admin token.
  public let configuration: String
  let stage: String?

  private static var folder: String { ProjectData.root + "/running" }

  init(_ options: DevOptions) {
    folders =
      [BuildFiles.absolute("."), options.projectFolder] + options.optionalPrograms.map { BuildFiles.parent(BuildFiles.absolute($0)) }
    (address, configuration, stage) = (options.localAddress(ofAPI: 0), options.dataFolder + "/tidegate.json", options.stage)
  }

  /// The one whose folder is the current one or its nearest parent.
  /// - Parameter orOnly: if there is none, and the user runs exactly one elsewhere, take that.
  public static func find(orOnly: Bool) -> RunningDev? {
    let all: [RunningDev] = BuildFiles.names(in: folder).compactMap { name in
      let (path, descriptor): (String, Int32) = ("\(folder)/\(name)", open("\(folder)/\(name)", O_RDONLY | O_CLOEXEC))
      defer { close(descriptor) }
      guard let record = try? JSONDecoder().decode(RunningDev.self, from: Data((BuildFiles.text(path) ?? "").utf8)) else { return nil }
      guard flock(descriptor, LOCK_SH | LOCK_NB) == 0 else { return record }
      unlink(path)
      return nil
    }
    for place in sequence(first: BuildFiles.absolute("."), next: { $0 == "/" ? nil : BuildFiles.parent($0) }) {
      if let found = all.last(where: { $0.folders.contains(place) }) { return found }
    }
    return orOnly && all.count == 1 ? all[0] : nil
  }

  /// The compiler's settings for `configuration`.
  public var mode: DevelopmentMode {
    DevelopmentMode(file: nil, rootStage: stage, functions: .init()) { _, _, _ in preconditionFailure("this mode only compiles") }
  }

  private static var ownFile: String { "\(folder)/\(getpid()).json" }

  /// Without a writable state folder, other commands need `--address`.
  func publish() {
    try? ProjectData.makePrivateFolder(RunningDev.folder)
    let descriptor: Int32 = open(RunningDev.ownFile, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard flock(descriptor, LOCK_EX | LOCK_NB) == 0, let bytes = try? Array(JSONEncoder().encode(self)) else { return }
    _ = write(descriptor, bytes, bytes.count)
  }

  static func withdraw() { unlink(ownFile) }

  /// The file is not in the current folder, so its paths are made absolute.
  func store(_ node: JSONValue) {
    func absolute(_ value: JSONValue, key: String) -> JSONValue {
      if ["values", "parameters", "variables", "environment"].contains(key) { return value }
      if let path = value.stringValue, ["template", "openapi", "code"].contains(key) { return .string(BuildFiles.absolute(path)) }
      if let items = value.arrayValue { return .array(items.map { absolute($0, key: "") }) }
      guard let members = value.objectValue else { return value }
      return .object(members.map { JSONMember($0.name, absolute($0.value, key: $0.name)) })
    }
    try? BuildFiles.write(absolute(node, key: "").literalConfigurationText, to: configuration)
  }
}
