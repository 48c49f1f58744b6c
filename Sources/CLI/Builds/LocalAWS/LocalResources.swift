// Creates data resources in the local server, and remembers the results, so that a reload sends only what has changed.
import Functions
import Runtime

public final class LocalResources {
  public struct Outcome {
    public let resource: DataResource
    /// By attribute, with `Ref`. Empty if the resource does not exist.
    public var attributes: [String: String] = [:]
    public var warning: String?

    /// By the names that templates use: `Table`, `Table.Arn`.
    public var values: [(String, String)] { attributes.map { (resource.logicalID + ($0.key == "Ref" ? "" : "." + $0.key), $0.value) } }
  }

  private let aws: LocalAWS
  /// By the name of the resource's own stack in the server.
  private var outcomes: [String: Outcome] = [:]

  public init(_ aws: LocalAWS) { self.aws = aws }

  /// - Parameter isAdded: whether it belongs to an added program. The other application's undeclared resources are still created then.
  public func apply(_ resource: DataResource, isAdded: Bool = false) -> Outcome {
    let subject: String = "the \(resource.label) \(Shown.text(resource.logicalID))"
    var outcome: Outcome = Outcome(resource: resource)
    if let name = resource.unresolved.first {
      if let mistake = resource.mistakes[name] {
        outcome.warning = "\(subject) is not created: \(mistake)" + (mistake.contains("; ") ? "" : "; correct its properties")
      } else if !aws.server.hasFailed {
        let isFile: Bool = [".json", ".yaml", ".yml"].contains(where: name.hasSuffix)
        let problem: String = isFile ? "does not exist here; create that file, or name another" : "has no value; set it"
        outcome.warning = "\(subject) is not created, because \(Shown.text(name)) \(problem) with --value"
      }
      return outcome
    }
    if let mistake = resource.ruleCheck?.typeMistake {
      outcome.warning = "\(subject) is not created: \(mistake); correct its properties"
      return outcome
    }
    let key: String = resource.request["stack"]?.stringValue ?? ""
    if let known = outcomes[key], known.resource == resource { return known }
    // An edit must not wait for another attempt to install the server.
    guard !aws.server.hasFailed else { return outcome }
    do throws(FunctionError) {
      let result: JSONValue = try aws.server.call("apply", resource.request.setting("added", .bool(isAdded)))
      for member in result["values"]?.objectValue ?? [] { outcome.attributes[member.name] = member.value.stringValue }
      if let reason = result["message"]?.stringValue {
        let advice: String = aws.target == .local ? "; --reset deletes all local data and creates it again" : ""
        outcome.warning = "\(subject) stays as it was: \(reason)\(advice)"
      } else if resource.hasInvalidTableName {
        let rule: String = "use 3 to 255 letters, digits and the characters _.- before you deploy"
        outcome.warning = "\(subject) has the name \"\(Shown.text(resource.name ?? ""))\", which DynamoDB refuses; \(rule)"
      } else if let mistake = resource.ruleCheck?.mistake {
        outcome.warning = "\(subject) may not work here, and AWS refuses it, because \(mistake); correct its properties"
      } else if resource.dropsTargets {
        outcome.warning = "\(subject) sends no events to functions of other stacks or to outside addresses"
      }
    } catch {
      guard !aws.server.hasFailed else { return outcome }
      outcome.warning = "cannot create \(subject): \(error); correct its properties, or create it with --setup"
    }
    outcomes[key] = outcome
    return outcome
  }

  /// Records the buckets to which `dev` adds notifications.
  /// - Returns: the previous record.
  public func exchangeConnectedBuckets(_ names: [String]) -> [String] { exchange(names, in: "connected-buckets") }

  /// Deletes the rules and subscriptions that `dev` has created earlier and that are not among these. Other resources may hold data.
  /// - Returns: a warning for each that could not be deleted.
  public func removeRulesAndSubscriptions(besides current: [Outcome]) -> [String] {
    var warnings: [String] = []
    let keys: [String] = current.filter { ["Events::Rule", "SNS::Subscription"].contains($0.resource.type) }.compactMap {
      $0.resource.request["stack"]?.stringValue
    }
    for key in exchange(keys.sorted(), in: "created-rules") where !keys.contains(key) {
      outcomes[key] = nil
      let request: JSONValue = ["stack": .string(key), "current": .array(keys.map { .string($0) })]
      do { _ = try aws.server.call("remove", request) } catch {
        warnings.append("cannot delete a removed rule or subscription, so it may still deliver: \(error); delete it with the AWS CLI")
      }
    }
    return warnings
  }

  /// The record is beside the server's data.
  private func exchange(_ names: [String], in record: String) -> [String] {
    let file: String = (aws.server.lockedFolder ?? aws.server.dataFolder) + "/" + record
    let previous: [String] = (BuildFiles.text(file) ?? "").split(separator: "\n").map(String.init)
    if names != previous { try? BuildFiles.write(names.joined(separator: "\n"), to: file) }
    return previous
  }

  /// The value of a dynamic reference or the ARN of `dynamodb:TABLE`, if the server has it. A server without data is not started for this.
  public func lookUp(_ name: String) -> String? {
    guard ["ssm:", "ssm-secure:", "secretsmanager:", "dynamodb:"].contains(where: name.hasPrefix),
      aws.server.hasData || aws.target != .local,
      !aws.server.hasFailed
    else { return nil }
    return (try? aws.server.call("lookup", ["name": .string(name)]))?["value"]?.stringValue
  }
}
