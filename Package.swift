// swift-tools-version:6.2
// The targets of Tidegate. docs/internals/architecture.md describes the modules, and Tests/Unit/TidyTests checks their imports.
import PackageDescription

/// Flags for release builds. Debug builds, in which the unit tests run, still check exclusive access to memory at run time.
func release(_ flags: String...) -> [SwiftSetting] {
  [.unsafeFlags(flags + ["-enforce-exclusivity=unchecked", "-Xfrontend", "-disable-llvm-verify"], .when(configuration: .release))]
}

// Optimization takes four fifths of a module's build time. docs/internals/building.md has the measurements.
/// For modules that run for each request. Calls between them are inlined and specialized.
let forSpeed: [SwiftSetting] = release("-cross-module-optimization")
/// For modules off the request path whose work grows with the number of APIs or with the stored data.
let forSize: [SwiftSetting] = release("-Osize", "-disable-cmo")
/// For commands and management calls, which leave their heavy work to the optimized modules.
let unoptimized: [SwiftSetting] = release("-Onone", "-assert-config", "Release", "-disable-cmo")

/// Built only if TIDEGATE_FUZZ is set: `make fuzz` links them with libFuzzer, and `make test` with the replay driver at the end of
/// this file.
let fuzzers: [Target] =
  Context.environment["TIDEGATE_FUZZ"] == nil
  ? []
  : [
    .executableTarget(name: "fuzz-http1", dependencies: ["Proxy"], path: "Tests/Fuzz/HTTP1"),
    .executableTarget(name: "fuzz-configuration", dependencies: ["Node"], path: "Tests/Fuzz/Configuration"),
    .executableTarget(name: "fuzz-packets", dependencies: ["Gossip"], path: "Tests/Fuzz/Packets"),
    .executableTarget(name: "fuzz-dns", dependencies: ["DNS", "Runtime"], path: "Tests/Fuzz/DNS"),
    .executableTarget(name: "fuzz-streams", dependencies: ["Gossip"], path: "Tests/Fuzz/Streams"),
    .executableTarget(name: "fuzz-templates", dependencies: ["VTL"], path: "Tests/Fuzz/Templates"),
    .executableTarget(name: "fuzz-paths", dependencies: ["VTL"], path: "Tests/Fuzz/Paths"),
    .executableTarget(name: "fuzz-schemas", dependencies: ["Gateway"], path: "Tests/Fuzz/Schemas"),
    .executableTarget(name: "fuzz-definitions", dependencies: ["Gateway", "Runtime"], path: "Tests/Fuzz/Definitions"),
    .executableTarget(name: "fuzz-stacks", dependencies: ["CloudFormation", "APIModel", "Runtime"], path: "Tests/Fuzz/Stacks"),
    .executableTarget(name: "fuzz-frames", dependencies: ["Gateway", "Proxy"], path: "Tests/Fuzz/Frames"),
    .executableTarget(name: "fuzz-tokens", dependencies: ["Auth", "Runtime"], path: "Tests/Fuzz/Tokens"),
    .executableTarget(name: "fuzz-firewall", dependencies: ["WAF", "APIModel", "Proxy", "Runtime"], path: "Tests/Fuzz/Firewall"),
    .executableTarget(name: "fuzz-policies", dependencies: ["Auth", "Runtime"], path: "Tests/Fuzz/Policies"),
    .executableTarget(name: "fuzz-services", dependencies: ["Gateway", "AWSWire", "VTL", "Runtime"], path: "Tests/Fuzz/Services"),
    .executableTarget(name: "fuzz-signatures", dependencies: ["Auth", "AWSWire", "Runtime"], path: "Tests/Fuzz/Signatures"),
    .executableTarget(
      name: "fuzz-management", dependencies: ["ControlPlane", "APIModel", "AWSWire", "Catalog", "Proxy", "RecordSimulation", "Runtime"],
      path: "Tests/Fuzz/Management"),
  ]

/// For `tidegate version`. The Makefile passes it, because SwiftPM caches the manifest across commits unless the environment changes.
let commit: String =
  Context.environment["TIDEGATE_COMMIT"] ?? Context.gitInformation.map { String($0.currentCommit.prefix(7)) } ?? "unknown"

let package = Package(
  name: "tidegate",
  products: [.executable(name: "tidegate", targets: ["tidegate"])],
  dependencies: [
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
  ],
  targets: [
    .systemLibrary(name: "CEpoll", path: "Sources/System/CEpoll"),
    .systemLibrary(name: "CVector", path: "Sources/System/CVector"),
    .systemLibrary(name: "COpenSSL", path: "Sources/System/COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(name: "CNghttp2", path: "Sources/System/CNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
    .systemLibrary(name: "CDatagram", path: "Sources/System/CDatagram"),
    .systemLibrary(name: "CRocksDB", path: "Sources/System/CRocksDB", providers: [.apt(["librocksdb-dev"])]),
    .target(name: "CDiskHooks", path: "Sources/System/CDiskHooks", linkerSettings: [.linkedLibrary("rocksdb")]),
    .target(name: "CSignalStacks", path: "Sources/System/CSignalStacks"),
    .target(name: "CProcess", path: "Sources/System/CProcess"),
    .target(name: "CBuildInfo", path: "Sources/System/CBuildInfo", cSettings: [.define("TIDEGATE_COMMIT", to: "\"\(commit)\"")]),
    .systemLibrary(name: "CLZ4", path: "Sources/System/CLZ4", providers: [.apt(["liblz4-dev"])]),
    .systemLibrary(name: "CZlib", path: "Sources/System/CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(name: "CBrotli", path: "Sources/System/CBrotli", pkgConfig: "libbrotlienc", providers: [.apt(["libbrotli-dev"])]),
    .systemLibrary(name: "CPCRE2", path: "Sources/System/CPCRE2", pkgConfig: "libpcre2-8", providers: [.apt(["libpcre2-dev"])]),
    .systemLibrary(name: "CIDN2", path: "Sources/System/CIDN2", providers: [.apt(["libidn2-dev"])]),
    .systemLibrary(name: "CZip", path: "Sources/System/CZip", providers: [.apt(["libzip-dev"])]),
    .systemLibrary(name: "CLDNS", path: "Sources/System/CLDNS", pkgConfig: "ldns", providers: [.apt(["libldns-dev"])]),
    .systemLibrary(name: "CRaft", path: "Sources/System/CRaft", providers: [.apt(["libraft-dev"])]),
    .systemLibrary(name: "CInjection", path: "Sources/System/CInjection", providers: [.apt(["libmodsecurity-dev"])]),
    .systemLibrary(name: "CMaxMind", path: "Sources/System/CMaxMind", providers: [.apt(["libmaxminddb-dev"])]),
    .systemLibrary(name: "CCares", path: "Sources/System/CCares", pkgConfig: "libcares", providers: [.apt(["libc-ares-dev"])]),

    .target(name: "Runtime", dependencies: ["CEpoll"], path: "Sources/Base/Runtime", swiftSettings: forSpeed),
    .target(
      name: "Proxy", dependencies: ["Runtime", "CVector", "COpenSSL", "CNghttp2", "CCares"], path: "Sources/DataPlane/Proxy",
      swiftSettings: forSpeed),
    .target(
      name: "Cache", dependencies: ["Runtime", "CEpoll", "CVector", "COpenSSL", "CRocksDB", "CDiskHooks", "CLZ4"],
      path: "Sources/DataPlane/Cache",
      swiftSettings: forSpeed),
    .target(name: "VTL", dependencies: ["Runtime", "CPCRE2", "CVector"], path: "Sources/Base/VTL", swiftSettings: forSpeed),
    .target(
      name: "JSONSchema", dependencies: ["Runtime", "VTL", "CPCRE2", "CIDN2"], path: "Sources/Base/JSONSchema", swiftSettings: forSpeed),
    .target(name: "APIModel", dependencies: ["Runtime", "VTL", "JSONSchema"], path: "Sources/Model/APIModel", swiftSettings: forSpeed),
    .target(
      name: "AWSWire", dependencies: ["Runtime", "Proxy", "COpenSSL", "CZlib"], path: "Sources/Base/AWSWire", swiftSettings: forSpeed),
    .target(
      name: "Auth", dependencies: ["Runtime", "Proxy", "AWSWire", "APIModel", "COpenSSL"], path: "Sources/DataPlane/Auth",
      swiftSettings: forSpeed),
    .target(
      name: "WAF", dependencies: ["Runtime", "Proxy", "VTL", "APIModel", "CPCRE2", "CVector", "COpenSSL", "CInjection", "CMaxMind"],
      path: "Sources/DataPlane/WAF",
      swiftSettings: forSpeed),
    .target(name: "CloudFormation", dependencies: ["Runtime", "APIModel"], path: "Sources/Inputs/CloudFormation", swiftSettings: forSize),
    .target(name: "Catalog", dependencies: ["Runtime", "APIModel"], path: "Sources/Model/Catalog", swiftSettings: forSize),
    .target(
      name: "Functions", dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "CEpoll", "COpenSSL", "CZip", "CProcess"],
      path: "Sources/Compute/Functions",
      swiftSettings: forSpeed
    ),
    .target(
      name: "Gateway",
      dependencies: ["Runtime", "Proxy", "Cache", "VTL", "JSONSchema", "APIModel", "AWSWire", "Auth", "WAF", "CPCRE2", "CZlib", "CBrotli"],
      path: "Sources/DataPlane/Gateway",
      swiftSettings: forSpeed),
    .target(
      name: "Events", dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "Records"], path: "Sources/Compute/Events",
      swiftSettings: forSize),
    .target(
      name: "Telemetry", dependencies: ["Runtime", "Proxy", "APIModel"], path: "Sources/Monitoring/Telemetry", swiftSettings: forSize),
    .target(
      name: "ControlPlane",
      dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Auth", "Catalog", "CloudFormation", "Events", "Records", "WAF"],
      path: "Sources/Management/ControlPlane",
      swiftSettings: unoptimized),
    .target(
      name: "ACME", dependencies: ["Runtime", "Proxy", "AWSWire", "COpenSSL"], path: "Sources/Edge/ACME", swiftSettings: unoptimized),
    .target(name: "DNS", dependencies: ["Runtime", "CEpoll", "CLDNS"], path: "Sources/Edge/DNS", swiftSettings: forSize),
    .target(name: "Records", dependencies: ["Runtime", "CRaft"], path: "Sources/Cluster/Records", swiftSettings: forSize),
    .target(
      name: "Gossip", dependencies: ["Runtime", "CEpoll", "CDatagram", "COpenSSL", "CLZ4"], path: "Sources/Cluster/Gossip",
      swiftSettings: forSpeed),
    .target(
      name: "MasterProcess", dependencies: ["CEpoll", "CSignalStacks", "Runtime"], path: "Sources/Server/MasterProcess",
      swiftSettings: forSize),
    .target(
      name: "Config",
      dependencies: [
        "Runtime", "Proxy", "VTL", "APIModel", "AWSWire", "Auth", "ACME", "DNS", "Gossip", "WAF", "Yams", "CIDN2",
      ], path: "Sources/Inputs/Config",
      swiftSettings: forSize),
    .target(
      name: "Kubernetes", dependencies: ["Runtime", "Proxy", "VTL", "APIModel", "AWSWire", "Auth", "Catalog", "Config", "CPCRE2"],
      path: "Sources/Inputs/Kubernetes",
      swiftSettings: forSize),
    .target(
      name: "Observability", dependencies: ["CEpoll", "Config", "Gateway", "Proxy", "Runtime", "Telemetry"],
      path: "Sources/Monitoring/Observability", swiftSettings: forSpeed),
    .target(
      name: "Storage",
      dependencies: ["CDiskHooks", "CRocksDB", "Cache", "Config", "Gossip", "Observability", "Proxy", "Records", "Runtime"],
      path: "Sources/Cluster/Storage",
      swiftSettings: forSize),
    .target(
      name: "Admin",
      dependencies: [
        "APIModel", "AWSWire", "Cache", "Catalog", "Config", "ControlPlane", "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy",
        "Events", "Runtime", "Telemetry",
      ], path: "Sources/Management/Admin", swiftSettings: unoptimized),
    .target(
      name: "Node",
      dependencies: [
        "ACME", "APIModel", "AWSWire", "Admin", "Auth", "Cache", "Catalog", "CloudFormation", "Config", "ControlPlane", "DNS", "Functions",
        "Events", "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy", "Records", "Runtime", "Storage", "Telemetry", "VTL",
        "Kubernetes", "WAF", "Yams",
      ], path: "Sources/Server/Node",
      swiftSettings: forSize),
    .target(
      name: "Commands",
      dependencies: [
        "APIModel", "AWSWire", "Admin", "CZip", "Cache", "Config", "Functions", "Gateway", "MasterProcess", "Node", "Proxy", "Runtime",
        "Storage",
      ], path: "Sources/CLI/Commands", swiftSettings: unoptimized),
    .target(
      name: "DevTools",
      dependencies: [
        "APIModel", "AWSWire", "Admin", "Auth", "CEpoll", "Catalog", "CloudFormation", "Commands", "Config", "Functions", "Gateway",
        "Events", "Kubernetes", "MasterProcess", "Node", "Proxy", "Runtime", "VTL",
      ], path: "Sources/CLI/DevTools", swiftSettings: forSize),
    .executableTarget(
      name: "tidegate",
      dependencies: ["DevTools", "Commands", "Node", "CBuildInfo", .product(name: "ArgumentParser", package: "swift-argument-parser")],
      path: "Sources/CLI/tidegate",
      swiftSettings: unoptimized),

    .testTarget(name: "RuntimeTests", dependencies: ["Runtime"], path: "Tests/Unit/RuntimeTests"),
    .testTarget(name: "ProxyTests", dependencies: ["Proxy"], path: "Tests/Unit/ProxyTests"),
    .executableTarget(name: "disk-writer", dependencies: ["Cache", "Runtime"], path: "Tests/Tools/DiskWriter", swiftSettings: unoptimized),
    .testTarget(name: "CacheTests", dependencies: ["Cache", "disk-writer"], path: "Tests/Unit/CacheTests"),
    .testTarget(name: "FunctionsTests", dependencies: ["Functions"], path: "Tests/Unit/FunctionsTests"),
    .testTarget(name: "GatewayTests", dependencies: ["Gateway", "Cache"], path: "Tests/Unit/GatewayTests"),
    .target(name: "SimulationKit", dependencies: ["Runtime", "Gossip"], path: "Tests/Simulation/SimulationKit", swiftSettings: forSpeed),
    .executableTarget(
      name: "simulate",
      dependencies: [
        "Runtime", "Gossip", "Cache", "Gateway", "SimulationKit", "CEpoll",
        .product(name: "ArgumentParser", package: "swift-argument-parser"),
      ],
      path: "Tests/Simulation/Simulate", swiftSettings: forSpeed),
    .target(name: "AllocationCount", path: "Tests/Tools/AllocationCount"),
    .executableTarget(
      name: "measure", dependencies: ["Runtime", "VTL", "Proxy", "Gateway", "AllocationCount"], path: "Tests/Tools/Measure",
      swiftSettings: forSpeed),
    .executableTarget(
      name: "sign-request", dependencies: ["AWSWire", "Runtime"], path: "Tests/Tools/SignRequest", swiftSettings: unoptimized),
    .testTarget(name: "GossipTests", dependencies: ["Gossip", "SimulationKit"], path: "Tests/Unit/GossipTests"),
    .target(
      name: "RecordSimulation", dependencies: ["Runtime", "Records"], path: "Tests/Simulation/RecordSimulation", swiftSettings: forSize),
    .executableTarget(name: "simulate-records", dependencies: ["RecordSimulation", "Records"], path: "Tests/Simulation/SimulateRecords"),
    .testTarget(name: "RecordsTests", dependencies: ["Records", "RecordSimulation", "Runtime"], path: "Tests/Unit/RecordsTests"),
    .testTarget(name: "VTLTests", dependencies: ["VTL", "Runtime"], path: "Tests/Unit/VTLTests"),
    .testTarget(
      name: "CloudFormationTests", dependencies: ["CloudFormation", "APIModel", "Runtime"], path: "Tests/Unit/CloudFormationTests"),
    .testTarget(name: "AWSWireTests", dependencies: ["AWSWire", "Runtime"], path: "Tests/Unit/AWSWireTests"),
    .testTarget(name: "CatalogTests", dependencies: ["Catalog", "APIModel", "Runtime"], path: "Tests/Unit/CatalogTests"),
    .testTarget(name: "EventsTests", dependencies: ["Events", "RecordSimulation"], path: "Tests/Unit/EventsTests"),
    .testTarget(name: "AuthTests", dependencies: ["Auth", "Runtime"], path: "Tests/Unit/AuthTests"),
    .testTarget(name: "WAFTests", dependencies: ["WAF"], path: "Tests/Unit/WAFTests"),
    .testTarget(name: "KubernetesTests", dependencies: ["Kubernetes"], path: "Tests/Unit/KubernetesTests"),
    .testTarget(name: "ACMETests", dependencies: ["ACME", "Runtime"], path: "Tests/Unit/ACMETests"),
    .testTarget(name: "DNSTests", dependencies: ["DNS", "Runtime"], path: "Tests/Unit/DNSTests"),
    .testTarget(
      name: "ControlPlaneTests", dependencies: ["ControlPlane", "RecordSimulation", "Runtime"], path: "Tests/Unit/ControlPlaneTests"),
    .testTarget(name: "MasterProcessTests", dependencies: ["MasterProcess"], path: "Tests/Unit/MasterProcessTests"),
    .testTarget(name: "DevToolsTests", dependencies: ["DevTools"], path: "Tests/Unit/DevToolsTests"),
    .testTarget(name: "NodeTests", dependencies: ["Node"], path: "Tests/Unit/NodeTests"),
    .testTarget(name: "TidyTests", path: "Tests/Unit/TidyTests"),
  ] + fuzzers,
  swiftLanguageModes: [.v6],
  cxxLanguageStandard: .cxx17
)

// The debug build of `make test`. It replays the fuzzers' corpora, and omits the tools that the tests take from the release build.
if Context.environment["TIDEGATE_FUZZ"] == "replay" {
  package.targets.removeAll { ["measure", "AllocationCount", "sign-request"].contains($0.name) }
  for fuzzer in fuzzers { fuzzer.dependencies.append("FuzzReplay") }
  package.targets += [
    .target(name: "FuzzReplay", path: "Tests/Fuzz/Replay"), .testTarget(name: "FuzzCorpusTests", path: "Tests/Fuzz/CorpusTests"),
  ]
}
