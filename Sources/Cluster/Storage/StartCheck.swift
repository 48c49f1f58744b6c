// The checks before a node opens its data folder for writing: enough file descriptors, and readable stores. A node that started without a
// store would serve without its keys, quotas or deployments, and later overwrite them.
import Cache
import Config
import Foundation
import Proxy

public enum StartCheck {
  /// Why the node does not start, as a whole message.
  public struct Fault: Error, CustomStringConvertible {
    public let description: String

    public init(description: String) {
      self.description = description
    }
  }

  /// Descriptors that a node needs besides those of its workers: stores, logs, gossip, and room for a few connections.
  private static let descriptorsBase: Int = 96
  /// Descriptors of one worker besides its listening sockets.
  private static let descriptorsPerWorker: Int = 6

  /// One error message for each reason not to start. Writes nothing.
  public static func refusals(_ configuration: Configuration, _ survey: StoreSurvey) -> [String] {
    let needed = descriptorsBase + configuration.node.workers * (descriptorsPerWorker + configuration.listeners.count)
    let limit = DescriptorBudget.processLimit
    guard limit >= needed else {
      return [
        "the limit on open files is \(limit), but this node needs at least \(needed) file descriptors. The data folder was not changed. "
          + "Raise the hard limit (ulimit -n, or LimitNOFILE in systemd), or lower node.workers."
      ]
    }
    return storeRefusals(survey)
  }

  /// One error message for each store that cannot be read or is newer than this build.
  public static func storeRefusals(_ survey: StoreSurvey) -> [String] {
    // The disk cache stays off while its folder is unreadable, and keeps its files.
    let unreadable = StoredFormat.all.filter { $0.name != "cache" }.compactMap { store -> String? in
      do throws(DataFile.Fault) { try check(store.name, survey) } catch { return error.refusal }
      return nil
    }
    return unreadable.isEmpty ? survey.refusals : unreadable
  }

  private static func check(_ store: String, _ survey: StoreSurvey) throws(DataFile.Fault) {
    let path: String = survey.folder + "/" + store
    guard try DataFile.status(path) != nil, try checkReadable(path) else { return }
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else { throw DataFile.Fault("cannot list \(path)") }
    // Another process that uses the database may delete files meanwhile.
    for name in names {
      // No store has subfolders, but a volume of its own has `lost+found`.
      guard let status = try DataFile.status(path + "/" + name), status.st_mode & S_IFMT != S_IFDIR else { continue }
      _ = try checkReadable(path + "/" + name)
    }
    guard store != StoredFormat.metrics.name, let fault = survey.faults[store], fault.kind != .corrupt else { return }
    throw DataFile.Fault("cannot read \(path): \(fault.message)")
  }

  /// - Returns: whether `path` is a folder.
  private static func checkReadable(_ path: String) throws(DataFile.Fault) -> Bool {
    let file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard file >= 0 else { throw DataFile.Fault(cannot: "read", path) }
    defer { close(file) }
    var status = stat()
    return fstat(file, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
  }
}
