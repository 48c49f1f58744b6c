// The admin API's requests about backups, restores and dead members.
import Proxy
import Runtime

/// The methods block.
public protocol Maintenance: Sendable {
  var warnings: [String] { get }

  func prepareBackup() -> JSONValue
  func resumeTriggers() -> LocalResponse
  func forget(member name: String) -> LocalResponse
}

enum MaintenanceAPI {
  static func answer(_ path: AdminPath, _ request: LocalRequest, _ source: any AdminSource) -> AdminApplication.Answer {
    guard let maintenance = source.maintenance else { return .now(.message(503, "This node has no data folder.")) }
    return .later { [body = request.body] send in source.offload { send(response(path, body, maintenance)) } }
  }

  private static func response(_ path: AdminPath, _ body: [UInt8], _ maintenance: any Maintenance) -> LocalResponse {
    if path == .prepareBackup { return AdminViews.response(maintenance.prepareBackup()) }
    if path == .resume { return maintenance.resumeTriggers() }
    guard let json = try? JSONValue.parse(body), json.objectValue?.count == 1, let name = json["name"]?.stringValue, !name.isEmpty else {
      return .message(400, "/members/forget expects {\"name\":NAME}.")
    }
    return maintenance.forget(member: name)
  }
}
