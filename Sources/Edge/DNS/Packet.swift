// A DNS message, read and written by ldns.
import CLDNS
import Runtime

/// SAFETY: the `ldns_pkt` is owned from `init` to `deinit`. It owns the records that are pushed into it, and a record owns its fields.
final class Packet {
  let raw: UnsafeMutablePointer<ldns_pkt>

  init() { raw = ldns_pkt_new() }

  /// Returns nil for a malformed message.
  init?(wire: [UInt8]) {
    var parsed: UnsafeMutablePointer<ldns_pkt>?
    guard ldns_wire2pkt(&parsed, wire, wire.count) == LDNS_STATUS_OK, let parsed else { return nil }
    raw = parsed
  }

  deinit { ldns_pkt_free(raw) }

  var wire: [UInt8]? {
    var (bytes, count): (UnsafeMutablePointer<UInt8>?, Int) = (nil, 0)
    guard ldns_pkt2wire(&bytes, raw, &count) == LDNS_STATUS_OK else { return nil }
    defer { free(bytes) }
    return Array(UnsafeBufferPointer(start: bytes, count: count))
  }

  /// The first question. Its name is in wire format, in the letter case in which it was sent.
  var question: (name: [UInt8], type: UInt16, recordClass: UInt16)? {
    guard let record = ldns_rr_list_rr(ldns_pkt_question(raw), 0), let owner = ldns_rr_owner(record) else { return nil }
    return (
      Array(UnsafeBufferPointer(start: ldns_rdf_data(owner), count: ldns_rdf_size(owner))),
      UInt16(truncatingIfNeeded: ldns_rr_get_type(record).rawValue), UInt16(truncatingIfNeeded: ldns_rr_get_class(record).rawValue)
    )
  }

  /// - Parameter data: nil for a question, and for the deletion of a record set.
  func add(
    to section: ldns_pkt_section, name: [UInt8], type: UInt16, recordClass: ldns_rr_class = LDNS_RR_CLASS_IN, ttl: UInt32 = 0,
    data: RecordData? = nil
  ) {
    let record: UnsafeMutablePointer<ldns_rr> = ldns_rr_new()
    ldns_rr_set_owner(record, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_DNAME, name.count, name))
    ldns_rr_set_type(record, ldns_rr_type(UInt32(type)))
    ldns_rr_set_class(record, recordClass)
    ldns_rr_set_ttl(record, ttl)
    ldns_rr_set_question(record, section == LDNS_SECTION_QUESTION)
    for (type, bytes) in data.map(Packet.fields) ?? [] { ldns_rr_push_rdf(record, ldns_rdf_new_frm_data(type, bytes.count, bytes)) }
    ldns_pkt_push_rr(raw, section, record)
  }

  private static func fields(_ data: RecordData) -> [(ldns_rdf_type, [UInt8])] {
    func bytes(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number.bigEndian) { Array($0) } }
    switch data {
    case .address(let address) where address.isIPv4: return [(LDNS_RDF_TYPE_A, bytes(address.ipv4))]
    case .address(let address): return [(LDNS_RDF_TYPE_AAAA, bytes(address.high) + bytes(address.low))]
    case .nameserver(let name): return [(LDNS_RDF_TYPE_DNAME, name.wire)]
    case .text(let text): return [(LDNS_RDF_TYPE_STR, [UInt8(min(text.utf8.count, 255))] + text.utf8.prefix(255))]
    case .startOfAuthority(let zone, let primary, let negativeTTL):
      // Serial, refresh, retry and expiry matter only to secondary servers, and the zone has none.
      let numbers: [UInt32] = [1, 3_600, 600, 604_800, negativeTTL]
      return [(LDNS_RDF_TYPE_DNAME, primary.wire), (LDNS_RDF_TYPE_DNAME, DomainName("hostmaster.\(zone)").wire)]
        + numbers.map { (LDNS_RDF_TYPE_INT32, bytes($0)) }
    }
  }
}

extension DomainName {
  var wire: [UInt8] { labels.flatMap { [UInt8(clamping: $0.count)] + $0 } + [0] }
}
