// S3's ListBuckets, ListObjects, ListObjectsV2 and ListObjectVersions.
import Proxy
import Records
import Runtime

struct S3Listing {
  let call: ControlCall

  func buckets() throws -> LocalResponse {
    let isInRegion: Bool = [nil, call.scope.region].contains(call.parameter("bucket-region"))
    let keys: [String] = isInRegion ? call.store.keys(prefix: S3Service.bucketPrefix + (call.parameter("prefix") ?? "")) : []
    let page: KeyedPage<String> = try self.page(keys, size: size("max-buckets", in: 1...10_000)) { $0 }
    let buckets: [JSONValue] = try page.items.compactMap(call.store.read).map {
      $0.picking(["Name", "CreationDate"]).merging(["BucketRegion": .string(call.scope.region)])
    }
    var result: JSONValue = ["Buckets": ["Bucket": .array(buckets)], "Owner": S3Access.owner(call)]
    result[text: "ContinuationToken"] = page.token
    result[text: "Prefix"] = call.parameter("prefix")
    return .xml("ListAllMyBucketsResult", result, flattensLists: true)
  }

  /// A common prefix counts as one item of the page.
  func objects(in bucket: String) throws -> LocalResponse {
    guard [nil, "url"].contains(call.parameter("encoding-type")) else { throw invalid("Invalid Encoding Method specified in Request") }
    let (folder, isV2): (String, Bool) = ("\(S3Service.objectPrefix)\(bucket)/", call.parameter("list-type") == "2")
    let count: Int = try size("max-keys", in: 0...1_000)
    let last: String = PageWindow(token: call.parameter("continuation-token"), size: count).last
    let page: KeyedPage<Entry> = try self.page(entries(in: folder, from: Array(last.utf8), count: count), size: count) { $0.name }
    let contents: [JSONValue] = try page.items.filter { !$0.isPrefix }.compactMap { (entry: Entry) throws -> JSONValue? in
      try call.store.read(folder + entry.name)?.picking(["Size", "ETag", "LastModified"]).merging(["Key": .string(encoded(entry.name))])
    }
    let prefixes: [JSONValue] = page.items.filter(\.isPrefix).map { ["Prefix": .string(encoded($0.name))] }
    var result: JSONValue = [
      "Name": .string(bucket), "Prefix": .string(encoded(call.parameter("prefix") ?? "")), "MaxKeys": JSONValue(count),
      "KeyCount": JSONValue(contents.count + prefixes.count), "IsTruncated": .bool(page.token != nil), "Contents": .array(contents),
      "CommonPrefixes": .array(prefixes),
    ]
    for (member, name) in [("Delimiter", "delimiter"), ("StartAfter", "start-after"), ("Marker", "marker")] {
      result[text: member] = call.parameter(name).map(encoded)
    }
    result[text: "EncodingType"] = call.parameter("encoding-type")
    result[text: "ContinuationToken"] = call.parameter("continuation-token")
    if isV2 {
      result[text: "NextContinuationToken"] = page.token
    } else if page.token != nil {
      result[text: "NextMarker"] = page.items.last.map { encoded($0.name) }
    }
    return .xml("ListBucketResult", result, flattensLists: true)
  }

  /// If the version that a marker names has been deleted since, the listing continues with all that its key has left.
  func versions(in bucket: String) throws -> LocalResponse {
    let (count, marker): (Int, [UInt8]) = (try size("max-keys", in: 1...1_000), Array((call.parameter("key-marker") ?? "").utf8))
    let lastID: String = call.parameter("version-id-marker") ?? ""
    let all: Set<Entry> = Set(
      [S3Service.objectPrefix, S3Service.versionPrefix].flatMap { entries(in: "\($0)\(bucket)/", from: marker, count: count) })
    var items: [JSONMember] = []
    for entry in all.sorted(by: { $0.bytes.lexicographicallyPrecedes($1.bytes) }) where items.count <= count {
      guard marker.lexicographicallyPrecedes(entry.bytes) || entry.bytes == marker && !lastID.isEmpty else { continue }
      if entry.isPrefix {
        items.append(JSONMember("CommonPrefixes", ["Prefix": .string(encoded(entry.name))]))
        continue
      }
      let history: [ObjectVersion] = try StoredObject(bucket: bucket, key: entry.name).history(in: call.store).entries
      let listed: Int? = entry.bytes == marker ? history.firstIndex { $0.id == lastID } : nil
      for (index, version) in history.enumerated() where index > listed ?? -1 {
        let shown: JSONValue = version.json.picking(["Size", "ETag", "LastModified"]).merging([
          "Key": .string(encoded(entry.name)), "VersionId": .string(version.id), "IsLatest": .bool(index == 0),
        ])
        items.append(JSONMember(version.isMarker ? "DeleteMarker" : "Version", shown))
      }
    }
    let last: JSONValue = items.count > count ? items[count - 1].value : .null
    var result: JSONValue = [
      "Name": .string(bucket), "Prefix": .string(encoded(call.parameter("prefix") ?? "")), "MaxKeys": JSONValue(count),
      "IsTruncated": .bool(!last.isNull), "NextKeyMarker": last[at: "Key"].or(last[at: "Prefix"]),
      "NextVersionIdMarker": last[at: "VersionId"],
    ]
    result[text: "EncodingType"] = call.parameter("encoding-type")
    return .xml("ListVersionsResult", .object(result.members + items.prefix(count)))
  }

  private struct Entry: Hashable {
    /// Keys are compared by their bytes. As strings, two spellings of one accented letter would be equal.
    let bytes: [UInt8]
    let isPrefix: Bool

    var name: String { String(decoding: bytes, as: UTF8.self) }
  }

  /// Enough entries for a page: `marker` itself, `count` more, and one that shows if another page follows.
  private func entries(in folder: String, from marker: [UInt8], count: Int) -> [Entry] {
    let prefix: String = call.parameter("prefix") ?? ""
    let delimiter: [UInt8] = Array((call.parameter("delimiter") ?? "").utf8)
    let start: [UInt8] = Array((call.parameter("start-after") ?? call.parameter("marker") ?? "").utf8)
    func entry(of key: String) -> Entry {
      let name: [UInt8] = Array(key.utf8.dropFirst(folder.utf8.count))
      guard !delimiter.isEmpty, let index = name.indices.dropFirst(prefix.utf8.count).first(where: { name[$0...].starts(with: delimiter) })
      else { return Entry(bytes: name, isPrefix: false) }
      return Entry(bytes: Array(name[..<(index + delimiter.count)]), isPrefix: true)
    }
    var found: [Entry] = []
    var next: [UInt8] = start.lexicographicallyPrecedes(marker) ? marker : start
    while found.count < count + 2, let key = call.store.replica.records.firstKey(prefix: folder + prefix, from: Array(folder.utf8) + next) {
      let item: Entry = entry(of: key)
      if start.lexicographicallyPrecedes(item.bytes) { found.append(item) }
      // No key has the byte 0xFF, so this skips all keys under a common prefix.
      next = item.bytes + [item.isPrefix ? 0xFF : 0]
    }
    return found
  }

  private func page<Item>(_ items: [Item], size: Int, key: (Item) -> String) throws -> KeyedPage<Item> {
    guard let page = KeyedPage(items, after: call.parameter("continuation-token"), size: size, key: key) else {
      throw invalid("The continuation token provided is incorrect")
    }
    return page
  }

  /// The largest size is also the default.
  private func size(_ name: String, in range: ClosedRange<Int>) throws -> Int {
    guard let text = call.parameter(name) else { return range.upperBound }
    guard let size = Int(text), size >= range.lowerBound else { throw invalid("\(name) must be a number of at least \(range.lowerBound).") }
    return min(size, range.upperBound)
  }

  private func encoded(_ name: String) -> String {
    call.parameter("encoding-type") == nil ? name : PercentEncoding.encoded(name.utf8, keepsSlashes: true)
  }

  private func invalid(_ message: String) -> ControlError { ControlError(400, "InvalidArgument", message) }
}
