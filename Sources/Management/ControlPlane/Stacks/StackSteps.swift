// The progress of a stack's operation.
import APIModel
import Runtime

/// What the current phase of an operation has done, for its next attempt.
struct StackSteps: JSONRecord {
  /// The `RetainResources` of a deletion.
  var retained: [String] = []
  var attempts: Int?
  /// The error that ended the previous attempt.
  var interruption: String?
  var imports: [String] = []
  var exports: [String] = []
  /// By logical id.
  var publishedLayers: [String: Bool] = [:]
  /// By API id, as are the next two.
  var editedAPIs: [String: Bool] = [:]
  var implicitDeployments: [String: String] = [:]
  var snapshots: [String: [String: Bool]] = [:]
  /// Set by the commit: the `OwnedResource.text` of what is left to delete.
  var obsolete: [String]?
  /// Why a step of the rollback has failed.
  var failure: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("retained", &retained, omitEmpty: true)
    map("attempts", &attempts)
    map("interruption", &interruption)
    map("imports", &imports, omitEmpty: true)
    map("exports", &exports, omitEmpty: true)
    map("layers", &publishedLayers, omitEmpty: true)
    map("edited", &editedAPIs, omitEmpty: true)
    map("deployments", &implicitDeployments, omitEmpty: true)
    map("snapshots", &snapshots, omitEmpty: true)
    map("obsolete", &obsolete)
    map("failure", &failure)
  }
}
