// swift-tools-version:6.2
// The targets of Tidegate. docs/internals/architecture.md describes the modules, and Tests/Unit/TidyTests checks their imports.
import PackageDescription

/// Set by `make build`, `make run` and `make test`, which share one release build. Without it, a release build is fully optimized.
let isQuick: Bool = Context.environment["TIDEGATE_BUILD"] == "quick"
/// Set by `make fuzz`, which links the fuzzers with libFuzzer. Otherwise they get a driver that replays their corpora.
let usesLibFuzzer: Bool = Context.environment["TIDEGATE_FUZZ"] == "1"
/// For `tidegate version`. The Makefile passes it, because SwiftPM caches the manifest across commits unless the environment changes.
let commit: String =
  Context.environment["TIDEGATE_COMMIT"] ?? Context.gitInformation.map { String($0.currentCommit.prefix(7)) } ?? "unknown"

/// How much a release build optimizes a module. docs/internals/building.md has the costs.
enum Level {
  /// Runs for each request. Calls between these modules are inlined and specialized.
  case requestPath
  /// Optimized for size in every build.
  case small
  /// Off the request path, but its work grows with the number of APIs or with the stored data. A quick build does not optimize it.
  case background
  /// Commands, management calls and tests, which leave their heavy work to other modules. Never optimized.
  case command
}

func settings(_ level: Level) -> [SwiftSetting] {
  let unchecked: String = "-enforce-exclusivity=unchecked"
  var flags: [String] =
    switch (level, isQuick) {
    case (.requestPath, _): ["-cross-module-optimization", unchecked]
    case (.small, _), (.background, false): ["-Osize", "-disable-cmo", unchecked]
    case (.command, false): ["-Onone", "-disable-cmo", "-assert-config", "Release", unchecked]
    case (.background, true), (.command, true): ["-Onone", "-disable-cmo"]
    }
  flags += ["-Xfrontend", "-disable-llvm-verify", "-no-emit-module-separately-wmo"]
  if isQuick {
    // The unit tests link these modules.
    flags += ["-enable-testing", "-assert-config", "Debug", "-DQUICK_BUILD"]
    // With one LLVM module for each file, every file would get its own copy of the generated helper functions.
    flags += ["-Xfrontend", "-enable-single-module-llvm-emission"]
  }
  return [.unsafeFlags(flags, .when(configuration: .release))]
}

func lastPart(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

func module(_ path: String, _ level: Level, _ dependencies: [Target.Dependency]) -> Target {
  // CProgramFiles embeds the Programs folder of each module that depends on CPrograms.
  let hasPrograms: Bool = dependencies.contains { if case .byNameItem("CPrograms", _) = $0 { true } else { false } }
  return .target(
    name: lastPart(path), dependencies: dependencies, path: "Sources/" + path, exclude: hasPrograms ? ["Programs"] : [],
    swiftSettings: settings(level))
}

func systemLibrary(_ name: String, pkgConfig: String? = nil, apt: String? = nil) -> Target {
  .systemLibrary(name: name, path: "Sources/System/" + name, pkgConfig: pkgConfig, providers: apt.map { [.apt([$0])] })
}

func unitTests(_ name: String, _ dependencies: [Target.Dependency], _ level: Level = .command) -> Target {
  .testTarget(name: name, dependencies: dependencies, path: "Tests/Unit/" + name, swiftSettings: settings(level))
}

func testLibrary(_ path: String, _ level: Level, _ dependencies: [Target.Dependency]) -> Target {
  .target(name: lastPart(path), dependencies: dependencies, path: "Tests/" + path, swiftSettings: settings(level))
}

func testProgram(_ name: String, _ path: String, _ level: Level, _ dependencies: [Target.Dependency]) -> Target {
  .executableTarget(name: name, dependencies: dependencies + ["CProgramFiles"], path: "Tests/" + path, swiftSettings: settings(level))
}

func fuzzer(_ name: String, _ folder: String, _ dependencies: [Target.Dependency]) -> Target {
  testProgram("fuzz-" + name, "Fuzz/" + folder, .command, dependencies + (usesLibFuzzer ? [] : ["FuzzReplay"]))
}

let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")

let system: [Target] = [
  systemLibrary("CEpoll"),
  systemLibrary("CVector"),
  systemLibrary("COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
  systemLibrary("CNghttp2", pkgConfig: "libnghttp2", apt: "libnghttp2-dev"),
  systemLibrary("CDatagram"),
  systemLibrary("CRocksDB", apt: "librocksdb-dev"),
  systemLibrary("CLZ4", apt: "liblz4-dev"),
  systemLibrary("CZlib", pkgConfig: "zlib", apt: "zlib1g-dev"),
  systemLibrary("CBrotli", pkgConfig: "libbrotlienc", apt: "libbrotli-dev"),
  systemLibrary("CPCRE2", pkgConfig: "libpcre2-8", apt: "libpcre2-dev"),
  systemLibrary("CIDN2", apt: "libidn2-dev"),
  systemLibrary("CPasswords", apt: "libaprutil1-dev"),
  systemLibrary("CZip", apt: "libzip-dev"),
  systemLibrary("CArchive", apt: "libarchive-dev"),
  systemLibrary("CMarkdown", apt: "libcmark-gfm-extensions-dev"),
  systemLibrary("CLDNS", pkgConfig: "ldns", apt: "libldns-dev"),
  systemLibrary("CRaft", apt: "libraft-dev"),
  systemLibrary("CInjection", apt: "libmodsecurity-dev"),
  systemLibrary("CMaxMind", apt: "libmaxminddb-dev"),
  systemLibrary("CCares", pkgConfig: "libcares", apt: "libc-ares-dev"),
  .target(name: "CDiskHooks", path: "Sources/System/CDiskHooks", linkerSettings: [.linkedLibrary("rocksdb")]),
  .target(name: "CTOML", path: "Sources/System/CTOML"),
  .target(name: "CProcess", path: "Sources/System/CProcess"),
  // Modules import only the declarations, and executables link the contents. So an edit to a program recompiles no large module.
  systemLibrary("CPrograms"),
  .target(name: "CProgramFiles", path: "Sources/System/CProgramFiles"),
  .target(name: "CSignalStacks", path: "Sources/System/CSignalStacks"),
  .target(name: "CBuildInfo", path: "Sources/System/CBuildInfo", cSettings: [.define("TIDEGATE_COMMIT", to: "\"\(commit)\"")]),
]

let product: [Target] = [
  module("Base/Runtime", .requestPath, ["CEpoll"]),
  module("Base/VTL", .requestPath, ["Runtime", "CPCRE2", "CVector"]),
  module("Base/JSONSchema", .requestPath, ["Runtime", "VTL", "CPCRE2", "CIDN2"]),
  module("Base/AWSWire", .requestPath, ["Runtime", "Proxy", "COpenSSL", "CZlib"]),

  module("Model/APIModel", .requestPath, ["Runtime", "VTL", "JSONSchema"]),
  module("Model/Catalog", .background, ["Runtime", "APIModel"]),

  module("DataPlane/Proxy", .requestPath, ["Runtime", "CVector", "COpenSSL", "CNghttp2", "CCares"]),
  module("DataPlane/Cache", .requestPath, ["Runtime", "CEpoll", "CVector", "COpenSSL", "CRocksDB", "CDiskHooks", "CLZ4"]),
  module("DataPlane/Auth", .requestPath, ["Runtime", "Proxy", "AWSWire", "APIModel", "COpenSSL", "CPasswords"]),
  module(
    "DataPlane/WAF", .requestPath, ["Runtime", "Proxy", "VTL", "APIModel", "CPCRE2", "CVector", "COpenSSL", "CInjection", "CMaxMind"]),
  module(
    "DataPlane/Gateway", .requestPath,
    ["Runtime", "Proxy", "Cache", "VTL", "JSONSchema", "APIModel", "AWSWire", "Auth", "WAF", "CPCRE2", "CZlib", "CBrotli", "CPrograms"]),

  module("Inputs/OpenAPI", .background, ["Runtime", "VTL", "JSONSchema", "APIModel"]),
  module("Inputs/CloudFormation", .background, ["Runtime", "APIModel"]),
  module(
    "Inputs/Config", .background,
    ["Runtime", "Proxy", "VTL", "APIModel", "OpenAPI", "AWSWire", "Auth", "ACME", "DNS", "Gossip", "WAF", "Yams", "CIDN2"]),
  module(
    "Inputs/Kubernetes", .background, ["Runtime", "Proxy", "VTL", "APIModel", "AWSWire", "Auth", "Catalog", "Config", "CPCRE2", "CLZ4"]),

  module("Cluster/Records", .background, ["Runtime", "CRaft"]),
  module("Cluster/Gossip", .requestPath, ["Runtime", "CEpoll", "CDatagram", "COpenSSL", "CLZ4"]),
  module(
    "Cluster/Storage", .background,
    ["CDiskHooks", "CRocksDB", "Cache", "Config", "Gossip", "Observability", "Proxy", "Records", "Runtime"]),
  module("Cluster/RateLimits", .requestPath, ["APIModel", "Cache", "Config", "Gateway", "Gossip", "Observability", "Runtime", "Storage"]),
  module(
    "Cluster/ClusterServices", .background,
    ["APIModel", "CEpoll", "Cache", "Config", "Gateway", "Gossip", "Observability", "Proxy", "Runtime"]),

  module(
    "Compute/Functions", .requestPath,
    ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "CEpoll", "COpenSSL", "CZip", "CArchive", "CProcess", "CPrograms"]),
  module("Compute/Events", .background, ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "Records"]),

  module("Edge/ACME", .command, ["Runtime", "Proxy", "AWSWire", "COpenSSL"]),
  module("Edge/DNS", .small, ["Runtime", "CEpoll", "CLDNS"]),
  module("Edge/MCP", .requestPath, ["Runtime", "Proxy", "VTL", "APIModel", "OpenAPI", "Gateway"]),
  module(
    "Edge/Certificates", .command,
    ["ACME", "AWSWire", "ClusterServices", "Config", "DNS", "Gossip", "Observability", "Proxy", "Runtime", "Storage"]),
  module("Edge/ClusterDNS", .command, ["ACME", "ClusterServices", "Config", "DNS", "Gossip", "Observability", "Runtime"]),

  module("Monitoring/Telemetry", .background, ["Runtime", "Proxy", "APIModel"]),
  module("Monitoring/Observability", .requestPath, ["CEpoll", "Config", "Gateway", "Proxy", "Runtime"]),
  module(
    "Monitoring/Logs", .requestPath,
    ["APIModel", "AWSWire", "Cache", "Config", "Gateway", "Observability", "Proxy", "Runtime", "Storage", "VTL"]),
  module(
    "Monitoring/Instrumentation", .requestPath,
    ["APIModel", "AWSWire", "Functions", "Gateway", "Logs", "Observability", "Proxy", "Runtime", "Telemetry", "WAF"]),
  module(
    "Monitoring/Metrics", .background,
    [
      "APIModel", "AWSWire", "CEpoll", "Cache", "ClusterServices", "Config", "Gateway", "Gossip", "Instrumentation", "Logs",
      "Observability", "Proxy", "Runtime", "Storage", "Telemetry",
    ]),

  module(
    "Management/ControlPlane", .command,
    ["Runtime", "Proxy", "APIModel", "OpenAPI", "AWSWire", "Auth", "Catalog", "CloudFormation", "Events", "Records", "WAF"]),
  module(
    "Management/Admin", .command,
    [
      "APIModel", "AWSWire", "Cache", "Catalog", "Config", "ControlPlane", "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy",
      "Events", "Runtime", "Telemetry", "CPrograms",
    ]),
  module(
    "Management/APIKeys", .background,
    [
      "APIModel", "Admin", "Catalog", "ClusterServices", "Config", "ControlPlane", "Gateway", "Gossip", "Observability", "Proxy",
      "RateLimits", "Runtime", "Storage",
    ]),
  module(
    "Management/Portal", .command,
    ["APIModel", "Admin", "Auth", "Catalog", "Config", "Gateway", "Proxy", "Runtime", "CMarkdown", "CPrograms"]),
  module("Management/LogsAPI", .command, ["APIModel", "ControlPlane", "Gateway", "Logs", "Proxy", "Runtime"]),

  module("Server/MasterProcess", .small, ["CEpoll", "CSignalStacks", "Runtime"]),
  module(
    "Server/Node", .background,
    [
      "ACME", "APIModel", "OpenAPI", "AWSWire", "Admin", "Auth", "Cache", "Catalog", "CloudFormation", "Config", "ControlPlane", "DNS",
      "Functions",
      "Events", "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy", "Records", "Runtime", "Storage", "Telemetry", "VTL",
      "Kubernetes", "WAF", "Yams", "APIKeys", "Certificates", "ClusterDNS", "ClusterServices", "Instrumentation", "Logs", "LogsAPI",
      "Metrics", "RateLimits", "MCP", "Portal",
    ]),

  module(
    "CLI/Commands", .command,
    [
      "ACME", "APIModel", "AWSWire", "Admin", "CZip", "Cache", "Config", "Functions", "Gateway", "MasterProcess", "Node", "Proxy",
      "Runtime", "CPrograms",
      "Storage",
    ]),
  module(
    "CLI/Builds", .background,
    [
      "APIModel", "AWSWire", "Admin", "CEpoll", "CloudFormation", "Commands", "Config", "Functions", "Gateway", "MasterProcess", "Node",
      "Proxy", "Runtime", "CPrograms", "CTOML", "ACME",
    ]),
  module("CLI/OriginService", .small, ["Builds", "CEpoll", "MasterProcess", "Proxy", "Runtime"]),
  module(
    "CLI/DevTools", .background,
    [
      "ControlPlane", "APIModel", "OpenAPI", "AWSWire", "Admin", "Auth", "Builds", "CEpoll", "Catalog", "CloudFormation", "Commands",
      "Config", "Functions",
      "Gateway", "Events", "Kubernetes", "Logs", "MasterProcess", "Node", "Proxy", "Runtime", "VTL",
    ]),
  module(
    "CLI/Migration", .command,
    [
      "APIModel", "AWSWire", "Admin", "CloudFormation", "Commands", "Config", "ControlPlane", "DevTools", "Gateway", "Node", "OpenAPI",
      "Proxy", "Runtime",
    ]),
  .executableTarget(
    name: "tidegate",
    dependencies: ["DevTools", "Migration", "Builds", "OriginService", "Commands", "Node", "CBuildInfo", "CProgramFiles", argumentParser],
    path: "Sources/CLI/tidegate",
    swiftSettings: settings(.command)),
]

let tests: [Target] = [
  unitTests("RuntimeTests", ["Runtime"]),
  unitTests("ProxyTests", ["Proxy"]),
  unitTests("CacheTests", ["Cache", "disk-writer"]),
  unitTests("FunctionsTests", ["Functions"]),
  unitTests("GatewayTests", ["Gateway", "OpenAPI", "Cache"]),
  unitTests("GossipTests", ["Gossip", "SimulationKit"]),
  unitTests("RecordsTests", ["Records", "RecordSimulation", "Runtime"]),
  unitTests("VTLTests", ["VTL", "Runtime"]),
  unitTests("CloudFormationTests", ["CloudFormation", "OpenAPI", "APIModel", "Runtime"]),
  unitTests("AWSWireTests", ["AWSWire", "Runtime"]),
  unitTests("CatalogTests", ["Catalog", "APIModel", "Runtime"]),
  unitTests("EventsTests", ["Events", "RecordSimulation"]),
  unitTests("AuthTests", ["Auth", "Runtime"]),
  unitTests("WAFTests", ["WAF"]),
  unitTests("KubernetesTests", ["Kubernetes"]),
  unitTests("ACMETests", ["ACME", "Runtime"]),
  unitTests("DNSTests", ["DNS", "Runtime"]),
  unitTests("ControlPlaneTests", ["ControlPlane", "RecordSimulation", "Runtime"]),
  unitTests("MasterProcessTests", ["MasterProcess"]),
  unitTests("DevToolsTests", ["DevTools"]),
  unitTests("OriginServiceTests", ["OriginService"]),
  unitTests("NodeTests", ["Node"]),
  unitTests("TidyTests", [], .small),

  testLibrary("Simulation/SimulationKit", .requestPath, ["Runtime", "Gossip"]),
  testLibrary("Simulation/RecordSimulation", .background, ["Runtime", "Records"]),
  testProgram(
    "simulate", "Simulation/Simulate", .background, ["Runtime", "Gossip", "Cache", "Gateway", "SimulationKit", "CEpoll", argumentParser]),
  testProgram("simulate-records", "Simulation/SimulateRecords", .command, ["RecordSimulation", "Records"]),

  .target(name: "AllocationCount", path: "Tests/Tools/AllocationCount"),
  testProgram("measure", "Tools/Measure", .requestPath, ["Runtime", "VTL", "Proxy", "Gateway", "OpenAPI", "AllocationCount"]),
  testProgram("disk-writer", "Tools/DiskWriter", .command, ["Cache", "Runtime"]),
  testProgram("sign-request", "Tools/SignRequest", .command, ["AWSWire", "Runtime"]),
]

let fuzzers: [Target] = [
  .target(name: "FuzzReplay", path: "Tests/Fuzz/Replay", swiftSettings: settings(.command)),
  // All unit tests are linked into one executable, which gets the programs through this target.
  .testTarget(name: "FuzzCorpusTests", dependencies: ["CProgramFiles"], path: "Tests/Fuzz/CorpusTests", swiftSettings: settings(.command)),
  fuzzer("http1", "HTTP1", ["Proxy"]),
  fuzzer("configuration", "Configuration", ["Node"]),
  fuzzer("packets", "Packets", ["Gossip"]),
  fuzzer("dns", "DNS", ["DNS", "Runtime"]),
  fuzzer("streams", "Streams", ["Gossip"]),
  fuzzer("templates", "Templates", ["VTL"]),
  fuzzer("paths", "Paths", ["VTL"]),
  fuzzer("schemas", "Schemas", ["Gateway"]),
  fuzzer("definitions", "Definitions", ["Gateway", "OpenAPI", "Runtime"]),
  fuzzer("stacks", "Stacks", ["CloudFormation", "APIModel", "Builds", "Migration", "Runtime"]),
  fuzzer("frames", "Frames", ["Gateway", "Proxy"]),
  fuzzer("tokens", "Tokens", ["Auth", "Runtime"]),
  fuzzer("firewall", "Firewall", ["WAF", "APIModel", "Proxy", "Runtime"]),
  fuzzer("policies", "Policies", ["Auth", "Runtime"]),
  fuzzer("services", "Services", ["Gateway", "MCP", "APIModel", "OpenAPI", "Proxy", "AWSWire", "VTL", "Runtime"]),
  fuzzer("signatures", "Signatures", ["Auth", "AWSWire", "Runtime"]),
  fuzzer("management", "Management", ["ControlPlane", "APIModel", "AWSWire", "Catalog", "Proxy", "RecordSimulation", "Runtime"]),
]

let package = Package(
  name: "tidegate",
  products: [.executable(name: "tidegate", targets: ["tidegate"])],
  dependencies: [
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
  ],
  targets: system + product + tests + fuzzers,
  swiftLanguageModes: [.v6],
  cxxLanguageStandard: .cxx17
)
