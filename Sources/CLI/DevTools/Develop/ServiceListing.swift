// The lines in which `tidegate dev` says which AWS resources the routes expect, and where it looks for them.
import AWSWire
import Builds
import CloudFormation
import Gateway

struct ServiceListing {
  /// Those of the template.
  let declared: [ServiceResource]
  let directory: ServiceDirectory
  let region: String

  /// The resources of the local server, and those that routes name and no template declares.
  func lines(_ apis: [DeployedAPI], local reader: ProjectStacks) -> [String] {
    guard let aws = reader.aws else { return lines(apis) + ["", "Calls to AWS services go to AWS itself; no resources are created."] }
    guard aws.target.createsResources else {
      return lines(apis) + [
        "", "Functions call AWS services at \(aws.url). To create the template's resources there, pass --aws-endpoint.",
      ]
    }
    let created: [(title: String, name: String)] = reader.outcomes.filter { !$0.resource.isAttachment }.compactMap { outcome in
      outcome.attributes["Ref"].map { ("\(outcome.resource.label) \(outcome.resource.logicalID)", outcome.resource.name ?? $0) }
    }
    let plans: [ServicePlan] = apis.flatMap(\.stages).flatMap(\.plan.operations).compactMap(\.integration?.service)
    let undeclared: Set<String> = Set(plans.flatMap(\.resources)).filter { resource in
      !created.contains { $0.name[...] == resource.split { " :/".contains($0) }.last }
    }
    let width: Int = created.map(\.title.count).max() ?? 0
    let state: String = aws.server.hasFailed ? ", not running" : created.isEmpty && aws.target == .local ? ", starts when it is called" : ""
    var result: [String] = ["", "AWS services at \(aws.url) (\(aws.target == .local ? "MiniStack, " : "")region \(region)\(state))"]
    result += created.map { "  \($0.title)\(String(repeating: " ", count: width - $0.title.count))  \($0.name)" }
    result += undeclared.sorted().map { "  \($0): a route calls it, but no template creates it; see --resources and --setup" }
    result += Set(plans.filter { $0.endpoint.url != aws.url }.map { "  Routes call \($0.service.name) at \($0.endpoint.url)" }).sorted()
    return result
  }

  /// Empty if no route calls a service.
  private func lines(_ apis: [DeployedAPI]) -> [String] {
    let operations: [OperationPlan] = apis.flatMap(\.stages).flatMap(\.plan.operations)
    let plans: [ServicePlan] = operations.compactMap(\.integration?.service)
    guard !plans.isEmpty || operations.contains(where: { ServiceListing.namesService($0.summary.integration) }) else { return [] }
    let rows: [Row] = Set(called(by: plans) + declared.compactMap { row(of: $0, besides: plans) }).sorted { $0.line(0) < $1.line(0) }
    var lines: [String] = ["", "These AWS resources must exist; tidegate does not create them:"]
    lines += rows.map { $0.line(rows.map(\.resource.count).max() ?? 0) }
    for role in Set(plans.compactMap(\.role)).sorted() { lines.append("  role \(role), assumed through STS") }
    if plans.contains(where: { $0.role == nil }) {
      lines.append("Routes whose role is absent or has no value use your own AWS credentials.")
    }
    if rows.contains(where: { $0.setting == nil }) { lines.append("Set AWS_ENDPOINT_URL to use a local server instead of AWS.") }
    return lines
  }

  private struct Row: Hashable {
    let resource: String
    let url: String
    let setting: String?
    let region: String

    init(_ resource: String, at endpoint: ServiceDirectory.Endpoint, region: String) {
      (self.resource, url, setting, self.region) = (resource, endpoint.url, endpoint.setting, region)
    }

    func line(_ width: Int) -> String {
      let padding: String = String(repeating: " ", count: max(0, width - resource.count))
      return "  \(resource)\(padding)  at \(url) (\(setting ?? "AWS itself")), region \(region)"
    }
  }

  /// Whether the summary of a route that is not served is that of a service integration.
  private static func namesService(_ summary: String) -> Bool {
    summary.hasPrefix("aws arn:") && summary.contains(":apigateway:")
      || IntegrationSubtype.all.contains { summary.hasSuffix(" \($0.name)") }
  }

  private func called(by plans: [ServicePlan]) -> [Row] {
    plans.flatMap { plan in
      (plan.resources.isEmpty ? [plan.service.name] : plan.resources).map { Row($0, at: plan.endpoint, region: plan.region) }
    }
  }

  /// Nil if a route names the resource already.
  private func row(of resource: ServiceResource, besides plans: [ServicePlan]) -> Row? {
    let name: Substring? = resource.name?.split { $0 == "/" || $0 == ":" }.last
    if let name,
      plans.flatMap(\.resources).contains(where: { $0.hasPrefix(resource.kind) && $0.split { $0 == " " || $0 == ":" }.last == name })
    {
      return nil
    }
    guard let endpoint = try? directory.endpoint(of: ServiceDescription(named: resource.service), region: region) else { return nil }
    return Row("\(resource.kind) \(name ?? "\(resource.logicalID) (unnamed; see --value)")", at: endpoint, region: region)
  }
}
