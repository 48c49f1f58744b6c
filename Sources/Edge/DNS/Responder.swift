// Turns one DNS query into its response. It answers only from the zone and never recurses.
import CLDNS
import Runtime

/// What became of a query. The raw value is a metric label.
public enum QueryResult: String, CaseIterable, Sendable {
  case answered, refused, malformed, truncated, dropped
}

public struct Responder {
  /// Longer queries are dropped.
  static let queryBytesMax: Int = 1_232
  private static let headerBytes: Int = 12
  /// RFC 1035 §2.3.4.
  private static let plainDatagramBytesMax: Int = 512

  private var random: SeededRandom

  public init(seed: UInt64) { random = SeededRandom(seed: seed) }

  /// Returns no bytes for what must not be answered: a response, or something that is no DNS message.
  ///
  /// - Parameter truncates: send no records, so that the client repeats the query over TCP.
  public mutating func respond(
    to wire: [UInt8], from zone: Zone, challenges: [DomainName: [String]], isDatagram: Bool, truncates: Bool = false
  ) -> (bytes: [UInt8]?, result: QueryResult) {
    guard (Responder.headerBytes...Responder.queryBytesMax).contains(wire.count), wire[2] & 0x80 == 0 else { return (nil, .malformed) }
    let query: Packet? = Packet(wire: wire)
    let response: Packet = Responder.emptyResponse(to: wire, query)
    func failure(_ code: ldns_pkt_rcode, _ result: QueryResult) -> ([UInt8]?, QueryResult) {
      ldns_pkt_set_rcode(response.raw, UInt8(code.rawValue))
      return (response.wire, result)
    }
    guard ldns_pkt_get_opcode(response.raw) == LDNS_PACKET_QUERY else { return failure(LDNS_RCODE_NOTIMPL, .refused) }
    guard let query, ldns_pkt_qdcount(query.raw) == 1, let question = query.question else { return failure(LDNS_RCODE_FORMERR, .malformed) }
    if ldns_pkt_edns_version(query.raw) != 0 {
      // BADVERS is 16 (RFC 6891 §6.1.3).
      ldns_pkt_set_edns_extended_rcode(response.raw, 1)
      return (response.wire, .refused)
    }
    guard UInt32(question.recordClass) == LDNS_RR_CLASS_IN.rawValue,
      let records = zone.answer(DomainName(wire: question.name), type: question.type, challenges: challenges, random: &random)
    else { return failure(LDNS_RCODE_REFUSED, .refused) }
    ldns_pkt_set_aa(response.raw, true)
    if !truncates {
      for record in records { response.add(record, named: question.name, to: LDNS_SECTION_ANSWER) }
      // RFC 2308 §2.2: the SOA record says for how long the absence may be cached.
      if records.isEmpty { response.add(zone.startOfAuthority, named: zone.name.wire, to: LDNS_SECTION_AUTHORITY) }
      let limit: Int = min(max(Int(ldns_pkt_edns_udp_size(query.raw)), Responder.plainDatagramBytesMax), Responder.queryBytesMax)
      if let bytes = response.wire, !isDatagram || bytes.count <= limit { return (bytes, .answered) }
    }
    let truncated: Packet = Responder.emptyResponse(to: wire, query)
    ldns_pkt_set_aa(truncated.raw, true)
    ldns_pkt_set_tc(truncated.raw, true)
    return (truncated.wire, .truncated)
  }

  /// The header is copied from the bytes, because a malformed query gets a response too.
  private static func emptyResponse(to wire: [UInt8], _ query: Packet?) -> Packet {
    let response = Packet()
    ldns_pkt_set_id(response.raw, UInt16(wire[0]) << 8 | UInt16(wire[1]))
    ldns_pkt_set_qr(response.raw, true)
    ldns_pkt_set_opcode(response.raw, ldns_pkt_opcode(UInt32(wire[2] >> 3 & 0x0F)))
    ldns_pkt_set_rd(response.raw, wire[2] & 1 != 0)
    guard let query else { return response }
    if let question = query.question {
      response.add(
        to: LDNS_SECTION_QUESTION, name: question.name, type: question.type, recordClass: ldns_rr_class(UInt32(question.recordClass)))
    }
    if ldns_pkt_edns(query.raw) {
      ldns_pkt_set_edns_udp_size(response.raw, UInt16(queryBytesMax))
      ldns_pkt_set_edns_do(response.raw, ldns_pkt_edns_do(query.raw))
    }
    return response
  }
}

extension Packet {
  fileprivate func add(_ record: ResourceRecord, named name: [UInt8], to section: ldns_pkt_section) {
    add(to: section, name: name, type: record.data.type.rawValue, ttl: record.ttl, data: record.data)
  }
}
