// The processors and the memory that this process may use, which in a container are less than the machine has.
import Foundation

public struct MachineLimits: Equatable, Sendable {
  /// The least of the online processors, the affinity mask, and the CPU quotas rounded up.
  var processors: Int
  /// The least memory limit of the process's control group and its ancestors; nil if there is none.
  public var memoryBytes: Int?

  /// Read once, so that a reload does not see a change that only a restart could apply.
  public static let current: MachineLimits = MachineLimits(online: ProcessInfo.processInfo.activeProcessorCount) { path in
    (try? NamedFile.read(path, bytesMax: 1 << 20).get()).map { String(decoding: $0, as: UTF8.self) }
  }

  /// - Parameter read: the text of a file in /proc or /sys; nil if there is none.
  init(online: Int, read: (String) -> String?) {
    func numbers(_ path: String) -> [Int?] { (read(path) ?? "").split(whereSeparator: \.isWhitespace).map { Int($0) } }
    func quota(_ words: [Int?]) -> Int? {
      guard words.count == 2, let time = words[0], let period = words[1], time > 0, period > 0 else { return nil }
      return (time - 1) / period + 1
    }
    let groups = read("/proc/self/cgroup") ?? ""
    let unified = MachineLimits.folders(of: "", in: groups, under: "/sys/fs/cgroup")
    let cpu = MachineLimits.folders(of: "cpu", in: groups, under: "/sys/fs/cgroup/cpu")
    let memory = MachineLimits.folders(of: "memory", in: groups, under: "/sys/fs/cgroup/memory")
    var counts: [Int?] = [online, MachineLimits.affinity(read("/proc/self/status") ?? "")]
    counts += unified.map { quota(numbers($0 + "/cpu.max")) }
    counts += cpu.map { quota(numbers($0 + "/cpu.cfs_quota_us") + numbers($0 + "/cpu.cfs_period_us")) }
    processors = max(1, counts.compactMap(\.self).min() ?? 1)
    let files = unified.flatMap { [$0 + "/memory.max", $0 + "/memory.high"] } + memory.map { $0 + "/memory.limit_in_bytes" }
    memoryBytes = files.flatMap(numbers).compactMap(\.self).filter { $0 > 0 }.min()
  }

  /// The folder of the process's group and those of its ancestors (cgroups(7)). In a container the mount point is the group itself.
  /// - Parameter controller: empty for cgroup v2.
  private static func folders(of controller: Substring, in groups: String, under root: String) -> [String] {
    let lines = groups.split(separator: "\n").map { $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false) }
    let path = lines.first { $0.count == 3 && $0[1].split(separator: ",", omittingEmptySubsequences: false).contains(controller) }?[2]
    let parts = (path ?? "").split(separator: "/")
    return (0...parts.count).map { depth in ([root] + parts.prefix(depth).map(String.init)).joined(separator: "/") }
  }

  /// The number of bits in `Cpus_allowed` (proc_pid_status(5)).
  private static func affinity(_ status: String) -> Int? {
    let label = "Cpus_allowed:"
    let mask = status.split(separator: "\n").first { $0.hasPrefix(label) }?.dropFirst(label.count)
    return mask?.reduce(0) { $0 + ($1.hexDigitValue?.nonzeroBitCount ?? 0) }
  }
}
