// Changes a zone on another server with dynamic updates (RFC 2136), signed with TSIG (RFC 8945).
import CLDNS
import Runtime

public struct ZoneUpdater: Sendable, Equatable {
  public enum Change: Sendable {
    case add(DomainName, RecordData, ttl: UInt32)
    case remove(DomainName, RecordData)
    case removeAll(DomainName, RecordType)
  }

  public struct Failure: Error, Sendable, CustomStringConvertible {
    public let description: String
  }

  private static let timeoutSeconds: Int = 3
  /// How far the clocks of node and server may differ.
  private static let fudgeSeconds: UInt16 = 300

  public let server: SocketAddress
  public let zone: DomainName
  private let keyName: String
  private let secret: String
  private let algorithm: String

  /// - Parameters:
  ///   - secret: in Base64.
  ///   - algorithm: such as `hmac-sha256`.
  public init(server: SocketAddress, zone: DomainName, keyName: String, secret: String, algorithm: String) {
    (self.server, self.zone, self.keyName, self.secret, self.algorithm) = (server, zone, keyName, secret, algorithm)
  }

  /// Sends the changes over TCP and blocks until the server has applied all of them or none.
  public func apply(_ changes: [Change]) throws(Failure) {
    let update: Packet = message(changes)
    guard ldns_pkt_tsig_sign(update.raw, keyName, secret, ZoneUpdater.fudgeSeconds, algorithm + ".", nil) == LDNS_STATUS_OK else {
      throw Failure(description: "cannot sign the update with the key \(keyName)")
    }
    let wire: [UInt8] = try exchange(update)
    guard let response = Packet(wire: wire), ldns_pkt_id(response.raw) == ldns_pkt_id(update.raw) else {
      throw Failure(description: "\(server) sent a malformed response")
    }
    let code: ldns_pkt_rcode = ldns_pkt_get_rcode(response.raw)
    guard code == LDNS_RCODE_NOERROR else { throw Failure(description: "\(server) rejected the update: \(ZoneUpdater.explain(code))") }
    // The fourth field of a TSIG record is its MAC, which the response's signature covers.
    let mac: UnsafeMutablePointer<ldns_rdf>? = ldns_rr_rdf(ldns_pkt_tsig(update.raw), 3)
    guard ldns_pkt_tsig(response.raw) != nil, ldns_pkt_tsig_verify(response.raw, wire, wire.count, keyName, secret, mac) else {
      throw Failure(description: "the response of \(server) is not signed with the key \(keyName)")
    }
  }

  private func message(_ changes: [Change]) -> Packet {
    let update = Packet()
    ldns_pkt_set_random_id(update.raw)
    ldns_pkt_set_opcode(update.raw, LDNS_PACKET_UPDATE)
    // RFC 2136 §2: the question section names the zone, and the authority section holds the changes.
    update.add(to: LDNS_SECTION_QUESTION, name: zone.wire, type: RecordType.startOfAuthority.rawValue)
    for change in changes {
      switch change {
      case .add(let name, let data, let ttl):
        update.add(to: LDNS_SECTION_AUTHORITY, name: name.wire, type: data.type.rawValue, ttl: ttl, data: data)
      case .remove(let name, let data):
        update.add(to: LDNS_SECTION_AUTHORITY, name: name.wire, type: data.type.rawValue, recordClass: LDNS_RR_CLASS_NONE, data: data)
      case .removeAll(let name, let type):
        update.add(to: LDNS_SECTION_AUTHORITY, name: name.wire, type: type.rawValue, recordClass: LDNS_RR_CLASS_ANY)
      }
    }
    return update
  }

  // SAFETY: the buffer and the response that ldns allocates are freed here, after the response has been copied.
  private func exchange(_ update: Packet) throws(Failure) -> [UInt8] {
    let buffer: UnsafeMutablePointer<ldns_buffer> = ldns_buffer_new(512)
    defer { ldns_buffer_free(buffer) }
    guard ldns_pkt2buffer_wire(buffer, update.raw) == LDNS_STATUS_OK else { throw Failure(description: "cannot encode the update") }
    var address = sockaddr_storage()
    let length: socklen_t = server.fill(&address)
    var (bytes, count): (UnsafeMutablePointer<UInt8>?, Int) = (nil, 0)
    defer { free(bytes) }
    let timeout = timeval(tv_sec: ZoneUpdater.timeoutSeconds, tv_usec: 0)
    guard ldns_tcp_send(&bytes, buffer, &address, length, timeout, &count) == LDNS_STATUS_OK, bytes != nil else {
      throw Failure(description: "\(server) did not respond over TCP")
    }
    return Array(UnsafeBufferPointer(start: bytes, count: count))
  }

  private static func explain(_ code: ldns_pkt_rcode) -> String {
    switch code {
    case LDNS_RCODE_NOTAUTH: "NOTAUTH; check the zone, the key's name, secret and algorithm, and the clock"
    case LDNS_RCODE_REFUSED: "REFUSED; allow the key to update this name"
    case LDNS_RCODE_NOTZONE: "NOTZONE; the name is outside the zone"
    case _: "response code \(code.rawValue)"
    }
  }
}
