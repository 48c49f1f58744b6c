"""A CRUD API with a Python function and a DynamoDB table, for the AWS CDK. Run it with `tidegate dev`."""
from aws_cdk import App, Duration, Stack
from aws_cdk.aws_apigatewayv2 import HttpApi, HttpMethod
from aws_cdk.aws_apigatewayv2_integrations import HttpLambdaIntegration
from aws_cdk.aws_dynamodb import Attribute, AttributeType, TableV2
from aws_cdk.aws_lambda import Code, Function, Runtime


def define(stack: Stack) -> None:
    table = TableV2(stack, "Table", partition_key=Attribute(name="id", type=AttributeType.STRING))
    notes = Function(stack, "Notes", runtime=Runtime.PYTHON_3_11, code=Code.from_asset("src"), handler="notes.handler",
                     timeout=Duration.seconds(20), memory_size=256, environment={"TABLE": table.table_name})
    table.grant_read_write_data(notes)

    api, integration = HttpApi(stack, "Api"), HttpLambdaIntegration("Notes", notes)
    api.add_routes(path="/notes", methods=[HttpMethod.GET, HttpMethod.POST], integration=integration)
    api.add_routes(path="/notes/{id}", methods=[HttpMethod.GET, HttpMethod.PUT, HttpMethod.DELETE], integration=integration)


app: App = App()
define(Stack(app, "notes"))
app.synth()
