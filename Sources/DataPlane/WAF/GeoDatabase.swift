// A MaxMind DB file with countries or autonomous systems.
import APIModel
import CMaxMind
import Glibc
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) libmaxminddb only reads an open database. Returned texts point into its mapping, which lives as long as
/// this object.
public final class GeoDatabase: @unchecked Sendable {
  private let database: UnsafeMutablePointer<MMDB_s>

  public init(path: String) throws(WAFError) {
    let opened: UnsafeMutablePointer<MMDB_s> = .allocate(capacity: 1)
    opened.initialize(to: MMDB_s())
    let status: Int32 = MMDB_open(path, UInt32(MMDB_MODE_MMAP), opened)
    guard status == MMDB_SUCCESS else {
      let cause: String = status == MMDB_FILE_OPEN_ERROR ? String(cString: strerror(errno)) : String(cString: MMDB_strerror(status))
      opened.deallocate()
      throw WAFError(path: [], reason: "cannot read the MaxMind database \(path): \(cause)")
    }
    database = opened
    // An operator who overwrites the file would crash a process that has it mapped. So a copy takes the place of the mapping.
    let (start, size) = (UnsafeMutableRawPointer(mutating: opened.pointee.file_content), Int(opened.pointee.file_size))
    let content: [UInt8] = Array(UnsafeRawBufferPointer(start: start, count: size))
    guard mmap(start, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == start else {
      throw WAFError(path: [], reason: "not enough memory for the MaxMind database \(path)")
    }
    start?.copyMemory(from: content, byteCount: size)
  }

  deinit {
    MMDB_close(database)
    database.deallocate()
  }

  /// ISO 3166 codes, or `XX` where the database has none.
  func location(of address: SocketAddress) -> (country: ByteView, region: ByteView) {
    func text(_ value: MMDB_entry_data_s?) -> ByteView {
      guard let value, value.type == MMDB_DATA_TYPE_UTF8_STRING, let start = value.utf8_string else { return ByteView(literal: "XX") }
      return ByteView(UnsafeRawPointer(start).assumingMemoryBound(to: UInt8.self), Int(value.data_size))
    }
    let entry: MMDB_entry_s? = entry(of: address)
    let country: MMDB_entry_data_s? =
      value(entry, "country", "iso_code") ?? value(entry, "registered_country", "iso_code") ?? value(entry, "country_code")
    return (text(country), text(value(entry, "subdivisions", "0", "iso_code")))
  }

  /// 0 where the database has none, as at AWS.
  func autonomousSystem(of address: SocketAddress) -> UInt32 {
    guard let value = value(entry(of: address), "autonomous_system_number") else { return 0 }
    return value.type == MMDB_DATA_TYPE_UINT16 ? UInt32(value.uint16) : value.type == MMDB_DATA_TYPE_UINT32 ? value.uint32 : 0
  }

  private func entry(of address: SocketAddress) -> MMDB_entry_s? {
    guard address.domain != AF_UNIX else { return nil }
    var status: Int32 = 0
    let result: MMDB_lookup_result_s = address.withSockaddr { pointer, _ in MMDB_lookup_sockaddr(database, pointer, &status) }
    return status == MMDB_SUCCESS && result.found_entry ? result.entry : nil
  }

  private func value(_ entry: MMDB_entry_s?, _ keys: StaticString...) -> MMDB_entry_data_s? {
    guard var entry else { return nil }
    return withUnsafeTemporaryAllocation(of: UnsafePointer<CChar>?.self, capacity: keys.count + 1) { path in
      path.initialize(repeating: nil)
      for (index, key) in keys.enumerated() { path[index] = UnsafeRawPointer(key.utf8Start).assumingMemoryBound(to: CChar.self) }
      var value: MMDB_entry_data_s = MMDB_entry_data_s()
      return MMDB_aget_value(&entry, &value, path.baseAddress) == MMDB_SUCCESS && value.has_data ? value : nil
    }
  }
}
