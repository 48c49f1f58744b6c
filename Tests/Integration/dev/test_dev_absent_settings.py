"""`tidegate dev` serves a clone without its author's settings and file system, or names what to supply."""
from support.harness import full_only
from support.registries import BuildCase, wheel
from support.serverless import command, template
from test_build import python
from test_dev_obstacles import HANDLER, service


class AbsentSettings(BuildCase):
    def test_windows_paths_unset_limits_and_a_blank_layer(self) -> None:
        stack = template(Hello=python(CodeUri=".\\Code\\hello", Timeout="{{resolve:ssm:/seconds}}", MemorySize={"Ref": "Size"},
                                      Layers=["<LAYER_ARN>"], Environment={"Variables": {"A": {"Ref": "Size"}}}))
        stack["Parameters"] = {"Size": {"Type": "Number"}}
        dev = self.serve({"template.yaml": stack, "code/hello/index.py": HANDLER})
        self.assert_body(dev, "512")
        for warning in ("is taken from code/hello", "ssm:/seconds has no value", "without that layer"):
            self.assertIn(warning, dev.process.output)

    def test_placeholders_in_the_names_of_functions_get_their_values(self) -> None:
        events = {"Get": {"Type": "HttpApi", "Properties": {"Path": "/other", "Method": "get"}}}
        stack = template(Hello=python(FunctionName="a-${Stage}"), Other=python(FunctionName="b-${{Stage}}", Events=events))
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER}, "--value=Stage=qa")
        self.assertEqual([dev.get(path).status for path in ("/hello", "/other")], [200, 200], dev.process.output)
        self.assertIn("b-qa", dev.process.output)
        self.assertIn("use !Sub with a parameter", dev.process.output)

    def test_slips_in_a_name_and_in_an_event_get_their_steps(self) -> None:
        slipped = {**service(), "functions": {"hello": {"handler": "index.handler", "events": [{"httpApi": "GET /a"}, "httpApi:GET /b"]}}}
        folder = self.project({"template.yaml": template(Hello=python(FunctionName={"Fn::Sub": "a-${Stgae}"})), "serverless.yml": slipped})
        self.assertRegex(command("import", "template.yaml", folder=folder).stdout, "Stgae is neither .* named after its logical id")
        self.assertIn("put a colon and a space after its type", command("import", "serverless.yml", folder=folder).stdout)

    def test_absent_files_serve_open_routes_and_open_no_others(self) -> None:
        def function(path: str, environment: object, **route: object) -> object:
            return {"handler": "index.handler", "environment": environment, "events": [{"http": {"method": "get", "path": path, **route}}]}

        functions = {"a": function("a", "${file(env.yml):dev}"), "b": function("b", "${file(Config/b.yml)}"),
                     "c": function("c", "${self:custom}", private="${self:custom.closed, false}")}
        functions |= {"d": function("d", {}, authorizer="guard"), "guard": {"handler": "index.handler", "environment": "${file(key.yml)}"}}
        settings = service(A="${git:branch}") | {"functions": functions, "custom": "${file(custom.yml)}"}
        settings["provider"]["region"] = "<your-region>"
        dev = self.serve({"serverless.yml": settings, "config/b.yml": "A: found", "index.py": HANDLER})
        self.assertEqual([dev.get(path).body for path in ("/dev/a", "/dev/b")], [b"branch", b"found"], dev.process.output)
        self.assertEqual([dev.get(path).status for path in ("/dev/c", "/dev/d")], [501, 501])
        self.assertIn("not in <your-region>", dev.process.output)

    def test_layer_folders_from_the_command_line_and_a_mail_address(self) -> None:
        self.use_any_installer()
        events = {"Get": {"Type": "HttpApi", "Properties": {"Path": "/slip", "Method": "get"}}}
        stack = template(Hello=python(Layers=[{"Ref": "One"}, {"Ref": "Two"}], Environment={"Variables": {"A": {"Ref": "OurMailAddress"}}}),
                         Other=python(Layers=[{"Ref": "Slip"}], Events=events))
        stack["Parameters"] = {name: {"Type": "AWS::SSM::Parameter::Value<String>", "Default": name} for name in ("One", "Two", "Slip")}
        stack["Parameters"]["OurMailAddress"] = {"Type": "String"}
        files = {"api/template.yaml": stack, "api/src/index.py": "import a, b\n" + HANDLER, "one/python/a.py": "import first",
                 "one/requirements.txt": "first", "two/b.py": "__import__('second')", "two/requirements.txt": "second"}
        for name in ("first", "second"):
            wheel(self.wheels, name, "1.0")
        dev = self.serve(files, "--value=One=one", "--value=arn:aws:lambda:us-east-1:000000000000:layer:two:1=two", "--value=Slip=tow")
        self.assert_body(dev, "dev@example.com")
        self.assertIn(b"tow does not exist", dev.get("/slip").body)
        self.assertNotIn("without that layer", dev.process.output)

    @full_only
    def test_fifo_names_an_api_definition_and_an_absent_state_machine_file(self) -> None:
        def queue(name: object) -> object:
            return {"Type": "AWS::SQS::Queue", "Properties": {"FifoQueue": True, "QueueName": name}}

        include = {"Fn::Transform": {"Name": "AWS::Include", "Parameters": {"Location": {"Ref": "ApiDefinitionLocation"}}}}
        variables = {"A": {"Fn::Sub": "${One.QueueName} ${Two.QueueName}"}, "ATHENA_TABLE": "points"}
        stack = template(
            One=queue({"Ref": "Jobs"}), Two=queue("{{resolve:ssm:/shop/mails}}"),
            Flow={"Type": "AWS::Serverless::StateMachine", "Properties": {"DefinitionUri": "flow.asl.json"}},
            Api={"Type": "AWS::Serverless::Api", "Properties": {"StageName": "v", "DefinitionBody": include}},
            Hello=python(Events={}, Environment={"Variables": variables}))
        stack["Parameters"] = {"Jobs": {"Type": "String", "MinLength": 10}, "ApiDefinitionLocation": {"Type": "String"}}
        uri = {"Fn::Sub": "arn:aws:apigateway:${AWS::Region}:lambda:path/2015-03-31/functions/${Hello.Arn}/invocations"}
        operation = {"x-amazon-apigateway-integration": {"type": "aws_proxy", "httpMethod": "POST", "uri": uri}}
        document = {"openapi": "3.0.1", "info": {"title": "shop", "version": "1"}, "paths": {"/a": {"get": operation}}}
        dev = self.serve({"template.yaml": stack, "openapi.yml": document, "src/index.py": HANDLER})
        self.assert_body(dev, "jobs000000.fifo mails.fifo", "/v/a")
        self.assertIn("ApiDefinitionLocation has no value, so openapi.yml is", dev.process.output)
        self.assertIn("flow.asl.json does not exist here", dev.process.output)
        self.assertNotIn("the table points", dev.process.output)

    @full_only
    def test_a_table_of_unknown_name_is_created_and_a_failed_queue_is_explained(self) -> None:
        table = {"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "{{resolve:ssm:/shop/users}}"}}
        topic = {"Type": "AWS::SNS::Topic", "Properties": {"KmsMasterKeyId": {"Fn::ImportValue": "key"}}}
        queue = {"Type": "AWS::SQS::Queue", "Properties": {"DelaySeconds": {"Fn::ImportValue": "delay"}}}
        events = {"Get": {"Type": "HttpApi", "Properties": {"Path": "/jobs", "Method": "get"}}}
        stack = template(Users=table, Jobs=queue, Hello=python(Timeout=60, Environment={"Variables": {"A": {"Ref": "Users"}}}),
                         News=topic, Other=python(Events=events, Environment={"Variables": {"A": {"Ref": "Jobs"}}}))
        for name in ("One", "Two"):
            stack["Resources"][name] = {"Type": "AWS::S3::Bucket", "Properties": {"BucketName": "{{resolve:ssm:/" + name + "/photos}}"}}
        stack["Parameters"] = {"Seconds": {"Type": "Number"}}
        stack["Resources"]["Mail"] = {"Type": "AWS::SQS::Queue", "Properties": {"MessageRetentionPeriod": {"Ref": "Seconds"}}}
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER})
        self.assert_body(dev, "users")
        self.assertNotIn("cannot create the queue Mail", dev.process.output)
        self.assertIn('Seconds has no value, so it is "345600"', dev.process.output)
        self.assertRegex(dev.process.output, r"bucket One +photos\n +bucket Two +photos-\w+")
        self.assertNotIn("News is not created", dev.process.output)
        self.assertIn("501: the queue Jobs is not created, because delay has no value", dev.process.output)

    @full_only
    def test_many_rejected_placeholders_leave_the_usable_one(self) -> None:
        def function(path: str, seconds: str, **route: object) -> object:
            return {"handler": "index.handler", "timeout": seconds, "events": [{"http": {"method": "get", "path": path, **route}}]}

        names = [f"${{ssm:/a{number}}}" for number in range(70)]
        functions = {f"f{number}": function(f"f{number}", name, private=name) for number, name in enumerate(names)}
        settings = service(A="a") | {"functions": functions | {"open": function("open", "${ssm:/z}")}}
        dev = self.serve({"serverless.yml": settings, "index.py": HANDLER})
        self.assertEqual([dev.get(path).status for path in ("/dev/open", "/dev/f0")], [200, 501])

    def test_access_rules_name_their_parameters(self) -> None:
        auth = {"ResourcePolicy": {"IpRangeWhitelist": [{"Ref": "Office"}]}, "Authorizers": {"Users": {"UserPoolArn": {"Ref": "Pool"}}}}
        events = {"A": {"Type": "Api", "Properties": {"Path": "/a", "Method": "get"}},
                  "B": {"Type": "Api", "Properties": {"Path": "/b", "Method": "get", "Auth": {"Authorizer": "Users"}}}}
        stack = template(Hello=python(Events=events)) | {"Globals": {"Api": {"Auth": auth}}}
        stack["Parameters"] = {"Office": {"Type": "String", "Default": "203.0.113.0/24"}, "Pool": {"Type": "String"}}
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER})
        self.assertEqual([dev.get(path).status for path in ("/Prod/a", "/Prod/b")], [403, 501])
        self.assertIn("userpool/us-east-1_local will do", dev.process.output)
        dev.wait_for("--parameter Office=")
