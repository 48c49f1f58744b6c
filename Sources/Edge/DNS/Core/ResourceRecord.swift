// The kinds of DNS records that a node serves or sends in an update.
import Runtime

public enum RecordType: UInt16, Sendable {
  case a = 1
  case nameserver = 2
  case startOfAuthority = 6
  case text = 16
  case aaaa = 28
  case incrementalTransfer = 251
  case transfer = 252
  case any = 255
}

public enum RecordData: Equatable, Sendable {
  /// The port is ignored.
  case address(SocketAddress)
  case nameserver(DomainName)
  case startOfAuthority(zone: DomainName, primary: DomainName, negativeTTL: UInt32)
  /// At most 255 bytes.
  case text(String)

  var type: RecordType {
    switch self {
    case .address(let address): address.isIPv4 ? .a : .aaaa
    case .nameserver: .nameserver
    case .startOfAuthority: .startOfAuthority
    case .text: .text
    }
  }
}

struct ResourceRecord: Equatable, Sendable {
  let ttl: UInt32
  let data: RecordData
}
