// Makes an upstream for a server that a document names by its address.
import APIModel
import Config
import ControlPlane
import Gateway
import Runtime

extension UpstreamDefinition {
  /// A server that a document names: all as an upstream has it by default, but for how long it may take, which each integration says.
  init(_ server: Backend.Server) throws(CompileFault) {
    let host = server.host.contains(":") ? "[\(server.host)]" : server.host
    // A pause as long as the service allows a stream (API Gateway developer guide, "Stream the integration response").
    var settings: JSONValue = ["endpoints": ["\(host):\(server.port)"], "timeouts": ["first_byte": "0", "idle": "5m"]]
    if server.isSecure {
      settings[at: "tls"] = ["verify": .bool(!server.skipsVerification)]
      settings[at: "tls"][text: "server_name"] = server.serverName
      settings[at: "tls"][text: "trust"] = server.trustPath
    }
    var checker = ConfigurationChecker(file: "", environment: [:], checkFiles: false)
    // JSON is YAML.
    guard let tree = try? YAMLTree.compose(Array(settings.configurationText.utf8), limits: YAMLLimits()),
      let section = checker.check(tree, .section(ConfigurationTable.upstream), at: "").section, checker.faults.isEmpty
    else {
      let reason = checker.faults.first?.reason ?? "it is not an address"
      throw CompileFault(description: "an integration's uri leads to \(server.name), which cannot be reached: \(reason)")
    }
    self = UpstreamBuilder(name: server.name, section: section).upstream()
  }
}
