// The options of `tidegate init --cluster`.
import ArgumentParser
import Commands

struct ClusterOptions: ParsableArguments {
  @Flag(help: "Write everything that a new cluster needs into a folder.") var cluster: Bool = false
  @Option(help: ArgumentHelp("A node's IP address, or PRIVATE=PUBLIC behind NAT. Repeat it for each node.", valueName: "address"))
  var node: [String] = []
  @Option(help: "The cluster's public DNS name. APIs are served at ID.NAME.") var name: String?
  @Option(help: "The AWS account for the stacks' tables, queues and roles.") var account: String?
  @Option(help: "The AWS region; us-east-1 by default.") var region: String?
  @Option(help: "How names of stacks and their data begin; `app` by default. If empty, all data, SES and CloudFront are open.")
  var prefix: String?
  @Option(help: ArgumentHelp("The ARN of the IAM role that the machines have. By default, a new one.", valueName: "arn"))
  var nodeRole: String?
  @Argument(help: "With --cluster, a new or empty folder; `cluster` by default.") var folder: String?

  func validate() throws {
    let hasOptions: Bool = !node.isEmpty || [name, account, region, prefix, nodeRole, folder].contains { $0 != nil }
    if hasOptions, !cluster { throw ValidationError("A folder and the options for a cluster need --cluster.") }
    if account == nil, prefix != nil || nodeRole != nil { throw ValidationError("--prefix and --node-role need --account.") }
    if cluster, let problem = layout.problem { throw ValidationError(problem) }
  }

  var layout: ClusterLayout {
    ClusterLayout(
      nodes: node, name: name ?? "", account: account, region: region ?? "us-east-1", prefix: prefix ?? "app", nodeRole: nodeRole)
  }
}
