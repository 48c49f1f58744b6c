// Shows the catalog as records, so that the same Get calls read the resources of other origins and the stored ones.
import APIModel
import Catalog
import OpenAPI
import Runtime

final class ConfiguredRecords: RecordReader {
  private let stored: any RecordReader
  private let host: any GatewayHost
  private let recordGuard: RecordGuard?
  private let others: CatalogRecords?
  private let apis: CatalogTable<CatalogAPI>
  private var loaded: [String: [String: JSONValue]] = [:]

  /// - Parameter others: nil if only stored keys, plans and domains are to be seen.
  init(over stored: any RecordReader, and others: CatalogRecords?, host: any GatewayHost, guardedBy recordGuard: RecordGuard?) {
    (self.stored, self.others, self.host, self.recordGuard) = (stored, others, host, recordGuard)
    apis = host.catalog.read { $0.sites.apis }
  }

  func bytes(_ key: String) throws -> [UInt8]? {
    if let id = configuredID(in: key) { return records(of: id)[key]?.serialized() }
    guard let own = try stored.bytes(key) else { return others?.find(key)?.record.serialized() }
    return others?.replacement(of: key, stored: own)?.serialized() ?? own
  }

  func keys(prefix: String) -> [String] {
    if let id = configuredID(in: prefix) { return records(of: id).keys.filter { $0.hasPrefix(prefix) }.sorted() }
    return stored.keys(prefix: prefix)
  }

  /// The records of other origins that a page of a listing can have.
  func unstored(in folder: String, _ window: PageWindow, where isListed: (JSONValue) -> Bool) throws -> [JSONValue] {
    if configuredID(in: folder) != nil { return try readAll(prefix: folder) }
    guard folder == RecordKey.apis else {
      return others?.records(in: folder, window) { key, record in isListed(record) && (try? stored.bytes(key)) == nil } ?? []
    }
    // Configured APIs have no time of creation, so they come first.
    guard let last = window.last(under: String(sortable: 0)) else { return [] }
    func api(_ id: String) -> JSONValue? { records(of: id)[RecordKey.api(id)] }
    let ids: [String] = apis.ids(after: last, count: window.count, from: { $0.isConfigured }) { id in
      guard isVisible(id), let record = api(id) else { return false }
      return isListed(record)
    }
    return ids.compactMap(api)
  }

  /// A scoped key sees only the APIs that it has been granted.
  private func isVisible(_ id: String) -> Bool {
    apis[id]?.origin.isConfigured == true && (recordGuard?.deployer.isScoped != true || recordGuard?.grants(api: id) == true)
  }

  private func configuredID(in key: String) -> String? {
    let prefix: String? = [RecordKey.apis, RecordKey.stages, "deployment/", RecordKey.documents].first(where: key.hasPrefix)
    return prefix.map { String(key.dropFirst($0.count).prefix { $0 != "/" }) }.flatMap { isVisible($0) ? $0 : nil }
  }

  private func records(of id: String) -> [String: JSONValue] {
    if let known = loaded[id] { return known }
    guard let api = host.configuredAPI(id) else { return [:] }
    let isV2: Bool = api.definition.kind == .http || api.definition.webSocket != nil
    let date: JSONValue = GatewayRequest.date(api.deployedAt, isV2: isV2)
    let draft: JSONValue = isV2 ? V2Draft.draft(of: api.definition, id: id).json : RestDraft.draft(of: api.definition, id: id).json
    let deployment: JSONValue =
      isV2 ? ["deploymentId": .string(api.deploymentID), "deploymentStatus": "DEPLOYED"] : ["id": .string(api.deploymentID)]
    var records: [String: JSONValue] = [
      RecordKey.api(id): draft.merging(["createdDate": date]),
      RecordKey.deployment(id, api.deploymentID): deployment.merging(["createdDate": date]),
      RecordKey.document(id, api.deploymentID): api.definition.exported(DefinitionExportOptions(format: .oas30)),
    ]
    let showsSecrets: Bool = recordGuard.map { $0.grants(api: id) && !$0.deployer.isReadOnly } ?? false
    if !showsSecrets { for (key, record) in records { records[key] = RecordMask.masked(record, key: key) } }
    for var stage in api.stages {
      for variable in stage.variables where !showsSecrets && (SecretName.matches(variable.name) || host.isSecret(value: variable.value)) {
        stage.variables[variable.name] = RecordMask.text
      }
      var record: JSONValue = [
        "stageName": .string(stage.name), "deploymentId": .string(api.deploymentID), "createdDate": date, "lastUpdatedDate": date,
      ]
      record[at: isV2 ? "stageVariables" : "variables"] = JSONValue(texts: stage.variables).unlessEmpty
      if case .arn(let arn) = stage.webACL { record[text: "webAclArn"] = arn }
      records[RecordKey.stage(id, stage.name)] = record.filled(with: isV2 ? ["autoDeploy": false] : StageOperations.defaults)
    }
    loaded[id] = records
    return records
  }
}

extension JSONValue {
  public init(texts: NamedValues<String>) { self = .object(texts.map { JSONMember($0.name, .string($0.value)) }) }

  /// The members of an object as strings. Null counts as the empty string.
  var texts: NamedValues<String> {
    var values: NamedValues<String> = [:]
    for member in members { values[member.name] = member.value.stringValue ?? "" }
    return values
  }

  func integer(_ name: String) -> Int? { self[name]?.doubleValue.flatMap { Int(exactly: $0.rounded()) } }
}
