import Testing

@testable import Config
@testable import Node

/// These tests only load configurations. Nothing here can open a connection.
@Suite("defaults of metrics.cloudwatch")
struct CloudWatchSettingsTests {
  private func load(_ section: String, _ environment: [String: String]) -> ConfigurationResult {
    let text = "listeners: [{address: '127.0.0.1:8080'}]\nmetrics: {cloudwatch: \(section)}\n"
    return Configuration.load(text: text, file: "tidegate.yaml", environment: environment, checks: .gateway)
  }

  private func endpoint(_ section: String, _ environment: [String: String]) -> String? {
    load(section, environment).configuration?.metrics.cloudWatch?.endpoint.authority
  }

  @Test func theSectionWinsOverTheEnvironmentAndThatOverTheRegion() {
    var environment = ["AWS_DEFAULT_REGION": "eu-west-1"]
    #expect(endpoint("{}", environment) == "monitoring.eu-west-1.amazonaws.com")
    #expect(endpoint("{region: cn-north-1}", environment) == "monitoring.cn-north-1.amazonaws.com.cn")
    environment["AWS_ENDPOINT_URL"] = "http://127.0.0.1:1"
    #expect(endpoint("{}", environment) == "127.0.0.1:1")
    environment["AWS_ENDPOINT_URL_CLOUDWATCH"] = "http://127.0.0.1:2/"
    #expect(endpoint("{}", environment) == "127.0.0.1:2")
    #expect(endpoint("{endpoint: 'http://127.0.0.1:3'}", environment) == "127.0.0.1:3")
  }

  @Test func anInvalidVariableIsNamed() {
    #expect(load("{region: r}", ["AWS_ENDPOINT_URL": "nowhere"]).faults.map { $0.reason.contains("AWS_ENDPOINT_URL is not") } == [true])
  }
}
