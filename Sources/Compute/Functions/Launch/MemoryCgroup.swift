// The cgroup (version 2) below which each function process gets a memory limit that the kernel enforces.
import CProcess
import Glibc

/// A delegated cgroup whose children have the memory controller. The guardian creates and removes the children.
struct MemoryCgroup: Sendable, Equatable {
  /// The child that the node's own processes move to, because a cgroup with controllers for its children cannot have processes.
  private static let nodeLeaf: String = "node"

  let parent: String

  func folder(for identifier: String) -> String { "\(parent)/function-\(identifier)" }

  /// Prepares the node's cgroup if systemd has delegated it (`Delegate=yes`). Any other cgroup is left untouched.
  static func delegated(
    mount: String = "/sys/fs/cgroup", membership: String = Files.text("/proc/self/cgroup"),
    isDelegated: (String) -> Bool = { tg_is_delegated($0) != 0 }
  ) -> MemoryCgroup? {
    guard let line = membership.split(separator: "\n").first(where: { $0.hasPrefix("0::/") }), line != "0::/" else { return nil }
    let own: String = mount + line.dropFirst(3)
    let parent: String = Files.name(own) == nodeLeaf ? Files.parent(own) : own
    let controllers: [Substring] = Files.text("\(parent)/cgroup.controllers").split(whereSeparator: \.isWhitespace)
    guard isDelegated(parent), controllers.contains("memory") else { return nil }
    mkdir("\(parent)/\(nodeLeaf)", 0o755)
    for pid in Files.text("\(parent)/cgroup.procs").split(separator: "\n") {
      Files.write(String(pid), to: "\(parent)/\(nodeLeaf)/cgroup.procs")
    }
    let enabled: String = controllers.contains("pids") ? "+memory +pids" : "+memory"
    return Files.write(enabled, to: "\(parent)/cgroup.subtree_control") ? MemoryCgroup(parent: parent) : nil
  }
}
