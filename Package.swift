// swift-tools-version:6.2
// The house: one target a room, arrows point down only (docs/internals/architecture.md; Tests/TidyTests holds them).
import PackageDescription

/// Release builds see across rooms, so that a step from one room to the next costs a call and not a witness. Exclusive access is checked at
/// run time in debug builds, where the tests run; a worker's state is confined to its thread, and the check costs on every access.
let acrossRooms: [SwiftSetting] = [
  .unsafeFlags(["-cross-module-optimization", "-enforce-exclusivity=unchecked"], .when(configuration: .release))
]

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
    .executableTarget(name: "fuzz-policies", dependencies: ["Auth", "Runtime"], path: "Tests/Fuzz/Policies"),
    .executableTarget(name: "fuzz-services", dependencies: ["Gateway", "AWSWire", "VTL", "Runtime"], path: "Tests/Fuzz/Services"),
    .executableTarget(name: "fuzz-signatures", dependencies: ["Auth", "AWSWire", "Runtime"], path: "Tests/Fuzz/Signatures"),
    .executableTarget(
      name: "fuzz-management", dependencies: ["ControlPlane", "APIModel", "AWSWire", "Catalog", "Proxy", "Runtime"],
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
    .systemLibrary(name: "CCares", pkgConfig: "libcares", providers: [.apt(["libc-ares-dev"])]),

    .target(name: "Runtime", dependencies: ["CEpoll"], swiftSettings: acrossRooms),
    .target(name: "Proxy", dependencies: ["Runtime", "CVector", "COpenSSL", "CNghttp2", "CCares"], swiftSettings: acrossRooms),
    .target(
      name: "Cache", dependencies: ["Runtime", "CEpoll", "CVector", "COpenSSL", "CRocksDB", "CDiskHooks", "CLZ4"],
      swiftSettings: acrossRooms),
    .target(name: "VTL", dependencies: ["Runtime", "CPCRE2", "CVector"], swiftSettings: acrossRooms),
    .target(name: "JSONSchema", dependencies: ["Runtime", "VTL", "CPCRE2", "CIDN2"], swiftSettings: acrossRooms),
    .target(name: "APIModel", dependencies: ["Runtime", "VTL", "JSONSchema"], swiftSettings: acrossRooms),
    .target(name: "AWSWire", dependencies: ["Runtime", "Proxy", "COpenSSL", "CZlib"], swiftSettings: acrossRooms),
    .target(name: "Auth", dependencies: ["Runtime", "Proxy", "AWSWire", "APIModel", "COpenSSL"], swiftSettings: acrossRooms),
    .target(name: "CloudFormation", dependencies: ["Runtime", "APIModel"], swiftSettings: acrossRooms),
    .target(name: "Catalog", dependencies: ["Runtime", "APIModel"], swiftSettings: acrossRooms),
    .target(
      name: "Functions", dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "CEpoll", "COpenSSL", "CZip", "CProcess"],
      swiftSettings: acrossRooms
    ),
    .target(
      name: "Gateway",
      dependencies: ["Runtime", "Proxy", "Cache", "VTL", "JSONSchema", "APIModel", "AWSWire", "Auth", "CPCRE2", "CZlib", "CBrotli"],
      swiftSettings: acrossRooms),
    .target(name: "Telemetry", dependencies: ["Runtime", "Proxy", "APIModel"], swiftSettings: acrossRooms),
    .target(
      name: "ControlPlane", dependencies: ["Runtime", "Proxy", "APIModel", "AWSWire", "Catalog", "CloudFormation"],
      swiftSettings: acrossRooms),
    .target(name: "ACME", dependencies: ["Runtime", "Proxy", "AWSWire", "COpenSSL"], swiftSettings: acrossRooms),
    .target(name: "DNS", dependencies: ["Runtime", "CEpoll", "CLDNS"], swiftSettings: acrossRooms),
    .target(name: "Gossip", dependencies: ["Runtime", "CEpoll", "CDatagram", "COpenSSL", "CLZ4"], swiftSettings: acrossRooms),
    .target(name: "MasterProcess", dependencies: ["CEpoll", "Runtime"], swiftSettings: acrossRooms),
    .target(
      name: "Config",
      dependencies: [
        "Runtime", "Proxy", "VTL", "APIModel", "AWSWire", "Auth", "ACME", "DNS", "Gossip", "Yams", "CIDN2",
      ],
      swiftSettings: acrossRooms),
    .target(
      name: "Observability", dependencies: ["CEpoll", "Config", "Gateway", "Proxy", "Runtime", "Telemetry"], swiftSettings: acrossRooms),
    .target(
      name: "Storage", dependencies: ["CDiskHooks", "CRocksDB", "Cache", "Config", "Gossip", "Observability", "Proxy", "Runtime"],
      swiftSettings: acrossRooms),
    .target(
      name: "Admin",
      dependencies: [
        "APIModel", "AWSWire", "Cache", "Catalog", "Config", "ControlPlane", "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy",
        "Runtime", "Telemetry",
      ], swiftSettings: acrossRooms),
    .target(
      name: "Node",
      dependencies: [
        "ACME", "APIModel", "AWSWire", "Admin", "Auth", "Cache", "Catalog", "CloudFormation", "Config", "ControlPlane", "DNS", "Functions",
        "Gateway", "Gossip", "MasterProcess", "Observability", "Proxy", "Runtime", "Storage", "Telemetry", "VTL", "Yams",
      ],
      swiftSettings: acrossRooms),
    .target(
      name: "Commands",
      dependencies: [
        "APIModel", "AWSWire", "Admin", "CZip", "Cache", "Config", "Functions", "Gateway", "MasterProcess", "Node", "Proxy", "Runtime",
        "Storage",
      ], swiftSettings: acrossRooms),
    .target(
      name: "DevTools",
      dependencies: [
        "APIModel", "AWSWire", "Admin", "Auth", "CEpoll", "Catalog", "CloudFormation", "Commands", "Config", "Functions", "Gateway",
        "MasterProcess", "Node", "Proxy", "Runtime", "VTL",
      ], swiftSettings: acrossRooms),
    .executableTarget(
      name: "tidegate",
      dependencies: ["DevTools", "Commands", "Node", "CBuildInfo", .product(name: "ArgumentParser", package: "swift-argument-parser")],
      swiftSettings: acrossRooms),

    .testTarget(name: "RuntimeTests", dependencies: ["Runtime"]),
    .testTarget(name: "ProxyTests", dependencies: ["Proxy"]),
    .executableTarget(name: "disk-writer", dependencies: ["Cache", "Runtime"], path: "Tests/DiskWriter", swiftSettings: acrossRooms),
    .testTarget(name: "CacheTests", dependencies: ["Cache", "disk-writer"]),
    .testTarget(name: "FunctionsTests", dependencies: ["Functions"]),
    .testTarget(name: "GatewayTests", dependencies: ["Gateway", "Cache"]),
    .target(name: "SimulationKit", dependencies: ["Runtime", "Gossip"], path: "Tests/SimulationKit", swiftSettings: acrossRooms),
    .executableTarget(
      name: "simulate",
      dependencies: [
        "Runtime", "Gossip", "Cache", "Gateway", "SimulationKit", "CEpoll",
        .product(name: "ArgumentParser", package: "swift-argument-parser"),
      ],
      path: "Tests/Simulate", swiftSettings: acrossRooms),
    .target(name: "AllocationCount", path: "Tests/AllocationCount"),
    .executableTarget(
      name: "measure", dependencies: ["Runtime", "VTL", "Proxy", "Gateway", "AllocationCount"], path: "Tests/Measure",
      swiftSettings: acrossRooms),
    .executableTarget(name: "sign-request", dependencies: ["AWSWire", "Runtime"], path: "Tests/SignRequest", swiftSettings: acrossRooms),
    .testTarget(name: "GossipTests", dependencies: ["Gossip", "SimulationKit"]),
    .testTarget(name: "VTLTests", dependencies: ["VTL", "Runtime"]),
    .testTarget(name: "CloudFormationTests", dependencies: ["CloudFormation", "APIModel", "Runtime"]),
    .testTarget(name: "AWSWireTests", dependencies: ["AWSWire", "Runtime"]),
    .testTarget(name: "CatalogTests", dependencies: ["Catalog", "APIModel", "Runtime"]),
    .testTarget(name: "AuthTests", dependencies: ["Auth", "Runtime"]),
    .testTarget(name: "ACMETests", dependencies: ["ACME", "Runtime"]),
    .testTarget(name: "DNSTests", dependencies: ["DNS", "Runtime"]),
    .testTarget(name: "ControlPlaneTests", dependencies: ["ControlPlane", "Runtime"]),
    .testTarget(name: "MasterProcessTests", dependencies: ["MasterProcess"]),
    .testTarget(name: "DevToolsTests", dependencies: ["DevTools"]),
    .testTarget(name: "NodeTests", dependencies: ["Node"]),
    .testTarget(name: "TidyTests"),
  ] + fuzzers,
  swiftLanguageModes: [.v6],
  cxxLanguageStandard: .cxx17
)

if Context.environment["TIDEGATE_FUZZ"] == "replay" {
  for fuzzer in fuzzers { fuzzer.dependencies.append("FuzzReplay") }
  package.targets += [
    .target(name: "FuzzReplay", path: "Tests/Fuzz/Replay"), .testTarget(name: "FuzzCorpusTests", path: "Tests/Fuzz/CorpusTests"),
  ]
}
