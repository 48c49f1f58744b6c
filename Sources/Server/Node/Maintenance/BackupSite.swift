// What `tidegate backup` learns from a node's surroundings, and leaves there, without the node's help.
import ClusterServices
import Config

public enum BackupSite {
  /// Empty; only its modification time is used, so root may write it for a node that runs as another user.
  private static let fileName: String = "last-backup"

  public static func recordSuccess(data: String) throws { try DataFile.replace(data + "/" + fileName, []) }

  /// Seconds since 1970; nil if no backup was taken here.
  static func lastSuccess(data: String) -> Int? { (try? DataFile.status(data + "/" + fileName))?.st_mtim.tv_sec }

  /// The name of a node of the cluster that responds.
  public static func runningMember(_ configuration: Configuration) throws -> String? {
    try configuration.cluster.flatMap { try ClusterService.runningMember($0, data: configuration.node.data) }
  }
}
