// What a managed rule looks for in each decoded value.

enum Signature: Sendable {
  case metadataService, localFile, localFileInBody, remoteFile, restrictedExtension, exploitablePath, adminPath
  case xss, sqlInjection, sqlPattern, sqlPatternInHeader, java, log4j, react

  /// A value is tested only if it has one of these. Without any, all values are tested.
  var traits: [TextTrait] {
    switch self {
    case .metadataService: [.linkLocal, .scheme]
    case .localFile, .localFileInBody: [.twoDots, .systemFolder, .scheme, .overlong, .hiddenFile]
    case .remoteFile: [.scheme]
    case .restrictedExtension: [.dot]
    case .exploitablePath, .adminPath: []
    case .xss: [.angle, .equals, .scriptScheme, .call]
    case .sqlInjection: [.quote, .equals, .angle, .sqlPunctuation, .twoDashes, .select, .wordAfterNumber]
    case .sqlPattern: [.quote, .sqlPunctuation, .select]
    case .sqlPatternInHeader: [.call, .select, .apostrophe]
    case .java: [.java, .classMember, .javaStream, .base64JavaStream, .hexJavaStream, .call]
    case .log4j, .react: [.dollar]
    }
  }

  var matcher: TextMatcher {
    switch self {
    case .metadataService: .pattern(ManagedPatterns.metadataService)
    case .localFile: .any([.pattern(ManagedPatterns.parentFolder), .pattern(ManagedPatterns.systemFile)])
    case .localFileInBody: .any([.pattern(ManagedPatterns.climbingPath), .pattern(ManagedPatterns.systemFile)])
    case .remoteFile: .pattern(ManagedPatterns.remoteFile)
    case .restrictedExtension: .pattern(ManagedPatterns.restrictedExtension)
    case .exploitablePath: .pattern(ManagedPatterns.exploitablePath)
    case .adminPath: .pattern(ManagedPatterns.adminPath)
    case .xss: .any([.all([.pattern(ManagedPatterns.markup), .xss]), .pattern(ManagedPatterns.script)])
    case .sqlInjection: .all([.pattern(ManagedPatterns.sqlSyntax), .sqlInjection])
    case .sqlPattern, .sqlPatternInHeader: .pattern(ManagedPatterns.sql)
    case .java: .pattern(ManagedPatterns.java)
    case .log4j: .pattern(ManagedPatterns.log4j)
    case .react: .pattern(ManagedPatterns.react)
    }
  }

  /// The condition type of a match in the log record.
  var condition: String? { self == .xss ? "XSS" : self == .sqlInjection ? "SQL_INJECTION" : nil }
}
