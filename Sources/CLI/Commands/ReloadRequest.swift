// The request of `tidegate reload`, whose variables may be newer than those of the running node.
import Config
import Foundation
import MasterProcess
import Runtime

enum ReloadRequest {
  private static let secondsForNewToken: Int = 20

  /// A node refuses an admin token that it has yet to load. As systemd's `ExecReload`, the command then reloads it by a signal first.
  static func send(_ target: String, by client: AdminClient) throws(AdminClient.Failure) -> AdminClient.Answer {
    var answer: AdminClient.Answer = try client.post(target)
    guard answer.status == 401, let master = ProcessInfo.processInfo.environment["MAINPID"].flatMap({ Int32($0) }), master > 1,
      kill(master, SIGHUP) == 0
    else { return answer }
    for _ in 0..<secondsForNewToken where answer.status == 401 {
      Thread.sleep(forTimeInterval: 1)
      answer = try client.post(target)
    }
    return answer
  }

  /// The configuration's variables that this command's environment sets to another value than the node's does. A reload cannot change
  /// them. Empty if the node's process is not visible to this user.
  static func variablesNeedingRestart(_ configuration: Configuration) -> [String] {
    let secrets: [String: String] = SecretsFile(besides: configuration.file).variables ?? [:]
    guard let bytes = try? NamedFile.read(configuration.file, bytesMax: Configuration.fileBytesMax).get() else { return [] }
    let text: String = String(decoding: bytes, as: UTF8.self)
    let named: Set<Substring> = Set(text.split(separator: "${").dropFirst().map { $0.prefix { $0 != "}" && $0 != ":" } })
    let own: [String: String] = ProcessInfo.processInfo.environment.filter { secrets[$0.key] == nil && named.contains($0.key[...]) }
    guard !own.isEmpty, let address = SocketAddress(configuration.admin.listen.description), let node = AddressOwner.find(address),
      let environment = ProcFile.read("/proc/\(node.pid)/environ")
    else { return [] }
    let assignments: Set<String> = Set(environment.split(separator: 0).map { String(decoding: $0, as: UTF8.self) })
    return own.filter { !assignments.contains("\($0.key)=\($0.value)") }.keys.sorted()
  }
}
