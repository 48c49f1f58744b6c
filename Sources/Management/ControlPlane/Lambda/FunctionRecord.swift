// An uploaded function as it is stored: its versions, aliases, permissions and tags.
import APIModel
import AWSWire
import Catalog
import Runtime

public struct FunctionRecord: JSONRecord {
  struct Statement: JSONRecord {
    var id: String = ""
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("Sid", &id)
    }
  }

  public static let prefix: String = "function/"
  public static let latest: String = CatalogFunction.latest
  static let countMax: Int = 1_000
  static let versionsMax: Int = 1_000
  private static let policyBytesMax: Int = 20_480

  var tags: JSONValue = .null
  /// `$LATEST`, and then the published ones in order.
  var versions: NamedValues<FunctionVersion> = [:]
  /// Numbers are never used again.
  var lastNumber: Int = 0
  var aliases: NamedValues<FunctionAlias> = [:]
  /// By version or alias, as are the next two.
  var policies: NamedValues<[Statement]> = [:]
  var provisioned: NamedValues<Int> = [:]
  var urls: NamedValues<StoredFunctionURL> = [:]
  var reservedCalls: Int?
  var recursion: String?
  /// Nil if release 0.3.0 or an older one created the function, and so may have dropped its `TenancyConfig`.
  var isTenancyKnown: Bool?
  /// By `DeclaredPart.Kind`.
  var declaredParts: NamedValues<[String]> = [:]
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("tags", &tags)
    map("versions", &versions)
    map("published", &lastNumber)
    map("aliases", &aliases)
    map("policies", &policies)
    map("provisioned", &provisioned, omitEmpty: true)
    map("urls", &urls)
    map("reserved", &reservedCalls)
    map("recursion", &recursion)
    map("tenancy_known", &isTenancyKnown)
    map("declared", &declaredParts)
  }

  public static func == (left: FunctionRecord, right: FunctionRecord) -> Bool { left.json == right.json }
}

extension FunctionRecord {
  /// Nil if there is no such function.
  public init?(_ name: String, in reader: any RecordReader) throws {
    guard let json = try reader.read(FunctionRecord.prefix + name) else { return nil }
    self.init(json: json)
  }

  var current: FunctionVersion {
    get { versions[FunctionRecord.latest] ?? FunctionVersion() }
    set { versions[FunctionRecord.latest] = newValue }
  }

  var arn: String { current.arn }

  /// The version that a number or an alias stands for.
  func version(_ qualifier: String?) -> FunctionVersion? {
    let name: String = qualifier ?? FunctionRecord.latest
    return versions[aliases[name]?.version ?? name]
  }

  public var currentProgram: PackagedFunction { PackagedFunction(version: current) }

  /// - Parameter limit: applied to each version.
  public func catalogFunction(limit: (PackagedFunction) -> PackagedFunction) -> CatalogFunction {
    func program(_ version: FunctionVersion) -> PackagedFunction { limit(PackagedFunction(version: version, reserved: reservedCalls)) }
    var function = CatalogFunction(program(current))
    for version in versions {
      if version.name != FunctionRecord.latest { function.versions[version.name] = program(version.value) }
      if !version.value.deadLetterARN.isEmpty { function.deadLetters[version.name] = version.value.deadLetterARN }
    }
    for alias in aliases {
      let second: JSONMember? = alias.value.weights.members.first
      function.aliases[alias.name] = CatalogFunction.Alias(
        alias.value.version, additional: second?.name, weight: second?.value.doubleValue ?? 0)
    }
    provision(&function)
    return function
  }

  /// Returns the newest version if nothing has changed since, as Lambda does.
  mutating func publish(description: String?) throws -> FunctionVersion {
    let incidental: [String] = ["Version", "FunctionArn", "RevisionId", "LastModified", "Description"]
    if let newest = versions.last, newest.name != FunctionRecord.latest,
      newest.value.json.omitting(incidental) == current.json.omitting(incidental)
    {
      return newest.value
    }
    guard versions.count <= FunctionRecord.versionsMax else {
      throw ControlError(
        400, "CodeStorageExceededException", "A function has at most \(FunctionRecord.versionsMax) versions. Delete old ones.")
    }
    lastNumber += 1
    var version: FunctionVersion = current
    version.number = String(lastNumber)
    version.arn = "\(arn):\(lastNumber)"
    version.description = description ?? version.description
    versions[version.number] = version
    return version
  }

  /// Removes a published version or an alias, with its permissions and its provisioned concurrency.
  mutating func remove(qualifier: String) {
    versions[qualifier] = nil
    aliases[qualifier] = nil
    policies[qualifier] = nil
    provisioned[qualifier] = nil
  }

  mutating func setPolicy(of qualifier: String, _ statements: [Statement]) throws {
    policies[qualifier] = statements.isEmpty ? nil : statements
    guard statements.json.serialized().count <= FunctionRecord.policyBytesMax else {
      throw ControlError(400, "PolicyLengthExceededException", "A function's policy has at most 20 KB.")
    }
  }
}

/// Checks and runs functions on this node. Every method but `invoke` blocks.
public protocol FunctionRunner: Sendable {
  /// Throws the reason why the function cannot run. It starts no process of the function.
  /// - Parameter zip: the function's code, if that is not in the `BlobStore` yet.
  /// - Returns: a warning, if a part of its code cannot run.
  func check(_ function: PackagedFunction, architecture: String, zip: (any ByteSource)?) throws -> String?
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
