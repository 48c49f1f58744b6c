// Keeps the generated names of new functions and roles apart from those of retained ones.
import CloudFormation
import Runtime

/// A generated name depends only on the stack's name and the logical id, so a stack that is created again would find it taken.
enum GeneratedNames {
  /// The values `ID.NameSuffix` that the template engine adds to such names.
  static func suffixes(for outline: StackOutline, _ context: StackContext) -> [String: String] {
    let stack: StackRecord = context.stack
    let owned: Set<OwnedResource> = Set(stack.owned)
    var values: [String: String] = [:]
    func avoid(_ key: String, for id: String) {
      guard stack.values[id + ".NameSuffix"] == nil, !owned.contains(OwnedResource(.record, key)),
        context.call.store.unguarded.header(key) != nil
      else { return }
      values[id + ".NameSuffix"] = ControlCall.randomID(10)
    }
    for entry in outline.resources {
      let id: String = entry.logicalID
      let function: FunctionProperties = FunctionProperties(json: entry.properties)
      let role: String = "\(IAMService.prefix)\(stack.name)-\(id)"
      if entry.type == "AWS::IAM::Role", IAMProperties(json: entry.properties).roleName == nil { avoid(role, for: id) }
      if entry.type == "AWS::Serverless::Function", !function.hasRole { avoid(role + "Role", for: id + "Role") }
      if entry.type.hasSuffix("::Function"), !function.hasName { avoid(FunctionRecord.prefix + entry.reference, for: id) }
    }
    return values
  }
}
