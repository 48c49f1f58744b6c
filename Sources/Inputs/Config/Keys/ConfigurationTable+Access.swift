// The configuration keys for IAM, resource policies, address lists and trust stores.
import APIModel

extension ConfigurationTable {
  public static let iam = SectionTable(
    name: "iam", doc: "The users and roles that may sign requests (docs/guides/iam.md).",
    keys: [
      .init("policies", .map(keys: .name, .policy(.identity)), "{}", "Identity policies, by name."),
      .init("users", .map(keys: .name, .section(iamUser)), "{}", "Users, by name."),
      .init("roles", .map(keys: .name, .section(iamRole)), "{}", "Roles for functions and temporary credentials, by name."),
      .optional("organization", .text(.name), "The value of `aws:PrincipalOrgID` for all users and roles."),
    ])

  private static let principalKeys: [KeyEntry] = [
    .init(
      "policies", .list(.text(.name), atLeast: 0), "[]", "Names from `iam.policies`, or AWS's `AmazonAPIGatewayInvokeFullAccess`."),
    .init("tags", .map(keys: .nonEmpty, .text(.any)), "{}", "The values of `aws:PrincipalTag/NAME`."),
    .optional("account", .text(.name), "The account, if it is not `execute_api.account`. A resource policy must then allow it as well."),
  ]

  static let iamUser = SectionTable(
    name: "users", doc: "An IAM user.",
    keys: [.init("access_keys", .list(.section(iamAccessKey), atLeast: 0), "[]", "The keys with which the user signs.")] + principalKeys)

  static let iamRole = SectionTable(name: "roles", doc: "An IAM role.", keys: principalKeys)

  static let iamAccessKey = SectionTable(
    name: "access_keys[]", doc: "An access key of an IAM user.",
    keys: [
      .required("id", .text(.name), "The access key id."),
      KeyEntry("secret", .text(.nonEmpty), required: true, secret: true, "The secret access key. Pass it as `${NAME}`."),
      .optional("session_token", .text(.nonEmpty), secret: true, "A session token that requests must carry as well."),
      .optional("expires", .text(.nonEmpty), "When the key stops working, such as `2030-01-31T12:00:00Z`."),
    ])

  static let addressFilter = SectionTable(
    name: "ip", doc: "Client addresses, as `forwarding` determines them. A refused client gets 403.",
    keys: [
      .optional("allow", .list(.text(.network), atLeast: 1), "Only these addresses or networks are served."),
      .optional("deny", .list(.text(.network), atLeast: 0), "These are refused, even if `allow` covers them."),
    ])

  public static let trustStore = SectionTable(
    name: "trust_stores", doc: "The authorities for mutual TLS. Changed files take effect within seconds, also on open connections.",
    keys: [
      .required("certificates", .text(.certificate), "PEM file: the CAs that may issue client certificates."),
      .init("revocation_lists", .list(.text(.path), atLeast: 0), "[]", "Certificate revocation lists of these CAs, in PEM or DER."),
    ])

  static let accessSections: [KeyEntry] = [
    .init("iam", .section(iam), "{}", "Users, roles and policies for requests that are signed with Signature Version 4."),
    .init(
      "trust_stores", .map(keys: .nonEmpty, .section(trustStore)), "{}",
      "Trust stores for mutual TLS, by name or by the `TruststoreUri` of a template."),
    .init(
      "client_certificates", .map(keys: .nonEmpty, .section(certificate)), "{}",
      "Certificates that stages present to their backends, by name or by the logical id in a template."),
    firewallKey,
  ]

  static let privateListenerKeys: [KeyEntry] = [
    .init("private", .flag, "false", "Also serve private APIs on this listener."),
    .optional("vpc_endpoint", .text(.name), "The VPC endpoint id that a private listener stands for: the value of `aws:SourceVpce`."),
    .optional("vpc", .text(.name), "The VPC id that a private listener stands for: the value of `aws:SourceVpc`."),
  ]

  static let mutualTLSKey: KeyEntry = .optional(
    "mutual_tls", .text(.nonEmpty), "Require a client certificate that this entry of `trust_stores` accepts.")

  static let addressFilterKey: KeyEntry = .optional("ip", .section(addressFilter), "Allow and deny lists of client addresses.")

  static let apiAccessKeys: [KeyEntry] =
    [
      addressFilterKey, mutualTLSKey, webACLKey,
      .optional("policy", .policy(.resource), "A resource policy. It replaces the one in the API's document."),
      .init("private", .flag, "false", "Serve the API only on private listeners. It needs a resource policy."),
    ] + endpointSecurityKeys

  private static let endpointSecurityKeys: [KeyEntry] = [
    .optional(
      "security_policy", .choice(EndpointSecurity.Policy.allCases.map(\.rawValue)), "The accepted TLS versions and ciphers."),
    .optional("endpoint_access_mode", .choice(["basic", "strict"]), "`strict` requires that the TLS server name is the request's host."),
  ]

  static let domainAccessKeys: [KeyEntry] =
    [
      mutualTLSKey,
      .init("private", .flag, "false", "Serve the domain only on private listeners. It needs a `policy`."),
      .optional(
        "vpc_endpoints", .list(.text(.nonEmpty), atLeast: 0), "Serve a private domain only on listeners with such a `vpc_endpoint`."),
      .optional("policy", .policy(.resource), "The resource policy of a private domain. The policies of its APIs apply too."),
    ] + endpointSecurityKeys
}
