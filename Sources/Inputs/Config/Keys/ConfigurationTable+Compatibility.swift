// The keys that restore behaviour of release 0.2.0 (docs/guides/upgrade.md).

extension ConfigurationTable {
  static let secretsPrecedenceKey: KeyEntry = .init(
    "secrets_precedence", .choice(["file", "environment"]), "file",
    "Which value wins when both `secrets.env` and the environment set a variable. Without this key, a difference gives a warning.")

  static let extensionsKey: KeyEntry = .init(
    "extensions", .flag, "true", "Start the Lambda extensions in layers. `false` skips them for all functions. A change needs a restart.")

  static let listConfiguredKey: KeyEntry = .init(
    "list_configured", .flag, "true",
    "Include read-only keys, plans, domains, functions, triggers and web ACLs, such as those from files, in listings of AWS's APIs.")

  static let publicACLsKey: KeyEntry = .init(
    "public_acls", .choice(["refuse", "ignore"]), "refuse",
    "What happens to an S3 upload or bucket with an ACL such as `public-read`. With `ignore`, it is accepted and stays private.")

  static let importPayloadFormatKey: KeyEntry = .init(
    "import_payload_format", .choice(["2.0", "1.0"]), "2.0",
    "The payload format of a function integration that is imported into an HTTP API without `payloadFormatVersion`. "
      + "Without this key, the import returns a warning.")
}
