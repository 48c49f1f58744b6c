// Decides which routes cannot be served. They fail the compilation, or respond with 501 if the stage is tolerant.
import APIModel
import Runtime

extension StageCompiler {
  /// Compiles the settings that all routes share. Call it before the operations are compiled.
  mutating func sharedSettings() -> (responses: GatewayResponses?, cors: CORSPolicy?) {
    let before = faults.count
    compileRestrictions()
    let missing = definition.missingSharedValues
    report(missing: missing, in: "the API's CORS settings, gateway responses or binary media types", at: DocumentPointer())
    let responses = missing.isEmpty ? gatewayResponses() : nil
    let cors = definition.kind == .http && missing.isEmpty ? definition.cors.map { CORSPolicy($0, style: .aws) } : nil
    guard environment.toleratesErrors else { return (responses, cors) }
    sharedReasons = takeReasons(since: before)
    return (responses ?? (try? GatewayResponses([])), cors)
  }

  /// - Returns: nil after an error, unless the stage is tolerant.
  mutating func operation(
    _ operation: APIDefinition.Operation, _ name: String, path: String, id: String, at pointer: DocumentPointer
  ) -> OperationPlan? {
    let before = faults.count
    var operation = operation
    // A role that a template creates does not exist on a developer's machine, where the developer's own credentials are used.
    if environment.toleratesErrors, MissingValue.occurs(in: operation.integration?.credentials ?? "") {
      operation.integration?.credentials = nil
    }
    for key in ["", name] { if let reason = blockedOperations[key] { fail(pointer, reason) } }
    for defect in operation.defects { fail(pointer, defect) }
    let used = variables.filter { MissingValue.occurs(in: $0.value) && operation.integration?.uses(stageVariable: $0.name) ?? false }
    let missing = definition.missingValues(of: operation) + MissingValue.names(inAny: [name] + used.map(\.value))
    report(missing: missing, in: "this route", at: pointer)
    // Compiling a marker would only add misleading errors.
    let plan = faults.count == before && missing.isEmpty ? servedOperation(operation, name, path: path, id: id, at: pointer) : nil
    guard environment.toleratesErrors else { return plan }
    let reasons = takeReasons(since: before) + sharedReasons
    if reasons.isEmpty { return plan }
    var summary = RouteSummary(
      name: name, integration: operation.integration?.summary ?? "none", unavailableReason: reasons.joined(separator: "; "))
    summary.hidesReason = environment.isManaged
    // The placeholder is never called: `Invocation.mapRequest` responds first.
    return integration(APIDefinition.Integration(kind: .mock), at: pointer).map { placeholder in
      OperationPlan(
        name: name, summary: summary, resourcePath: path, resourceID: id, validator: nil, integration: placeholder,
        admission: AdmissionRules(), isDetailed: settings(of: name).isDetailed,
        execution: settings(of: name).execution, caching: nil, backendCaching: nil)
    }
  }

  /// Skips a value that the shared settings lack too, because every route already reports it.
  mutating func report(missing names: [String], in user: String, at pointer: DocumentPointer) {
    let supply: String = environment.isTolerant ? "follow the step that `tidegate dev` prints" : "supply it under `values`"
    for name in names {
      // The template reader gives such names to the values that a mistake leaves undefined.
      let isMistake: Bool = environment.isTolerant && name.hasPrefix("invalid-")
      let step: String = isMistake ? "correct the mistake in the template that `tidegate dev` prints" : supply
      let problem: String = "the value \"\(Shown.text(name))\" is missing for "
      if !sharedReasons.contains(where: { $0.hasPrefix(problem) }) { fail(pointer, "\(problem)\(user); \(step)") }
    }
  }

  /// Removes the errors from `faults[start...]` and returns their messages.
  private mutating func takeReasons(since start: Int) -> [String] {
    defer { faults.removeSubrange(start...) }
    return faults[start...].map(\.message)
  }
}
