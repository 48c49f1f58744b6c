// The endpoints of the exports to CloudWatch. Nothing is contacted.
import AWSWire
import Foundation
import Testing

struct AWSEnvironmentTests {
  @Test(arguments: [
    ("use_fips_endpoint = true", "https://logs-fips.us-east-2.amazonaws.com"),
    ("use_dualstack_endpoint = true", "https://logs.us-east-2.api.aws"),
    ("endpoint_url = http://own", "https://logs.us-east-2.amazonaws.com"),
  ])
  func theProfileSelectsOnlyTheVariant(_ line: String, _ expected: String) throws {
    let file: URL = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
    try Data("[default]\n\(line)\n".utf8).write(to: file)
    defer { try? FileManager.default.removeItem(at: file) }
    let settings = AWSEnvironment(["AWS_CONFIG_FILE": file.path])
    #expect(try settings.origin(of: "cloudwatch_logs", hostPrefix: "logs", region: "us-east-2") == expected)
  }
}
