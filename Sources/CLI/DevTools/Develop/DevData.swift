// Gives the admin API and the web page access to the data resources of `tidegate dev`.
import APIModel
import Admin
import Builds
import CloudFormation
import Functions
import Node
import Proxy
import Runtime

final class DevData: DevelopmentData {
  private struct Created: Sendable {
    var logicalIDs: Set<String> = []
    var identifiers: Set<String> = []
  }

  /// The attributes that hold content and not a name.
  private static let secretAttributes: Set<String> = ["Value", "ClientSecret"]
  /// The functions of Programs/server/contents.py.
  private static let operations: [AdminPath: String] = [.localData: "read", .sendLocalMessage: "send", .purgeLocalData: "purge"]

  private let server: LocalServer?
  private let created: Locked<Created> = Locked(Created())

  init(_ aws: LocalAWS?) { server = aws?.target == .local ? aws?.server : nil }

  var isBrowsable: Bool { server != nil }
  var identifiers: Set<String> { created.withLock { $0.identifiers } }

  func use(_ outcomes: [LocalResources.Outcome], custom: CustomResources) {
    let names: [String] = outcomes.flatMap { outcome -> [String] in
      outcome.attributes.compactMap { DevData.secretAttributes.contains($0.key) ? nil : $0.value }
    }
    let current: Created = Created(logicalIDs: custom.logicalIDs.union(outcomes.map(\.resource.logicalID)), identifiers: Set(names))
    created.withLock { $0 = current }
  }

  func resolves(_ finding: TemplateFinding) -> Bool {
    guard case .unusedResources(let logicalIDs) = finding.topic else { return false }
    return created.withLock { $0.logicalIDs.isSuperset(of: logicalIDs) }
  }

  func respond(to path: AdminPath, _ body: JSONValue) -> LocalResponse {
    guard let server, let operation = DevData.operations[path] else {
      return .message(404, "Local data is that of the built-in AWS server, which is not in use.")
    }
    // Opening the page must not install and start a server that the project has never needed.
    guard server.hasData || server.hasFailed else {
      return body.members.isEmpty ? AdminViews.response(["resources": []]) : .message(422, "This project has no local resources.")
    }
    do throws(FunctionError) {
      return AdminViews.response(try server.call(operation, body))
    } catch { return .message(422, error.description) }
  }
}
