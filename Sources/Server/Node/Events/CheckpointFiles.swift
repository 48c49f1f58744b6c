// The checkpoints of `tidegate dev`, whose record store ends with each run.
import Config
import Events
import Runtime

/// They are stored with the local server's data, so `--reset` deletes them together with the streams.
struct CheckpointFiles: CheckpointArchive {
  /// A checkpoint can hold a function's whole result, escaped.
  private static let bytesMax: Int = 64 << 20

  /// Nil while the local server has not started.
  let folder: @Sendable () -> String?

  func read(_ key: String) throws -> [UInt8]? { try path(key).flatMap { try DataFile.read($0, bytesMax: CheckpointFiles.bytesMax) } }

  func write(_ key: String, _ bytes: [UInt8]) throws { if let path = path(key) { try DataFile.replace(path, bytes) } }

  private func path(_ key: String) -> String? { folder().map { "\($0)/checkpoint-\(String(StableHash.hash(key), radix: 36))" } }
}
