// The upstreams of the servers that documents name by their address. Each is compiled once, and keeps its index.
import APIModel
import Config
import Gateway
import Proxy
import Runtime

struct ServerUpstreams {
  /// What an upstream depends on besides its address.
  struct Settings: Equatable {
    let zone: String?
    let isAdaptive: Bool
    let deniedAddresses: Set<AddressRange>?
    let clientCertificate: PEMCertificate?
    /// The upstream that `Backend.Server.pool` names.
    let pool: UpstreamDefinition?
  }

  private(set) var options: [UpstreamOptions] = []
  /// In the order of `options`.
  private var entries: [(server: Backend.Server, settings: Settings)] = []
  private var indexes: [Backend.Server: Int] = [:]

  /// Route plans hold the indexes of their upstreams, so only the last upstream moves: it takes the index of one that is removed.
  mutating func update(
    to servers: [Backend.Server], settings: (Backend.Server) -> Settings,
    compile: (UpstreamDefinition) throws(CompileFault) -> UpstreamOptions
  ) throws(CompileFault) {
    var isUsed: [Bool] = Array(repeating: false, count: entries.count)
    for server in servers {
      let wanted: Settings = settings(server)
      guard let index = indexes[server] else {
        options.append(try ServerUpstreams.options(server, wanted, compile))
        indexes[server] = entries.count
        entries.append((server, wanted))
        isUsed.append(true)
        continue
      }
      // A file of trusted certificates may have changed.
      if !isUsed[index], entries[index].settings != wanted || server.trustPath != nil || server.pool != nil {
        options[index] = try ServerUpstreams.options(server, wanted, compile)
        entries[index].settings = wanted
      }
      isUsed[index] = true
    }
    for index in entries.indices.reversed() where !isUsed[index] {
      entries.swapAt(index, entries.count - 1)
      options.swapAt(index, options.count - 1)
      indexes[entries[index].server] = index
      indexes[entries.removeLast().server] = nil
      options.removeLast()
    }
  }

  private static func options(
    _ server: Backend.Server, _ settings: Settings, _ compile: (UpstreamDefinition) throws(CompileFault) -> UpstreamOptions
  ) throws(CompileFault) -> UpstreamOptions {
    var upstream: UpstreamDefinition = if let pool = settings.pool { pool } else { try UpstreamDefinition(server) }
    upstream.name = server.name
    upstream.tls?.clientPEM = settings.clientCertificate
    if settings.pool != nil { return try compile(upstream) }
    upstream.limits.isAdaptive = settings.isAdaptive
    var compiled: UpstreamOptions = try compile(upstream)
    if let ranges = settings.deniedAddresses {
      compiled.deniedAddresses = Array(ranges)
      compiled.fingerprint ^= UInt64(truncatingIfNeeded: ranges.hashValue)
    }
    return compiled
  }
}
