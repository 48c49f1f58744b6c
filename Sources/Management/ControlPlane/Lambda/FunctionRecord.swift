// An uploaded function as it is stored: its versions, aliases, permissions and tags.
import APIModel
import AWSWire
import Catalog
import Runtime

/// A version is Lambda's `FunctionConfiguration`, with the digests of its zip files in members called `blob`.
public struct FunctionRecord: Sendable {
  public static let prefix: String = "function/"
  public static let latest: String = CatalogFunction.latest
  static let countMax: Int = 1_000
  static let versionsMax: Int = 1_000
  private static let policyBytesMax: Int = 20_480

  var json: JSONValue

  init(json: JSONValue) { self.json = json }

  /// Nil if there is no such function.
  public init?(_ name: String, in reader: any RecordReader) throws {
    guard let json = try reader.read(FunctionRecord.prefix + name) else { return nil }
    self.json = json
  }

  var current: JSONValue {
    get { json[at: "versions"][at: FunctionRecord.latest] }
    set { json[at: "versions"][at: FunctionRecord.latest] = newValue }
  }

  var arn: String { current[text: "FunctionArn"] ?? "" }
  var aliases: [String] { json[at: "aliases"].members.map(\.name) }

  /// The version that a number or an alias stands for.
  func version(_ qualifier: String?) -> JSONValue? {
    let name: String = qualifier ?? FunctionRecord.latest
    return json[at: "versions"][json[at: "aliases"][at: name][text: "FunctionVersion"] ?? name]
  }

  public var currentProgram: PackagedFunction { PackagedFunction(version: current) }

  /// - Parameter limit: applied to each version.
  public func catalogFunction(limit: (PackagedFunction) -> PackagedFunction) -> CatalogFunction {
    func program(_ version: JSONValue) -> PackagedFunction { limit(PackagedFunction(version: version, reserved: json[at: "reserved"])) }
    var function = CatalogFunction(program(current))
    for version in json[at: "versions"].members where version.name != FunctionRecord.latest {
      function.versions[version.name] = program(version.value)
    }
    for version in json[at: "versions"].members {
      function.deadLetters[version.name] = version.value[at: "DeadLetterConfig"][at: "TargetArn"].unlessEmpty.stringValue
    }
    for alias in json[at: "aliases"].members {
      let second: JSONMember? = FunctionRecord.weights(of: alias.value).first
      function.aliases[alias.name] = CatalogFunction.Alias(
        alias.value.string("FunctionVersion"), additional: second?.name, weight: second?.value.doubleValue ?? 0)
    }
    provision(&function)
    return function
  }

  /// Returns the newest version if nothing has changed since, as Lambda does.
  mutating func publish(description: String?) throws -> JSONValue {
    let incidental: [String] = ["Version", "FunctionArn", "RevisionId", "LastModified", "Description"]
    let versions: [JSONMember] = json[at: "versions"].members
    if let newest = versions.last, newest.name != FunctionRecord.latest, newest.value.omitting(incidental) == current.omitting(incidental) {
      return newest.value
    }
    guard versions.count <= FunctionRecord.versionsMax else {
      throw ControlError(
        400, "CodeStorageExceededException", "A function has at most \(FunctionRecord.versionsMax) versions. Delete old ones.")
    }
    let number: Int64 = (json["published"]?.intValue ?? 0) + 1
    var version: JSONValue = current.merging(["Version": .string("\(number)"), "FunctionArn": .string("\(arn):\(number)")])
    if let description { version[text: "Description"] = description }
    json[at: "published"] = JSONValue(number)
    json[at: "versions"][at: "\(number)"] = version
    return version
  }

  /// Removes a published version or an alias, with its permissions and its provisioned concurrency.
  mutating func remove(qualifier: String) {
    for member in ["versions", "aliases", "policies", "provisioned"] { json[at: member][at: qualifier] = .null }
  }

  mutating func setPolicy(of qualifier: String, _ statements: [JSONValue]) throws {
    json[at: "policies"][at: qualifier] = JSONValue.array(statements).unlessEmpty
    guard json[at: "policies"][at: qualifier].serialized().count <= FunctionRecord.policyBytesMax else {
      throw ControlError(400, "PolicyLengthExceededException", "A function's policy has at most 20 KB.")
    }
  }

  /// A version as clients see it.
  static func view(_ version: JSONValue) -> JSONValue {
    var view: JSONValue = version.omitting(["blob"]).merging(["State": version["State"] ?? "Active", "LastUpdateStatus": "Successful"])
    view[at: "Layers"] = JSONValue.array(version[at: "Layers"].elements.map { $0.omitting(["blob"]) }).unlessEmpty
    return view
  }
}

extension PackagedFunction {
  /// One version of an uploaded function. Its archives are in the `BlobStore`.
  init(version: JSONValue, reserved: JSONValue = .null) {
    self.init(FunctionDefinition(name: version[text: "FunctionName"] ?? ""))
    definition.version = version[text: "Version"] ?? FunctionRecord.latest
    (definition.runtime, definition.handler) = (version[text: "Runtime"], version[text: "Handler"])
    for variable in version[at: "Environment"][at: "Variables"].members {
      definition.environment[variable.name] = variable.value.stringValue
    }
    definition.role = version[text: "Role"]?.split(separator: "/").last.map { ExecutionRole(name: String($0)) }
    definition.role?.arn = version[text: "Role"]
    definition.timeoutMilliseconds = Int(version["Timeout"]?.intValue ?? 3) * 1_000
    definition.memoryBytes = Int(version["MemorySize"]?.intValue ?? 128) << 20
    definition.scratchBytes = Int(version[at: "EphemeralStorage"]["Size"]?.intValue ?? 512) << 20
    definition.logFormat = version[at: "LoggingConfig"][text: "LogFormat"] == "JSON" ? .json : .text
    definition.applicationLogLevel = version[at: "LoggingConfig"][text: "ApplicationLogLevel"]
    definition.systemLogLevel = version[at: "LoggingConfig"][text: "SystemLogLevel"]
    definition.isWebServer = version[at: "Layers"].elements.contains { FunctionDefinition.isWebAdapter(layer: $0[text: "Arn"] ?? "") }
    ManagedInstances.apply(version, to: &definition)
    if let limit = reserved.intValue { definition.reserve(calls: Int(limit)) }
    code = SHA256Digest(hex: version[text: "blob"] ?? "")
    layers = version[at: "Layers"].elements.compactMap { SHA256Digest(hex: $0[text: "blob"] ?? "") }
  }
}

/// Checks and runs functions on this node. Every method but `invoke` blocks.
public protocol FunctionRunner: Sendable {
  /// Throws the reason why the function cannot run. It starts no process of the function.
  /// - Parameter zip: the function's code, if that is not in the `BlobStore` yet.
  func check(_ function: PackagedFunction, zip: (any ByteSource)?) throws
  /// Throws the reason why no function could use this zip file as a layer.
  func check(layer zip: any ByteSource, digest: String) throws
  /// Deletes what `check` has unpacked for a change that was not made.
  func discard(_ function: PackagedFunction)
  func invoke(
    _ name: String, from origin: ResourceOrigin, _ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void)
  /// How many calls an uploaded function can take on this node without a cold start, and why it cannot start.
  func warmCapacity(of name: String, qualifier: String) -> (calls: Int, failure: String?)
  /// The zip file for a template's inline code.
  func zip(source: String, of definition: FunctionDefinition) throws -> [UInt8]
}
