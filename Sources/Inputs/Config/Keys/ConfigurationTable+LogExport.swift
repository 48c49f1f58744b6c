// The configuration keys for the export of logs.

extension ConfigurationTable {
  static let logExport = SectionTable(
    name: "cloudwatch of log", doc: "Export of logs with PutLogEvents (docs/guides/monitoring.md).",
    keys: [
      .optional("endpoint", .text(.serviceURL), "Default: `AWS_ENDPOINT_URL_CLOUDWATCH_LOGS`, `AWS_ENDPOINT_URL`, or the one at AWS."),
      .optional("access_key", .text(.nonEmpty), "The access key id. Default: AWS's credential chain."),
    ] + cloudWatch.keys.filter { ["region", "secret_key", "session_token"].contains($0.name) })
}
