// The addresses that objects in Kubernetes must not make a node call: its admin and private listeners, and link-local services.
import APIModel
import Config
import Foundation
import Runtime

struct ReservedAddresses: Sendable {
  static let reason: String = "is link-local, or an admin or private listener of the node"
  /// Cloud providers have their metadata services here.
  private static let ranges: [AddressRange] = ["169.254.0.0/16", "fe80::/10", "fd00:ec2::/32"].compactMap { AddressRange($0) }

  private let listeners: [HostPort]

  init(listeners: [HostPort]) { self.listeners = listeners }

  init(_ configuration: Configuration) {
    self.init(listeners: [configuration.admin.listen] + configuration.listeners.filter { $0.endpoint != nil }.map(\.address))
  }

  func contains(_ given: SocketAddress) -> Bool {
    let address: SocketAddress = given.unmapped
    let isLocal: Bool = address.isLoopback || address.isUnspecified
    return ReservedAddresses.ranges.contains { $0.contains(address) }
      || listeners.contains { $0.port == address.port && (isLocal || SocketAddress(host: $0.host, port: $0.port) == address) }
  }

  /// Names other than `localhost` are not resolved. The admin listener refuses requests that carry such a name.
  func contains(url text: String) -> Bool {
    guard let url = URLComponents(string: text), let name = url.host?.lowercased().trimmingCharacters(in: ["[", "]", "."]) else {
      return false
    }
    let port: UInt16 = UInt16(clamping: url.port ?? (url.scheme?.lowercased() == "https" ? 443 : 80))
    return SocketAddress(host: ("." + name).hasSuffix(".localhost") ? "127.0.0.1" : name, port: port).map(contains) ?? false
  }
}
