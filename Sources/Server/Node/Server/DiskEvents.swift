// Owns: where the cache's disk tier lies, and what the log says of it.
import Cache
import Config
import Foundation
import Gateway
import Observability
import Runtime

extension CacheDisk {
  /// nil: nothing is kept on disk.
  init?(_ configuration: Configuration) throws {
    let folder = configuration.node.data + "/cache"
    guard let bytes = configuration.cache.diskBytes, bytes > 0 else {
      // What an earlier life has left there hears of no purge from now on; without its history it counts as gone.
      unlink(CacheDisk.purges(beside: folder))
      return nil
    }
    try FileManager.default.createDirectory(atPath: configuration.node.data, withIntermediateDirectories: true)
    // Checked with the configuration: 32 bytes in base64.
    let key = configuration.cache.diskKey.flatMap { Base64Text.decode($0) }
    self.init(folder: folder, bytes: UInt64(bytes), cipher: key.map { DiskCipher(key: Array($0)) })
  }
}

enum DiskEvents {
  static func writer(to log: NodeLog) -> @Sendable (DiskReport) -> Void {
    { report in
      switch report {
      case .on(let isEmpty): log.info("the disk cache is on", ["empty": .bool(isEmpty)])
      case .off(let fault, let wait, _):
        log.error(
          "the disk cache is off; requests are served without it",
          ["reason": .string(fault.description), "retry_after_seconds": JSONValue(Double(wait) / 1e9)])
      case .setAside(let path, let fault):
        log.error(
          "disk cache files are unusable and were set aside",
          ["folder": .string(path), "reason": .string(fault.description)])
      }
    }
  }
}
