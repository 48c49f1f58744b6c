"""TestInvokeMethod with an AWS service integration, and TestInvokeAuthorizer, through boto3."""
import json
import unittest

from support import deployers
from support.aws_mock import Service, signed_by
from support.harness import Gateway
from support.moto_server import KEYS

AUTHORIZER = """exports.handler = async (event) => {
  const token = event.authorizationToken || event.queryStringParameters.token;
  if (token == 'ok-stranger') throw new Error('Unauthorized');
  if (token == 'ok-broken') return {};
  const Statement = [{Action: 'execute-api:Invoke', Effect: 'Allow', Resource: event.methodArn}];
  return {principalId: token, policyDocument: {Version: '2012-10-17', Statement}, context: {type: event.type, level: 3}};
};"""
PUBLISHED = b"<PublishResponse><PublishResult><MessageId>7</MessageId></PublishResult></PublishResponse>"


class TestInvoke(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sns = cls.enterClassContext(Service(lambda _: (200, {}, PUBLISHED)))
        function = {"runtime": "nodejs20.x", "inline": AUTHORIZER, "handler": "index.handler", "timeout": "20s"}
        config = deployers.settings(functions={"check": function}, function_host={"isolation": "none"},
                                    permissions={"functions": ["check"], "aws_credentials": True})
        cls.aws = deployers.client(cls.enterClassContext(Gateway(config, {**KEYS, "AWS_ENDPOINT_URL": cls.sns.url})))

    def test_a_method_calls_its_service_and_logs_no_signature(self):
        place = deployers.mock_api(self.aws, "")
        self.aws.put_integration(**place, type="AWS", integrationHttpMethod="POST",
                                 uri="arn:aws:apigateway:eu-west-1:sns:action/Publish",
                                 requestTemplates={"application/json": "Message=$input.params('text')"})
        deployers.respond_with(self.aws, place, "$input.path('$.PublishResponse.PublishResult.MessageId')")
        result = self.aws.test_invoke_method(**place, pathWithQueryString="/?text=a%26b")
        self.assertEqual((result["status"], result["body"]), (200, "7"), result["log"])
        self.assertEqual(self.sns.calls[-1].body, b"Action=Publish&Version=2010-03-31&Message=a%26b")
        self.assertEqual(signed_by(self.sns.calls[-1], KEYS["AWS_SECRET_ACCESS_KEY"])[1:3], ("eu-west-1", "sns"))
        self.assertNotIn("Signature", result["log"])

    def test_an_authorizer_is_called_by_itself(self):
        api = self.aws.create_rest_api(name="guarded")["id"]
        uri = "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/check/invocations"

        def tester(kind, source, **settings):
            made = self.aws.create_authorizer(restApiId=api, name=kind, type=kind, authorizerUri=uri, identitySource=source, **settings)
            return lambda **request: self.aws.test_invoke_authorizer(restApiId=api, authorizerId=made["id"], **request)

        token = tester("TOKEN", "method.request.header.Authorization", identityValidationExpression="ok-.*")
        result = token(headers={"Authorization": "ok-amy"})
        self.assertEqual((result["clientStatus"], result.get("principalId")), (0, "ok-amy"), result["log"])
        self.assertEqual(result["authorization"], {"type": ["TOKEN"], "level": ["3"]})
        self.assertIn(f":{api}/ESTestInvoke-stage/GET/", json.loads(result["policy"])["Statement"][0]["Resource"])
        statuses = [token(headers={"Authorization": value})["clientStatus"] for value in ("other", "ok-stranger", "ok-broken")]
        self.assertEqual([token()["clientStatus"], *statuses], [401, 401, 401, 500])
        result = tester("REQUEST", "method.request.querystring.token")(pathWithQueryString="/?token=bob")
        self.assertEqual((result["principalId"], result["authorization"]["type"]), ("bob", ["REQUEST"]))
