// Distinguishes a data folder in its original location from a copy, whether made file by file or as part of a machine image.
import Glibc
import Runtime

public struct FolderPlace: Equatable {
  /// The inode, host name and machine id. It survives a reboot.
  public let host: UInt64
  /// The inode, device and running kernel. It survives the replacement of a container. Nil if the kernel has no boot id.
  let boot: UInt64?

  public init(of status: stat) {
    func text(_ path: String) -> String { String(decoding: (try? NamedFile.read(path, bytesMax: 4_096).get()) ?? [], as: UTF8.self) }
    host = StableHash.hash("\(status.st_ino) \(MachineDefaults.hostName ?? "") \(text("/etc/machine-id"))")
    let kernel = text("/proc/sys/kernel/random/boot_id")
    boot = kernel.isEmpty ? nil : StableHash.hash("\(status.st_ino) \(status.st_dev) \(kernel)")
  }

  /// Reads what `lines` wrote.
  public init?(_ values: [Substring: Substring]) {
    guard let host = values["place"].flatMap({ UInt64($0) }) else { return nil }
    (self.host, boot) = (host, values["boot"].flatMap { UInt64($0) })
  }

  public var lines: String { "place \(host)\n" + (boot.map { "boot \($0)\n" } ?? "") }

  public func matches(_ other: FolderPlace?) -> Bool { host == other?.host || boot != nil && boot == other?.boot }
}
