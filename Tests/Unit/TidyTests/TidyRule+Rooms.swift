// Owns: which room may know which (docs/internals/architecture.md draws the same arrows), and which rooms there are.

/// The plan: rooms by name, and what each may import besides itself.
enum House {
  /// Every room may use these modules of the toolchain.
  static let toolchain: Set<String> = ["Glibc", "Swift", "Synchronization"]

  /// Rooms that hold code, each with the rooms, system libraries and packages that it may import. Arrows point down only.
  static let rooms: [String: Set<String>] = [
    "Runtime": ["CEpoll", "Dispatch"],
    "Proxy": ["Runtime", "CEpoll", "CVector", "COpenSSL", "CNghttp2", "CCares"],
    "Cache": ["Runtime", "CEpoll", "CVector", "COpenSSL", "CRocksDB", "CDiskHooks", "CLZ4"],
    "VTL": ["Runtime", "CPCRE2", "CVector"],
    "ACME": ["Runtime", "Proxy", "AWSWire", "COpenSSL"],
    "DNS": ["Runtime", "CEpoll", "CLDNS", "Dispatch"],
    "MCP": ["Runtime", "Proxy", "VTL", "APIModel", "OpenAPI", "Gateway"],
    "Gossip": ["Runtime", "CEpoll", "CDatagram", "COpenSSL", "CLZ4"],
    "Records": ["Runtime", "CRaft", "Dispatch"],
    "JSONSchema": ["Runtime", "VTL", "CPCRE2", "CIDN2"],
    "APIModel": ["Runtime", "VTL", "JSONSchema"],
    "OpenAPI": ["Runtime", "VTL", "JSONSchema", "APIModel"],
    "AWSWire": ["Runtime", "Proxy", "CEpoll", "COpenSSL", "CZlib", "Dispatch"],
    "Auth": ["Runtime", "Proxy", "AWSWire", "APIModel", "COpenSSL", "CPasswords"],
    "WAF": ["Runtime", "Proxy", "VTL", "APIModel", "CPCRE2", "CVector", "COpenSSL", "CInjection", "CMaxMind"],
    "Kubernetes": ["Runtime", "Proxy", "VTL", "APIModel", "AWSWire", "Auth", "Catalog", "Config", "CPCRE2", "CLZ4", "Dispatch"],
    "Catalog": ["Runtime", "APIModel"],
    "CloudFormation": ["Runtime", "APIModel"],
    "Functions": [
      "Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "CEpoll", "COpenSSL", "CZip", "CArchive", "CProcess", "Foundation", "CPrograms",
    ],
    "Gateway": [
      "Runtime", "Proxy", "Cache", "VTL", "JSONSchema", "APIModel", "AWSWire", "CPCRE2", "CZlib", "CBrotli", "Auth", "WAF", "CPrograms",
    ],
    "Events": ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "Records", "Dispatch"],
    "Telemetry": ["Runtime", "Proxy", "APIModel"],
    "ControlPlane": [
      "Runtime", "Proxy", "APIModel", "OpenAPI", "AWSWire", "Auth", "Catalog", "CloudFormation", "Dispatch", "Events", "Records", "WAF",
    ],
    "MasterProcess": ["CEpoll", "CSignalStacks", "Foundation", "Runtime"],
    "Config": [
      "Runtime", "Proxy", "VTL", "APIModel", "OpenAPI", "AWSWire", "Auth", "ACME", "DNS", "Gossip", "WAF", "Yams", "CYaml", "CIDN2",
      "Foundation",
    ],
    "Observability": ["CEpoll", "Config", "Dispatch", "Gateway", "Proxy", "Runtime"],
    "Storage": ["CDiskHooks", "CRocksDB", "Cache", "Config", "Foundation", "Gossip", "Observability", "Proxy", "Records", "Runtime"],
    "Admin": [
      "APIModel", "AWSWire", "Cache", "Catalog", "Config", "ControlPlane", "Dispatch", "Foundation", "Gateway", "Gossip", "MasterProcess",
      "Events", "Observability", "Proxy", "Runtime", "Telemetry", "CPrograms",
    ],
    "RateLimits": ["APIModel", "Cache", "Config", "Dispatch", "Foundation", "Gateway", "Gossip", "Observability", "Runtime", "Storage"],
    "ClusterServices": [
      "APIModel", "CEpoll", "Cache", "Config", "Dispatch", "Foundation", "Gateway", "Gossip", "Observability", "Proxy", "Runtime",
    ],
    "Certificates": [
      "ACME", "AWSWire", "ClusterServices", "Config", "DNS", "Dispatch", "Gossip", "Observability", "Proxy", "Runtime", "Storage",
    ],
    "ClusterDNS": ["ACME", "ClusterServices", "Config", "DNS", "Dispatch", "Gossip", "Observability", "Runtime"],
    "Logs": [
      "APIModel", "AWSWire", "Cache", "Config", "Dispatch", "Foundation", "Gateway", "Observability", "Proxy", "Runtime", "Storage", "VTL",
    ],
    "Instrumentation": [
      "APIModel", "AWSWire", "Dispatch", "Functions", "Gateway", "Logs", "Observability", "Proxy", "Runtime", "Telemetry", "WAF",
    ],
    "Metrics": [
      "APIModel", "AWSWire", "CEpoll", "Cache", "ClusterServices", "Config", "Dispatch", "Foundation", "Gateway", "Gossip",
      "Instrumentation", "Logs", "Observability", "Proxy", "Runtime", "Storage", "Telemetry",
    ],
    "LogsAPI": ["APIModel", "ControlPlane", "Dispatch", "Gateway", "Logs", "Proxy", "Runtime"],
    "Portal": ["APIModel", "Admin", "Auth", "CMarkdown", "CPrograms", "Catalog", "Config", "Dispatch", "Gateway", "Proxy", "Runtime"],
    "APIKeys": [
      "APIModel", "Admin", "Catalog", "ClusterServices", "Config", "ControlPlane", "Dispatch", "Foundation", "Gateway", "Gossip",
      "Observability", "Proxy", "RateLimits", "Runtime", "Storage",
    ],
    "Node": [
      "ACME", "APIModel", "OpenAPI", "AWSWire", "Admin", "Auth", "CEpoll", "COpenSSL", "Cache", "Catalog", "CloudFormation", "Config",
      "ControlPlane",
      "DNS", "Dispatch", "Foundation", "Functions", "Gateway", "Gossip", "JSONSchema", "MasterProcess", "Observability", "Proxy", "Runtime",
      "Events", "Kubernetes", "Records", "Storage", "Telemetry", "VTL", "WAF", "Yams", "MCP", "APIKeys", "Certificates", "ClusterDNS",
      "ClusterServices", "Instrumentation", "Logs", "LogsAPI", "Metrics", "RateLimits", "Portal",
    ],
    "Commands": [
      "ACME", "APIModel", "AWSWire", "Admin", "CZip", "Cache", "Config", "Dispatch", "Foundation", "Functions", "Gateway", "MasterProcess",
      "Node", "CPrograms",
      "Proxy", "Runtime", "Storage",
    ],
    "Builds": [
      "APIModel", "AWSWire", "Admin", "CEpoll", "CloudFormation", "Commands", "Config", "Foundation", "Functions", "Gateway",
      "MasterProcess", "Node", "Proxy", "Runtime", "CPrograms", "CTOML", "ACME",
    ],
    "OriginService": ["Builds", "CEpoll", "Foundation", "MasterProcess", "Proxy", "Runtime"],
    "DevTools": [
      "ControlPlane", "APIModel", "OpenAPI", "AWSWire", "Admin", "Auth", "Builds", "CEpoll", "Catalog", "CloudFormation", "Commands",
      "Config",
      "Foundation", "Functions", "Events", "Gateway", "Kubernetes", "Logs", "MasterProcess", "Node", "Proxy", "Runtime", "VTL",
    ],
    "Migration": [
      "APIModel", "AWSWire", "Admin", "CloudFormation", "Commands", "Config", "ControlPlane", "DevTools", "Foundation", "Gateway", "Node",
      "OpenAPI", "Proxy", "Runtime",
    ],
    "tidegate": [
      "Migration",
      "DevTools", "OriginService", "Builds", "Commands", "Node", "Config", "Runtime", "CBuildInfo", "ArgumentParser", "Foundation",
    ],
  ]

  /// What a pure heart may import: nothing that reaches a socket, a file or a clock by design.
  static let heartless: Set<String> = ["CEpoll", "CDatagram", "COpenSSL", "CNghttp2", "CCares", "CRocksDB", "CDiskHooks", "Foundation"]

  /// Targets of ours in another language, for what a library's C interface lacks.
  static let bridges: Set<String> = ["CBuildInfo", "CDiskHooks", "CProcess", "CProgramFiles", "CSignalStacks", "CTOML"]

  static func isSystemLibrary(_ room: String) -> Bool {
    let name = Array(room.utf8)
    return name.count > 1 && name[0] == UInt8(ascii: "C") && (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(name[1])
  }

  /// What the files of a target may import, or nil for a folder that is no room.
  static func imports(of file: TidyFile) -> Set<String>? {
    if file.isSource { return rooms[file.room].map { $0.union(toolchain) } }
    if file.path.hasPrefix("Tests/Fuzz/CorpusTests/") { return ["Testing", "Foundation"] }
    if file.room == "SignRequest" { return Set(["Runtime", "AWSWire"]).union(toolchain) }
    if file.group == "Fuzz" { return Set(rooms.keys).union(toolchain) }
    if file.room == "SimulationKit" { return Set(["Runtime", "Gossip"]).union(toolchain) }
    if file.room == "Simulate" {
      return Set(["Runtime", "Gossip", "Cache", "Gateway", "SimulationKit", "CEpoll", "ArgumentParser"]).union(toolchain)
    }
    if file.room == "RecordSimulation" { return Set(["Runtime", "Records"]).union(toolchain) }
    if file.room == "SimulateRecords" { return Set(["Records", "RecordSimulation"]).union(toolchain) }
    if file.room == "Measure" {
      return Set(["Runtime", "VTL", "JSONSchema", "APIModel", "Proxy", "Gateway", "OpenAPI", "AllocationCount"]).union(toolchain)
    }
    if file.room == "DiskWriter" { return Set(["Runtime", "Cache", "Dispatch"]).union(toolchain) }
    if file.room == "TidyTests" { return ["Testing", "Foundation"] }
    guard file.room.hasSuffix("Tests"), let below = rooms[String(file.room.dropLast(5))] else { return nil }
    let usesRecords: Bool = ["RecordsTests", "ControlPlaneTests", "EventsTests"].contains(file.room)
    let simulation: Set<String> = usesRecords ? ["RecordSimulation"] : file.room == "GossipTests" ? ["SimulationKit"] : []
    return below.union(toolchain).union(simulation).union(["Testing", "Foundation", "OpenAPI", String(file.room.dropLast(5))])
  }
}

extension TidyRule {
  static let rooms: [TidyRule] = [
    TidyRule(
      name: "room",
      instead: "Move the file into a module of docs/internals/architecture.md, or add the module there and to TidyRule+Rooms.swift."
    ) { file in
      guard file.isSource || file.isTest else { return [] }
      let known = House.imports(of: file) != nil
      return known ? [] : [TidyFault(line: 0, found: "'\(file.room)' is not a known Swift module")]
    },
    TidyRule(
      name: "arrow",
      instead: "Imports point down only: move the code to a module that may import both, or let the lower module declare a protocol."
    ) { file in
      guard let allowed = House.imports(of: file) else { return [] }
      return imports(file).filter { !allowed.contains($0.module) }.map {
        TidyFault(line: $0.line, found: "\(file.room) imports \($0.module)")
      }
    },
    TidyRule(
      name: "heart-import",
      instead: "Hand the heart bytes and values, and let the driver beside it call the library."
    ) { file in
      guard file.isHeart else { return [] }
      return imports(file).filter { House.heartless.contains($0.module) }.map {
        TidyFault(line: $0.line, found: "a heart imports \($0.module)")
      }
    },
    TidyRule(
      name: "module-name",
      instead: "Name the type after what it is; a type that bears its module's name hides the module from everybody who imports it."
    ) { file in
      guard file.isSource else { return [] }
      return declarations(file).filter { $0.name == file.room }.map {
        TidyFault(line: $0.line, found: "\($0.keyword) \($0.name) in module \(file.room)")
      }
    },
  ]

  /// The modules that a file imports, with their lines.
  static func imports(_ file: TidyFile) -> [(line: Int, module: String)] {
    let kinds: Set<String> = ["struct", "class", "enum", "protocol", "typealias", "func", "var", "let"]
    return file.source.lines.enumerated().compactMap { index, line in
      let words = line.words.map(\.text)
      guard let at = words.firstIndex(of: "import"), at + 1 < words.count else { return nil }
      let attributes: Set<String> = ["testable", "preconcurrency", "public", "package", "internal", "private", "fileprivate", "_exported"]
      guard words[..<at].allSatisfy(attributes.contains) else { return nil }
      let module = kinds.contains(words[at + 1]) && at + 2 < words.count ? words[at + 2] : words[at + 1]
      return (index + 1, module)
    }
  }

  private static func declarations(_ file: TidyFile) -> [(line: Int, keyword: String, name: String)] {
    let keywords: Set<String> = ["struct", "class", "enum", "actor", "protocol", "typealias"]
    return file.source.lines.enumerated().flatMap { index, line in
      zip(line.words, line.words.dropFirst()).filter { keywords.contains($0.0.text) }.map { (index + 1, $0.text, $1.text) }
    }
  }
}
