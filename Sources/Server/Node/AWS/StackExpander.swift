// Expands the stacks of a configuration with the values of the existing stacks that they name.
import APIModel
import AWSWire
import CloudFormation
import Config
import ControlPlane
import Gossip
import Runtime

/// The values are read for each start and reload. The last ones are stored, so that a node starts while their source is down.
public struct StackExpander {
  private static let fileName: String = "aws-stacks"
  private static let magic: [UInt8] = Array("TGSTACKS1".utf8)
  private static let fileBytesMax: Int = 64 << 20
  /// A value can be part of the name of another one, such as a secret's ARN in a dynamic reference.
  private static let roundsMax: Int = 8

  public private(set) var warnings: [String] = []
  private let configuration: Configuration
  private let directory: ServiceDirectory
  /// By the entry's name, the region and the existing stack.
  private var stored: JSONValue = [:]
  private var fresh: JSONValue = [:]
  /// Once the endpoint has failed, the other stacks do not wait for it again, unless it responds and they have no stored values.
  private var outage: ServiceCaller.Failure?

  private var path: String { configuration.node.data + "/" + StackExpander.fileName }

  public init(_ configuration: Configuration, directory: ServiceDirectory) {
    (self.configuration, self.directory) = (configuration, directory)
    guard configuration.stacks.contains(where: { $0.awsStack != nil }) else { return }
    do {
      guard let bytes = try DataFile.read(path, bytesMax: StackExpander.fileBytesMax) else { return }
      guard bytes.starts(with: StackExpander.magic),
        let plain = try box().open(Array(bytes.dropFirst(StackExpander.magic.count)), context: "")
      else { throw DataFile.Fault("\(path) is damaged, or was encrypted with another key") }
      stored = try JSONValue.parse(plain, limits: JSONLimits(bytesMax: .max, valuesMax: .max))
    } catch { warnings.append("the stored values of existing stacks are not used: \(error)") }
  }

  public mutating func expand(_ settings: Configuration.Stack) throws(DefinitionFileFault) -> ExpandedStack {
    guard let name = settings.awsStack else { return try expand(settings, with: nil) }
    let (key, place): (String, String) = (
      "\(settings.name) \(configuration.executeAPI.region) \(name)", "\(settings.template): aws_stack \(Shown.text(name))"
    )
    let earlier: ExistingStack? = stored[key].map(ExistingStack.init(json:))
    let (existing, stack): (ExistingStack, ExpandedStack)
    do {
      if let outage, outage.response == nil || earlier != nil { throw outage }
      var reader: ExistingStackReader = try ExistingStackReader(
        name, region: configuration.executeAPI.region, directory: directory, stored: earlier)
      var expanded: ExpandedStack = try expand(settings, with: reader.result)
      for _ in 0..<StackExpander.roundsMax {
        guard try reader.supply(expanded) else { break }
        expanded = try expand(settings, with: reader.result)
      }
      // Values that do not deploy must not replace those that did.
      let isDeployable: Bool = expanded.definition.findings.allSatisfy { $0.kind == .warning }
      if isDeployable { fresh[at: key] = reader.result.json }
      // A refused stack shows no warnings, and these may be the cause.
      expanded.definition.findings += reader.warnings.map {
        TemplateFinding(isDeployable ? .warning : .unsupported, file: settings.template, position: nil, message: $0)
      }
      (existing, stack) = (reader.result, expanded)
    } catch let error as DefinitionFileFault { throw error } catch {
      if let failure = error as? ServiceCaller.Failure, failure.isTransient { outage = failure }
      guard let earlier else {
        throw DefinitionFileFault(file: settings.template, position: nil, reason: "cannot read aws_stack \(Shown.text(name)): \(error)")
      }
      warnings.append("\(place) cannot be read: \(error); using the values that were read last, until the next reload")
      (existing, stack) = (earlier, try expand(settings, with: earlier))
    }
    warnings += mismatches(existing, stack).map { "\(place): \($0)" }
    return stack
  }

  /// Entries of other stacks stay, because the configuration may be refused and the previous one served again.
  mutating func save() {
    guard !fresh.members.isEmpty else { return }
    do {
      try DataFile.replace(path, StackExpander.magic + box().seal(stored.merging(fresh).serialized(), context: ""))
    } catch { warnings.append("\(error); the next start needs the endpoint of `aws_stack`") }
  }

  private func box() throws -> SecretBox { try SecretBox(configuration, purpose: StackExpander.fileName) }

  private func expand(_ settings: Configuration.Stack, with existing: ExistingStack?) throws(DefinitionFileFault) -> ExpandedStack {
    var existing: ExistingStack? = existing
    existing?.endpoints = directory.endpointVariables(configuration.executeAPI)
    return try ExpandedStack(
      settings, region: configuration.executeAPI.region, account: configuration.executeAPI.account, existing: existing,
      firewall: configuration.firewall)
  }

  private func mismatches(_ existing: ExistingStack, _ stack: ExpandedStack) -> [String] {
    let account: String = PhysicalResource.Location(ofARN: existing.id).account
    var texts: [String] = []
    if account != configuration.executeAPI.account {
      texts.append("it is in the account \(Shown.text(account)), which is not AWS::AccountId; set `execute_api.account` to it")
    }
    for function in stack.definition.functions where !IdentityService.hasOwnCredentials(function.definition, shared: [:]) {
      guard RoleSubject(function.definition, deployer: nil, in: configuration) == nil else { continue }
      let fix: String = function.definition.role?.arn.map { "add \($0) to `aws.function_roles`" } ?? "the stack has no role for it"
      texts.append("\(function.logicalID) gets no credentials for AWS; \(fix)")
    }
    return texts
  }
}
