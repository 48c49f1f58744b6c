// Remembers when users and roles were removed, so that their temporary credentials stay invalid if a name is used again.
import Admin
import Config
import Foundation
import Runtime

/// The file has the line `format 1`, a line `configured KIND/NAME` for each user and role of the configuration, and a line
/// `removed KIND/NAME NANOSECONDS` for each recent removal. The configured names show what was removed while the node was stopped.
/// Functions' credentials do not expire, so the roles of files have two more kinds of line: `filed NAME` and `retired NAME NANOSECONDS`.
struct IdentityRemovals: Sendable {
  /// Where a name is defined. The first of these hides the others.
  enum Source: Sendable { case configuration, adminAPI, stack }

  private struct Contents: Equatable, Sendable {
    let configured: Set<String>
    let filed: Set<String>
    let retired: [String: WallTime]
    let removed: [String: WallTime]

    var lines: [String] {
      let names: [String] = configured.map { "configured \($0)" } + filed.map { "filed \($0)" }
      return names + retired.map { "retired \($0.key) \($0.value.nanoseconds)" }
        + removed.map { "removed \($0.key) \($0.value.nanoseconds)" }
    }
  }

  static let fileName: String = "iam-names"
  private static let bytesMax: Int = 16 << 20
  private static let retiredRolesMax: Int = 10_000

  /// By `KIND/NAME`.
  private(set) var times: [String: WallTime] = [:]
  /// By name: when a role last left the configuration and its stacks.
  private(set) var retiredRoles: [String: WallTime] = [:]
  private var filedRoles: Set<String> = []
  private var sources: [String: Source] = [:]
  /// What the file holds. Nil until it has been read.
  private var stored: Contents?

  private var contents: Contents {
    Contents(configured: Set(sources.filter { $0.value == .configuration }.keys), filed: filedRoles, retired: retiredRoles, removed: times)
  }

  /// Notes which names have disappeared or changed hands since the last call, and stores that. After an error, `times` is still current.
  mutating func update(_ current: [String: Source], filedRoles roles: Set<String>, in folder: String, now: WallTime) throws(DataFile.Fault)
  {
    let path: String = folder + "/" + IdentityRemovals.fileName
    var failure: DataFile.Fault?
    if stored == nil {
      do { try load(path) } catch { failure = error }
    }
    // A stack's role is still the same role when the operator adds policies to it.
    for (name, source) in sources where current[name] == nil || current[name] != source && source != .stack { times[name] = now }
    sources = current
    times = times.filter { now < $0.value + .seconds(IdentityRequests.sessionSecondsMax) }
    for name in filedRoles.subtracting(roles) { retiredRoles[name] = now }
    filedRoles = roles
    if retiredRoles.count > IdentityRemovals.retiredRolesMax {
      for oldest in retiredRoles.sorted(by: { $0.value > $1.value }).dropFirst(IdentityRemovals.retiredRolesMax) {
        retiredRoles[oldest.key] = nil
      }
    }
    if let failure { throw failure }
    let wanted: Contents = contents
    guard wanted != stored else { return }
    // If this fails, the write reports it.
    try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    try DataFile.replace(path, Array((["format 1"] + wanted.lines.sorted()).map { $0 + "\n" }.joined().utf8))
    stored = wanted
  }

  private mutating func load(_ path: String) throws(DataFile.Fault) {
    let bytes: [UInt8] = try DataFile.read(path, bytesMax: IdentityRemovals.bytesMax) ?? []
    let lines: [String] = String(decoding: bytes, as: UTF8.self).split(separator: "\n").dropFirst().map { String($0) }
    for line in lines {
      let words: [String] = line.split(separator: " ").map { String($0) }
      if words.count == 2, words[0] == "configured" { sources[words[1]] = .configuration }
      if words.count == 2, words[0] == "filed" { filedRoles.insert(words[1]) }
      if words.count == 3, words[0] == "retired", let time = UInt64(words[2]) {
        retiredRoles[words[1]] = max(WallTime(nanoseconds: time), retiredRoles[words[1]] ?? .zero)
      }
      if words.count == 3, words[0] == "removed", let time = UInt64(words[2]) {
        times[words[1]] = max(WallTime(nanoseconds: time), times[words[1]] ?? .zero)
      }
    }
    stored = contents
  }
}
