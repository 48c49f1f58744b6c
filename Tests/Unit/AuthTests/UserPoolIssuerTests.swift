// The issuers of Cognito user pools in AWS's partitions.
import APIModel
import Testing

@testable import Auth

struct UserPoolIssuerTests {
  @Test(arguments: [("eu-west-1", "amazonaws.com"), ("cn-north-1", "amazonaws.com.cn"), ("eusc-de-east-1", "amazonaws.eu")])
  func theIssuerIsInTheDomainOfItsPartition(_ region: String, _ domain: String) {
    let url: String = TokenIssuer(userPool: "\(region)_a")?.url ?? ""
    #expect(url == "https://cognito-idp.\(region).\(domain)/\(region)_a")
    #expect(KeyLocation.isUserPool(url))
  }
}
