// Makes an upstream for a server that a document names by its address.
import APIModel
import Config
import Gateway

extension UpstreamDefinition {
  /// It has the default settings, except that each integration sets its own timeout.
  init(_ server: Backend.Server) throws(CompileFault) {
    let address: String = HostPort(host: server.host, port: server.port).description
    var serverName: String?
    do throws(Quantities.Refusal) {
      _ = try EndpointAddress.parse(address)
      if server.isSecure, let name = server.serverName { serverName = try HostPort.parse("\(try UnicodeHost.ascii(name)):443").host }
    } catch { throw CompileFault(description: "an integration's uri leads to \(server.name), which cannot be reached: \(error.reason)") }
    self.init(name: server.name, address: address)
    // The longest pause that AWS allows in a stream (API Gateway developer guide, "Stream the integration response").
    (timeouts.firstByte, timeouts.idle) = (.zero, .seconds(300))
    if server.isSecure { tls = TLS(verify: !server.skipsVerification, serverName: serverName, trust: server.trustPath) }
  }
}
