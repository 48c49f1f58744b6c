// swift-tools-version:6.2
// The targets of Tidegate. docs/internals/architecture.md describes the modules, and Tests/TidyTests checks their imports.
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
    .systemLibrary(name: "CEpoll"),
    .systemLibrary(name: "CVector"),
    .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(name: "CNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
    .systemLibrary(name: "CDatagram"),
    .systemLibrary(name: "CRocksDB", providers: [.apt(["librocksdb-dev"])]),
    .target(name: "CDiskHooks", linkerSettings: [.linkedLibrary("rocksdb")]),
    .target(name: "CProcess"),
    .target(name: "CBuildInfo", cSettings: [.define("TIDEGATE_COMMIT", to: "\"\(commit)\"")]),
    .systemLibrary(name: "CLZ4", providers: [.apt(["liblz4-dev"])]),
    .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(name: "CBrotli", pkgConfig: "libbrotlienc", providers: [.apt(["libbrotli-dev"])]),
    .systemLibrary(name: "CPCRE2", pkgConfig: "libpcre2-8", providers: [.apt(["libpcre2-dev"])]),
    .systemLibrary(name: "CIDN2", providers: [.apt(["libidn2-dev"])]),
    .systemLibrary(name: "CZip", providers: [.apt(["libzip-dev"])]),
    .systemLibrary(name: "CLDNS", pkgConfig: "ldns", providers: [.apt(["libldns-dev"])]),
    .systemLibrary(name: "CRaft", providers: [.apt(["libraft-dev"])]),
    .systemLibrary(name: "CInjection", providers: [.apt(["libmodsecurity-dev"])]),
    .systemLibrary(name: "CMaxMind", providers: [.apt(["libmaxminddb-dev"])]),
    .systemLibrary(name: "CCares", pkgConfig: "libcares", providers: [.apt(["libc-ares-dev"])]),

    .target(name: "Runtime", dependencies: ["CEpoll"], swiftSettings: forSpeed),
    .target(name: "Proxy", dependencies: ["Runtime", "CVector", "COpenSSL", "CNghttp2", "CCares"], swiftSettings: forSpeed),
    .target(
      name: "Cache", dependencies: ["Runtime", "CEpoll", "CVector", "COpenSSL", "CRocksDB", "CDiskHooks", "CLZ4"],
      swiftSettings: forSpeed),
    .target(name: "VTL", dependencies: ["Runtime", "CPCRE2", "CVector"], swiftSettings: forSpeed),
    .target(name: "JSONSchema", dependencies: ["Runtime", "VTL", "CPCRE2", "CIDN2"], swiftSettings: forSpeed),
    .target(name: "APIModel", dependencies: ["Runtime", "VTL", "JSONSchema"], swiftSettings: forSpeed),
    .target(name: "AWSWire", dependencies: ["Runtime", "Proxy", "COpenSSL", "CZlib"], swiftSettings: forSpeed),
    .target(name: "Auth", dependencies: ["Runtime", "Proxy", "AWSWire", "APIModel", "COpenSSL"], swiftSettings: forSpeed),
    .target(
      name: "WAF", dependencies: ["Runtime", "Proxy", "VTL", "APIModel", "CPCRE2", "CVector", "COpenSSL", "CInjection", "CMaxMind"],
      swiftSettings: forSpeed),
    .target(name: "CloudFormation", dependencies: ["Runtime", "APIModel"], swiftSettings: forSize),
    .target(name: "Catalog", dependencies: ["Runtime", "APIModel"], swiftSettings: forSize),
    .target(
      name: "Functions", dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "CEpoll", "COpenSSL", "CZip", "CProcess"],
      swiftSettings: forSpeed
    ),
    .target(
      name: "Gateway",
      dependencies: ["Runtime", "Proxy", "Cache", "VTL", "JSONSchema", "APIModel", "AWSWire", "Auth", "WAF", "CPCRE2", "CZlib", "CBrotli"],
      swiftSettings: forSpeed),
    .target(name: "Events", dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "Records"], swiftSettings: forSize),
    .target(name: "Telemetry", dependencies: ["Runtime", "Proxy", "APIModel"], swiftSettings: forSize),
    .target(
      name: "ControlPlane",
      dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Auth", "Catalog", "CloudFormation", "Events", "Records", "WAF"],
      swiftSettings: unoptimized),
    .target(name: "ACME", dependencies: ["Runtime", "Proxy", "AWSWire", "COpenSSL"], swiftSettings: unoptimized),
    .target(name: "DNS", dependencies: ["Runtime", "CEpoll", "CLDNS"], swiftSettings: forSize),
    .target(name: "Records", dependencies: ["Runtime", "CRaft"], swiftSettings: forSize),
    .target(name: "Gossip", dependencies: ["Runtime", "CEpoll", "CDatagram", "COpenSSL", "CLZ4"], swiftSettings: forSpeed),
    .target(name: "MasterProcess", dependencies: ["CEpoll", "Runtime"], swiftSettings: forSize),
    .target(
      name: "Config",
      dependencies: [
        "Runtime", "Proxy", "VTL", "APIModel", "AWSWire", "Auth", "ACME", "DNS", "Gossip", "WAF", "Yams", "CIDN2",
      ],
      swiftSettings: forSize),
    .target(
      name: "Kubernetes", dependencies: ["Runtime", "Proxy", "VTL", "APIModel", "AWSWire", "Auth", "Catalog", "Config", "CPCRE2"],
      swiftSettings: forSize),
    .target(
      name: "Observability", dependencies: ["CEpoll", "Config", "Gateway", "Proxy", "Runtime", "Telemetry"], swiftSettings: forSpeed),
    .target(
      name: "Storage",
      dependencies: ["CDiskHooks", "CRocksDB", "Cache", "Config", "Gossip", "Observability", "Proxy", "Records", "Runtime"],
      swiftSettings: forSize),
    .target(
      name: "Admin",
      dependencies: [
        "APIModel", "AWSWire", "Cache", "Catalog", "Config", "ControlPlane", "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy",
        "Events", "Runtime", "Telemetry",
      ], swiftSettings: unoptimized),
    .target(
      name: "Node",
      dependencies: [
        "ACME", "APIModel", "AWSWire", "Admin", "Auth", "Cache", "Catalog", "CloudFormation", "Config", "ControlPlane", "DNS", "Functions",
        "Events", "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy", "Records", "Runtime", "Storage", "Telemetry", "VTL",
        "Kubernetes", "WAF", "Yams",
      ],
      swiftSettings: forSize),
    .target(
      name: "Commands",
      dependencies: [
        "APIModel", "AWSWire", "Admin", "CZip", "Cache", "Config", "Functions", "Gateway", "MasterProcess", "Node", "Proxy", "Runtime",
        "Storage",
      ], swiftSettings: unoptimized),
    .target(
      name: "DevTools",
      dependencies: [
        "APIModel", "AWSWire", "Admin", "Auth", "CEpoll", "Catalog", "CloudFormation", "Commands", "Config", "Functions", "Gateway",
        "Events", "Kubernetes", "MasterProcess", "Node", "Proxy", "Runtime", "VTL",
      ], swiftSettings: forSize),
    .executableTarget(
      name: "tidegate",
      dependencies: ["DevTools", "Commands", "Node", "CBuildInfo", .product(name: "ArgumentParser", package: "swift-argument-parser")],
      swiftSettings: unoptimized),

    .testTarget(name: "RuntimeTests", dependencies: ["Runtime"]),
    .testTarget(name: "ProxyTests", dependencies: ["Proxy"]),
    .executableTarget(name: "disk-writer", dependencies: ["Cache", "Runtime"], path: "Tests/DiskWriter", swiftSettings: unoptimized),
    .testTarget(name: "CacheTests", dependencies: ["Cache", "disk-writer"]),
    .testTarget(name: "FunctionsTests", dependencies: ["Functions"]),
    .testTarget(name: "GatewayTests", dependencies: ["Gateway", "Cache"]),
    .target(name: "SimulationKit", dependencies: ["Runtime", "Gossip"], path: "Tests/SimulationKit", swiftSettings: forSpeed),
    .executableTarget(
      name: "simulate",
      dependencies: [
        "Runtime", "Gossip", "Cache", "Gateway", "SimulationKit", "CEpoll",
        .product(name: "ArgumentParser", package: "swift-argument-parser"),
      ],
      path: "Tests/Simulate", swiftSettings: forSpeed),
    .target(name: "AllocationCount", path: "Tests/AllocationCount"),
    .executableTarget(
      name: "measure", dependencies: ["Runtime", "VTL", "Proxy", "Gateway", "AllocationCount"], path: "Tests/Measure",
      swiftSettings: forSpeed),
    .executableTarget(name: "sign-request", dependencies: ["AWSWire", "Runtime"], path: "Tests/SignRequest", swiftSettings: unoptimized),
    .testTarget(name: "GossipTests", dependencies: ["Gossip", "SimulationKit"]),
    .target(name: "RecordSimulation", dependencies: ["Runtime", "Records"], path: "Tests/RecordSimulation", swiftSettings: forSize),
    .executableTarget(name: "simulate-records", dependencies: ["RecordSimulation", "Records"], path: "Tests/SimulateRecords"),
    .testTarget(name: "RecordsTests", dependencies: ["Records", "RecordSimulation", "Runtime"]),
    .testTarget(name: "VTLTests", dependencies: ["VTL", "Runtime"]),
    .testTarget(name: "CloudFormationTests", dependencies: ["CloudFormation", "APIModel", "Runtime"]),
    .testTarget(name: "AWSWireTests", dependencies: ["AWSWire", "Runtime"]),
    .testTarget(name: "CatalogTests", dependencies: ["Catalog", "APIModel", "Runtime"]),
    .testTarget(name: "EventsTests", dependencies: ["Events", "RecordSimulation"]),
    .testTarget(name: "AuthTests", dependencies: ["Auth", "Runtime"]),
    .testTarget(name: "WAFTests", dependencies: ["WAF"]),
    .testTarget(name: "KubernetesTests", dependencies: ["Kubernetes"]),
    .testTarget(name: "ACMETests", dependencies: ["ACME", "Runtime"]),
    .testTarget(name: "DNSTests", dependencies: ["DNS", "Runtime"]),
    .testTarget(name: "ControlPlaneTests", dependencies: ["ControlPlane", "RecordSimulation", "Runtime"]),
    .testTarget(name: "MasterProcessTests", dependencies: ["MasterProcess"]),
    .testTarget(name: "DevToolsTests", dependencies: ["DevTools"]),
    .testTarget(name: "NodeTests", dependencies: ["Node"]),
    .testTarget(name: "TidyTests"),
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
