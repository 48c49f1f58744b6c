// `tidegate explain`: prints what a node would do with a request.
import APIModel
import Admin
import Config
import Foundation
import Node
import Runtime

extension NodeCommands {
  /// The files decide, so that an edit can be checked before a reload. The running node decides for what no file defines.
  /// - Parameter isLive: asks only the running node.
  /// - Returns: an exit code: 0 where something takes the request.
  public static func explain(
    _ typed: TypedRequest, configuration path: String, isLive: Bool, json: Bool, development: DevelopmentMode? = nil
  ) -> Int32 {
    guard let (configuration, _) = load(path) else { return 1 }
    var served: JSONValue?
    if isLive || configuration.kubernetes != nil || !configuration.admin.deployers.isEmpty || typed.apiKey != nil || typed.caller != nil {
      do throws(AdminClient.Failure) {
        served = try AdminClient(configuration, timeoutSeconds: isLive ? 10 : 3).json(AdminPath.explain.rawValue, posting: typed.json)
      } catch { if isLive { return fail(error.description) } }
    }
    if let served, isLive || !served.isTrue("from_files") { return show(explanation: served, json: json) }
    let compiled: CompiledConfiguration
    do throws(CompileFault) { compiled = try SnapshotCompiler(development: development).compile(files: configuration) } catch {
      return fail(error.lines(path).joined(separator: "\n"))
    }
    do throws(Quantities.Refusal) {
      let code: Int32 = show(explanation: try RequestExplainer(files: compiled).explain(typed), json: json)
      if code != 0, served?.isTrue("routed") == true { complain("note: the running node has a route for this request; see --live") }
      if code != 0, served == nil, configuration.kubernetes != nil || !configuration.admin.deployers.isEmpty {
        complain("note: no running node responded, so `explain` reads only the configuration and its stacks; --live shows why")
      }
      return code
    } catch { return served.map { show(explanation: $0, json: json) } ?? fail(error.reason) }
  }

  private static func show(explanation: JSONValue, json: Bool) -> Int32 {
    let steps: [(name: String, step: JSONValue)] = explanation[at: "steps"].elements.map { ($0[text: "name"] ?? "", $0) }
    if json {
      print(JSONValue.object(steps.map { JSONMember($0.name, $0.step[at: "value"]) }).text(.pretty))
    } else {
      let width: Int = steps.reduce(12) { max($0, $1.name.count) }
      for (name, step) in steps { print(name.padding(toLength: width, withPad: " ", startingAt: 0), step[text: "text"] ?? "") }
    }
    return explanation.isTrue("routed") ? 0 : 1
  }
}
