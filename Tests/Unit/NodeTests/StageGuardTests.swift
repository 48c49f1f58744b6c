import APIModel
import Config
import Gateway
import Runtime
import Testing

@testable import Node

@Suite struct StageGuardTests {
  @Test func aResolvedAddressNeedsTheGrantOfItsLiteral() throws {
    let configuration = try #require(ConfigurationVectors.load(ConfigurationVectors.good("minimal")).configuration)
    let rules = StageGuard(configuration, apis: [DeployedAPI]())
    let cases: [(host: String, port: UInt16, grant: Grant?)] = [
      ("169.254.169.254", 80, .awsCredentials), ("::ffff:169.254.170.2", 443, .awsCredentials), ("fd00:ec2::254", 80, .awsCredentials),
      ("127.9.9.9", 9901, .adminAPI), ("::ffff:127.0.0.1", 9901, .adminAPI), ("::1", 9901, .adminAPI), ("0.0.0.0", 9901, .adminAPI),
      ("127.0.0.1", 8080, nil), ("192.0.2.1", 9901, nil), ("169.255.0.1", 80, nil),
    ]
    for (host, port, grant) in cases {
      let address = try #require(SocketAddress(host: host, port: port))
      #expect(rules.use(of: HostPort(host: host, port: port)) == grant.map { GrantUse($0) }, "\(host)")
      for given in [Grant.awsCredentials, .adminAPI] {
        var deployer = Deployer(keyID: "ci")
        deployer.grants[given] = ["*"]
        let isDenied = rules.acting(as: deployer).deniedAddresses(port: port).contains { $0.contains(address) }
        let lacksGrant = grant != nil && grant != given
        #expect(isDenied == lacksGrant, "\(host) with \(given)")
      }
    }
  }
}
