// An edit to one of API Gateway's records leaves all other members as they are stored, known or not.
import Runtime
import Testing

@testable import ControlPlane

@Suite struct GatewayRecordTests {
  @Test func aStageKeepsUnknownMembersAndTheTextOfNumbers() throws {
    let stored: String =
      #"{"new":1,"stageName":"a","canarySettings":{"percentTraffic":10,"new":2,"deploymentId":"old"},"variables":{},"#
      + #""methodSettings":{"*/*":{"throttlingRateLimit":5,"loggingLevel":"old","new":3}},"_protocol":"new"}"#
    var stage = StageRecord(json: try JSONValue.parse(stored))
    stage.canary?.deploymentID = "edited"
    stage.methodSettings["*/*"]?.logLevel = "edited"
    #expect(stage.json.text() == stored.replacing("old", with: "edited"))
  }

  @Test func anAPIKeepsUnknownMembersAtEveryLevel() throws {
    let stored: String =
      #"{"new":1,"_resources":{"r":{"new":2,"resourceMethods":{"GET":{"new":3,"requestParameters":{},"#
      + #""methodIntegration":{"uri":"old","new":4,"requestTemplates":{"text/plain":null}}}}}},"_new":{}}"#
    var api = RestAPIRecord(json: try JSONValue.parse(stored))
    api.resources["r"]?.methods["GET"]?.integration?.uri = "edited"
    #expect(api.json.text() == stored.replacing("old", with: "edited"))
    #expect(api.methods.first?.method.integration?.templates["text/plain"] == "")
  }
}
