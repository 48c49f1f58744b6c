// Compares hosts and signing scopes with those of botocore's own clients. No request is sent.
import Foundation
import Testing

@testable import AWSWire

private let root: URL = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
  .deletingLastPathComponent()
private let python: URL = root.appendingPathComponent("var/test/venv/bin/python3")
private let isFullRun: Bool = ProcessInfo.processInfo.environment["TIDEGATE_FULL"] == "1"

@Suite(.enabled(if: FileManager.default.fileExists(atPath: python.path), "needs botocore; run ops/setup"))
struct EndpointTableTests {
  private func run(_ script: String, _ arguments: [String] = []) throws -> [String] {
    let (process, pipe) = (Process(), Pipe())
    process.executableURL = python
    process.arguments = ["-B", root.appendingPathComponent(script).path] + arguments
    process.environment = ["AWS_EC2_METADATA_DISABLED": "true", "HOME": "/nonexistent"]
    process.standardOutput = pipe
    try process.run()
    let output: Data = pipe.fileHandleForReading.readDataToEndOfFile()
    process.waitUntilExit()
    try #require(process.terminationStatus == 0)
    return String(decoding: output, as: UTF8.self).split(separator: "\n").map(String.init)
  }

  private func compare(_ clients: [String], atLeast count: Int) throws {
    let lines: [String] = try run("Tests/Integration/support/botocore_endpoints.py", clients)
    #expect(lines.count >= count)
    for line in lines {
      let fields: [String] = line.split(separator: " ").map(String.init)
      let uri: ServiceURI = try ServiceURI("arn:aws:apigateway:\(fields[1]):\(fields[0]):path/")
      let settings = AWSSettings(
        environment: ["AWS_USE_FIPS_ENDPOINT": "\(fields[2] == "1")", "AWS_USE_DUALSTACK_ENDPOINT": "\(fields[3] == "1")"],
        defaultRegion: "")
      let host: String? = try? settings.standardEndpoint(of: uri.service, region: uri.region).host
      let signingRegion: String = settings.signingRegion(of: uri.service, region: uri.region)
      let found: [String] = host.map { [$0, uri.service.signingName, signingRegion] } ?? ["none"]
      #expect(found == Array(fields[4...]), "\(line)")
    }
  }

  @Test func commonAndIrregularServicesInEveryPartitionAndVariant() throws {
    let clients: [String] = ["sts", "logs", "sqs", "s3", "iam", "route53", "ecr", "sagemaker-runtime", "lexv2-runtime", "appconfigdata"]
    try compare(clients, atLeast: 250)
  }

  @Test(.enabled(if: isFullRun, "runs with TIDEGATE_FULL=1")) func aSampleOfEveryService() throws { try compare([], atLeast: 900) }

  @Test(.enabled(if: isFullRun, "runs with TIDEGATE_FULL=1")) func theTableIsCurrent() throws {
    #expect(try run("tools/aws-endpoints", ["--check"]).isEmpty)
  }

  @Test func noServiceHasAHostOutsideAPublicDomain() {
    for (name, service) in EndpointTable.services {
      let host: String? = EndpointTable.resolve(service, region: "us-east-1", variant: EndpointTable.Variant())?.host
      #expect(host.map { EndpointTable.isAtAWS($0) || $0.hasSuffix(".aws.amazon.com") } == true, "\(name)")
    }
  }
}
