// Holds a starting node back until it has the cluster's records. Client connections wait in the listen queue meanwhile.
import MasterProcess
import Records

enum RecordStartup {
  /// On the main thread.
  /// - Returns: false if the node was told to stop meanwhile.
  static func catchUp(_ replica: RecordReplica, master: MasterLink) -> Bool {
    master.status("catching up with the cluster's records")
    var isCancelled: Bool = false
    replica.lifecycle.catchUp {
      isCancelled = master.isToldToStop
      return isCancelled
    }
    return !isCancelled
  }
}
