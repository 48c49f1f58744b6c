// Compiles the function of a Lambda integration.
import APIModel
import AWSWire
import Runtime

extension StageCompiler {
  /// - Returns: nil after an error, or if stage variables make the URI invalid. As at AWS, such a route deploys and responds with 500.
  mutating func function(
    _ integration: APIDefinition.Integration, operationName: String?, at pointer: DocumentPointer
  ) -> FunctionPlan? {
    let text = integration.uri ?? ""
    let rendered = IntegrationURI(text).render(path: []) { variables[$0].map { Array($0.utf8)[...] } }
    guard let uri = FunctionURI(String(decoding: rendered, as: UTF8.self)), let reference = uri.reference else {
      if !text.contains("${stageVariables.") {
        let name = Shown.text(integration.functionName ?? text)
        fail(pointer.appending("uri"), "\"\(name)\" is not a valid function; write a function's name or its ARN")
      }
      return nil
    }
    switch functions.resolve(reference) {
    case .failure(let error):
      fail(pointer.appending("uri"), error.message)
      return nil
    case .success(let invoker):
      let format = format(of: integration)
      let isStreamed = format != .custom && integration.transferMode == .stream
      let mode: FunctionRequest.Mode = isStreamed ? .streamed : format == .custom && uri.isAsynchronous ? .event : .buffered
      return FunctionPlan(reference: reference, invoker: invoker, format: format, mode: mode, operationName: operationName)
    }
  }

  private func format(of integration: APIDefinition.Integration) -> FunctionPlan.Format {
    if integration.kind != .awsProxy { return .custom }
    if definition.kind == .rest { return .rest }
    return integration.effectivePayloadFormat == "1.0" ? .version1 : .version2
  }
}
