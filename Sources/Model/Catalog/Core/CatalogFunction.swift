// A Lambda function in the catalog, under its name.
import APIModel

public struct CatalogFunction: Equatable, Sendable {
  public struct Alias: Equatable, Sendable {
    public var version: String
    /// A second version, which gets the share `weight` of the calls.
    public var additional: String?
    public var weight: Double

    public init(_ version: String, additional: String? = nil, weight: Double = 0) {
      (self.version, self.additional, self.weight) = (version, additional, weight)
    }

    public var versions: [String] { [version] + (additional.map { [$0] } ?? []) }

    /// - Parameter random: from 0 to just below 1.
    public func choose(_ random: @autoclosure () -> Double) -> String { additional.flatMap { random() < weight ? $0 : nil } ?? version }
  }

  public static let latest: String = "$LATEST"

  /// `$LATEST`. A function at AWS has only its name here.
  public var current: PackagedFunction
  /// Published versions by number. Only the Lambda API creates versions and aliases.
  public var versions: [String: PackagedFunction] = [:]
  public var aliases: [String: Alias] = [:]
  /// The ARN in each version's `DeadLetterConfig`, if the Lambda API has set one.
  public var deadLetters: [String: String] = [:]
  /// The ARN or name at AWS, for a function that does not run on the node.
  public var remote: String?

  public init(_ current: PackagedFunction, remote: String? = nil) { (self.current, self.remote) = (current, remote) }

  /// - Parameter qualifier: `$LATEST`, a version's number or an alias.
  public func version(_ qualifier: String) -> PackagedFunction? {
    let version: String = aliases[qualifier]?.version ?? qualifier
    return version == CatalogFunction.latest ? current : versions[version]
  }
}

extension CatalogTable where Value == CatalogFunction {
  /// The function that a call of the Lambda API means by a name. An uploaded one comes first there, so that its deployer can still
  /// change and delete it after the configuration has taken the name.
  public func inLambdaAPI(_ name: String) -> Entry? { claims(name).first { $0.origin == .awsAPI } ?? self[name] }
}
