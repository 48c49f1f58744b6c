// Pages the listings of both versions of API Gateway by key.
import Runtime

enum GatewayListing {
  enum Order {
    case oldestFirst
    case newestFirst
    /// By a member that is unique in the listing.
    case member(String)
  }

  static let sizeMax: Int = 500

  /// The members that identify records. A record's own comes before those by which it refers to others.
  private static let identifiers: [String] = [
    "id", "routeId", "integrationResponseId", "routeResponseId", "integrationId", "authorizerId", "modelId", "apiMappingId", "vpcLinkId",
    "stageName", "deploymentId", "domainName", "apiId", "responseType", "version", "clientCertificateId",
  ]

  /// The parts of an API have no time of creation, so their ids decide the page that they are on.
  static func key(of record: JSONValue, in order: Order) -> String {
    switch order {
    case .member(let name): return record.string(name)
    case .oldestFirst, .newestFirst:
      let id: String = identifiers.lazy.compactMap { record[text: $0] }.first ?? record.text()
      return String(sortable: record["_created"]?.intValue ?? 0) + CatalogRecords.sortable(id: id, of: record)
    }
  }
}

extension GatewayRequest {
  var window: PageWindow {
    let size: Int = call.parameter(isV2 ? "maxResults" : "limit").flatMap { Int($0) } ?? (isV2 ? 500 : 25)
    return PageWindow(token: call.parameter(isV2 ? "nextToken" : "position"), size: size <= 0 ? 25 : min(size, GatewayListing.sizeMax))
  }

  /// One page of the records in a folder, by their age.
  /// - Parameter isListed: may use only the members that the folder's `RecordIndex` has.
  func page(
    in folder: String, isNewestFirst: Bool = false, where isListed: (JSONValue) -> Bool, view: (JSONValue) throws -> JSONValue
  ) throws -> JSONValue {
    let stored: [JSONValue] = try call.store.indexedRecords(
      in: folder, window, isDescending: isNewestFirst, through: records, where: isListed)
    let configured: [JSONValue] = try records.unstored(in: folder, window, where: isListed)
    let all: [JSONValue] = folder == RecordKey.apis ? configured + stored : stored + configured
    return try page(all, isNewestFirst ? .newestFirst : .oldestFirst, view: view)
  }

  func page(in folder: String, isNewestFirst: Bool = false, view: (JSONValue) throws -> JSONValue = { $0 }) throws -> JSONValue {
    try page(in: folder, isNewestFirst: isNewestFirst, where: { _ in true }, view: view)
  }

  /// One page of the given records. Within the page, they keep the order in which they are given.
  func page(
    _ records: [JSONValue], _ order: GatewayListing.Order = .oldestFirst, view: (JSONValue) throws -> JSONValue = { $0 }
  ) throws -> JSONValue {
    let (sizeName, tokenName): (String, String) = isV2 ? ("maxResults", "nextToken") : ("limit", "position")
    guard let size = Int(call.parameter(sizeName) ?? "0"), size >= 0 || !isV2 else {
      throw ControlError.badRequest("Invalid \(sizeName) specified")
    }
    let isDescending: Bool = if case .newestFirst = order { true } else { false }
    let found: KeyedPage<Int>? = KeyedPage(
      Array(records.indices), after: call.parameter(tokenName), size: window.count - 1, isDescending: isDescending
    ) { GatewayListing.key(of: records[$0], in: order) }
    guard let found else { throw ControlError.badRequest("Invalid \(tokenName) parameter") }
    let items: [JSONValue] = try found.items.sorted().map { try view(records[$0]).shown }
    var page: JSONValue = .object([JSONMember(isV2 ? "items" : "item", .array(items))])
    page[text: tokenName] = found.token
    return page
  }
}
