// Makes an upstream for a server that a document names by its address.
import Config
import Gateway
import Runtime

extension Configuration.Upstream {
  /// A server that a document names: all as an upstream has it by default, but for how long it may take, which each integration says.
  init(_ server: Backend.Server) throws(CompileFault) {
    let host = server.host.contains(":") ? "[\(server.host)]" : server.host
    var members: [(String, OrderedJSON)] = [("endpoints", .list([.text("\(host):\(server.port)")]))]
    // A pause as long as the service allows a stream (API Gateway developer guide, "Stream the integration response").
    members.append(("timeouts", .object([("first_byte", .text("0")), ("idle", .text("5m"))])))
    if server.isSecure {
      var tls: [(String, OrderedJSON)] = [("verify", .flag(!server.skipsVerification))]
      if let name = server.serverName { tls.append(("server_name", .text(name))) }
      if let path = server.trustPath { tls.append(("trust", .text(path))) }
      members.append(("tls", .object(tls)))
    }
    var checker = ConfigurationChecker(file: "", environment: [:], checkFiles: false)
    // JSON is YAML.
    guard let tree = try? YAMLTree.compose(Array(OrderedJSON.object(members).written().utf8), limits: YAMLLimits()),
      let section = checker.check(tree, .section(ConfigurationTable.upstream), at: "").section, checker.faults.isEmpty
    else {
      let reason = checker.faults.first?.reason ?? "it is not an address"
      throw CompileFault(description: "an integration's uri leads to \(server.name), which cannot be reached: \(reason)")
    }
    self = UpstreamBuilder(name: server.name, section: section).upstream()
  }
}
