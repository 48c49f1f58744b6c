// Finds the grants that the routes of a deployer's stage need: for functions, upstreams, AWS credentials and this node's own listeners.
import APIModel
import AWSWire
import Config
import ControlPlane
import Foundation
import Gateway
import Runtime

/// A compiled stage depends on it, so the stage is compiled again when a grant changes.
struct StageGuard: Hashable, Sendable {
  private struct Address: Hashable {
    let listen: HostPort
    let grant: Grant
    /// Whether every host name counts as this address, because any name can resolve to it.
    var coversNames: Bool = false
  }

  /// Nil for a stage that release 0.2.0 deployed. It is reviewed and not restricted.
  var deployer: Deployer?
  /// Those that the APIs of configuration files call.
  private let upstreams: Set<String>
  private let account: String
  private let addresses: [Address]

  /// - Parameter apis: the deployed APIs of configuration files.
  init(_ node: CompiledNode, apis: some Sequence<DeployedAPI>) {
    let configuration: Configuration = node.configuration
    account = configuration.executeAPI.account
    var upstreams: Set<String> = []
    for case .pool(let name) in apis.flatMap(\.plans).flatMap(\.backends) { upstreams.insert(name) }
    for route in configuration.apis.flatMap(\.routes) {
      if case .upstream(let name) = route.target { upstreams.insert(name) }
      if case .split(let targets) = route.target { upstreams.formUnion(targets.map(\.upstream)) }
    }
    self.upstreams = upstreams
    let admin: Configuration.Admin = configuration.admin
    let restricted: [Configuration.Listener] = configuration.listeners.filter { $0.endpoint != nil || $0.api != nil }
    let coversNames: Bool = !admin.requiresCredentials && ![80, 443].contains(admin.listen.port)
    addresses =
      [Address(listen: admin.listen, grant: .adminAPI, coversNames: coversNames)]
      + restricted.map { Address(listen: $0.address, grant: .privateListeners) }
      + StageGuard.credentialEndpoints.map { Address(listen: $0, grant: .awsCredentials) }
  }

  /// Where the environment tells the node to fetch its credentials.
  private static let credentialEndpoints: [HostPort] = ["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_EC2_METADATA_SERVICE_ENDPOINT"]
    .compactMap { ProcessInfo.processInfo.environment[$0].flatMap(StageGuard.address(ofURL:)) }

  static func address(ofURL text: String) -> HostPort? {
    guard let url = URLComponents(string: text), let host = url.host?.lowercased() else { return nil }
    let port: Int = url.port ?? (url.scheme?.lowercased() == "https" ? 443 : 80)
    return HostPort(host: host.filter { $0 != "[" && $0 != "]" }, port: UInt16(clamping: port))
  }

  func acting(as deployer: Deployer?) -> StageGuard {
    var result: StageGuard = self
    result.deployer = deployer
    return result
  }

  func allows(_ use: GrantUse) -> Bool { deployer?.allows(use) ?? true }

  /// - Parameter isConfigured: whether the configuration file has a function of this name.
  func use(of function: FunctionReference, isConfigured: Bool) -> GrantUse? {
    if isConfigured { return GrantUse(.functions, function.name) }
    if function.isAtAWS && function.account != account { return GrantUse(.awsCredentials) }
    return deployer?.isInScope(function.name) == false ? GrantUse(.functions, function.name) : nil
  }

  func use(of backend: Backend) -> GrantUse? {
    switch backend {
    case .pool(let name): upstreams.contains(name) || deployer?.isInScope(name) == false ? GrantUse(.upstreams, name) : nil
    case .server(let server): use(of: HostPort(host: server.host, port: server.port))
    }
  }

  func use(of target: HostPort) -> GrantUse? {
    let host: String = Grant.normalized(target.host)
    let literal: SocketAddress? = StageGuard.literal(host)
    if StageGuard.isMetadataService(host, literal) { return GrantUse(.awsCredentials) }
    let isLocal: Bool = host == "localhost" || host.hasSuffix(".localhost") || literal.map { $0.isLoopback || $0.isUnspecified } == true
    let match: Address? = addresses.first { address in
      guard address.listen.port == target.port else { return false }
      return isLocal || host == address.listen.host
        || (literal == nil ? address.coversNames : literal == StageGuard.literal(address.listen.host))
    }
    return match.map { GrantUse($0.grant) }
  }

  /// Also reads the short and numeric forms that the system's resolver accepts, such as `127.1`.
  private static func literal(_ host: String) -> SocketAddress? {
    if let address = SocketAddress(host: host, port: 0) { return address.unmapped }
    var parsed: in_addr = in_addr()
    return inet_aton(host, &parsed) == 0 ? nil : SocketAddress(ipv4: UInt32(bigEndian: parsed.s_addr), port: 0)
  }

  /// EC2, ECS and EKS serve credentials in 169.254.0.0/16 (RFC 3927) and fd00:ec2::/32.
  private static func isMetadataService(_ host: String, _ literal: SocketAddress?) -> Bool {
    guard let literal else { return host.prefix { $0 != "." } == "instance-data" }
    return literal.isIPv4 ? literal.ipv4 >> 16 == 0xa9fe : literal.high >> 32 == 0xfd00_0ec2
  }
}

extension FunctionReference {
  /// The default account is a placeholder that no function at AWS has.
  var isAtAWS: Bool { region != nil && account?.contains { $0 != "0" } == true }
}
