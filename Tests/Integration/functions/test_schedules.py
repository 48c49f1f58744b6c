"""Schedules from the configuration, templates, serverless.yml and the management APIs."""
import concurrent.futures
import datetime
import json
import subprocess
import tarfile

from async_jobs import ARN, JobTestCase
from support.clock import Clock
from support.deployers import READER, READER_SECRET, admin, client, cluster, settings
from support.harness import ROOT, Gateway, binary, wait_until
from support.isolated_cluster import ROLE
from support.serverless import Dev, write

SERVICE = """service: shop
provider: { name: aws, runtime: nodejs20.x }
functions:
  job:
    name: job
    handler: index.handler
    maximumRetryAttempts: 0
    destinations: { onFailure: sad }
    events:
      - httpApi: GET /
      - schedule: rate(2 hours)
      - schedule: { rate: [cron(0 1 * * ? *), cron(0 2 * * ? *)], enabled: false }
      - schedule: { method: scheduler, rate: rate(1 day), timezone: Asia/Tokyo, input: { fail: 1 } }
      - eventBridge: { schedule: rate(3 hours) }
    onError: !GetAtt Dead.Arn
  sad: { name: sad, handler: index.handler }
  reader: { name: reader, handler: index.handler, events: [{ sqs: { arn: !GetAtt Dead.Arn } }] }
resources: { Resources: { Dead: { Type: "AWS::SQS::Queue" } } }
"""


def schedules(node):
    return {row["name"]: row for row in admin(node, "/schedules")["schedules"]}


class Configured(JobTestCase):
    def test_each_time_fires_once_through_the_loss_of_nodes(self):
        clock = self.enterContext(Clock())
        clock.set(datetime.datetime(2031, 7, 1, 5, 20, tzinfo=datetime.UTC).timestamp())
        # A rate fires as soon as the cluster knows it.
        timed = {"job": {"expression": "cron(0 * * * ? *)"}, "first": {"expression": "rate(7 days)"},
                 "local": {"expression": "cron(0 8 * * ? *)", "time_zone": "Europe/Berlin",
                           "input": '{"at": "<aws.scheduler.scheduled-time>"}'}}
        sections = self.sections(**{name: {"schedules": {name: schedule}} for name, schedule in timed.items()})
        nodes = cluster(self.enterContext, 3, clock.environment, **sections)
        self.calls("first", 1)
        wait_until(lambda: len(admin(nodes[0], "/records")["voters"]) == 3, "all nodes vote", 60)

        def advance(hours, count, node):
            clock.advance(3600 * hours)
            wait_until(lambda: len(dict(self.calls())) >= count, f"{count} firings have run", 90)
            self.events(node, 0)
        advance(1, 1, nodes[0])
        self.assertEqual(self.calls("local", 1)[0][1], {"at": "2031-07-01T06:00:00Z"})
        leader = admin(nodes[0], "/records")["leader"]
        nodes.sort(key=lambda node: node.config["node"]["name"] != leader)
        nodes[0].process.kill()
        advance(1, 2, nodes[1])
        for node in nodes[1:]:
            node.process.kill()
        clock.advance(3 * 3600)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            list(threads.map(Gateway.start, nodes))
        advance(0, 3, nodes[0])
        self.assertEqual([event["time"][11:16] for event in dict(self.calls()).values()], ["06:00", "07:00", "10:00"])
        self.assertEqual((len(dict(self.calls("first"))), len(dict(self.calls("local")))), (1, 1))
        self.assertRegex(self.command(nodes[0], "schedules"), r"Europe/Berlin +enabled +2031-07-01T06:00\S+ +2031-07-02T06:00")

    def test_mistakes_name_their_key(self):
        daily = {"expression": "rate(1 day)"}
        node = Gateway({})
        self.addCleanup(node.__exit__, None, None, None)
        node.write(settings(**self.sections(job={
            "async": {"max_age": "7h", "on_failure": "nobody", "dead_letter": "arn:aws:sqs:us-east-1:1:a.fifo"},
            "schedules": {"a": {"expression": "cron(0 8 * * *)"}, "b": daily | {"time_zone": "Berlin"}, "c": daily | {"input": "{"}}})))
        output = self.command(node, "validate", code=1)
        for expected in ("max_age.*6h", "on_failure.*neither", "dead_letter.*FIFO", "a.expression.*six", "b.time_zone.*known",
                         "c.input.*JSON"):
            self.assertRegex(output, expected)


class Templates(JobTestCase):
    def template(self, expression="rate(1 day)"):
        def function(name, **more):
            return {"Type": "AWS::Serverless::Function", "Properties": self.properties(name, InlineCode=self.source, **more)}
        job, sad = ({"Fn::GetAtt": [name, "Arn"]} for name in ("Job", "Sad"))
        outputs = {"Rule": {"Value": {"Fn::GetAtt": ["Rule", "Arn"]}}}
        return json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Outputs": outputs, "Resources": {
            "Sad": function("sad", EventInvokeConfig={"DestinationConfig": {"OnFailure": {"Type": "SQS"}}}),
            "Group": {"Type": "AWS::Scheduler::ScheduleGroup"},
            "Job": function(
                "job", EventInvokeConfig={"MaximumRetryAttempts": 0,
                                          "DestinationConfig": {"OnFailure": {"Type": "Lambda", "Destination": sad}}},
                Events={"Api": {"Type": "HttpApi"},
                        "Off": {"Type": "Schedule", "Properties": {"Schedule": "rate(1 minute)", "Enabled": False}},
                        "Now": {"Type": "ScheduleV2", "Properties": {"ScheduleExpression": expression, "Input": '{"fail": 1}'}}}),
            "Rule": {"Type": "AWS::Events::Rule",
                     "Properties": {"ScheduleExpression": "rate(1 day)", "Targets": [{"Id": "1", "Arn": job}]}},
            "Once": {"Type": "AWS::Scheduler::Schedule", "Properties": {
                "ScheduleExpression": "at(2100-01-01T09:00:00)", "ScheduleExpressionTimezone": "Asia/Tokyo",
                "FlexibleTimeWindow": {"Mode": "OFF"}, "Target": {"Arn": job, "RoleArn": ROLE}}}}})

    def require_running(self, node):
        self.assertEqual(self.calls("sad", 1)[0][1]["requestPayload"], {"fail": 1})
        self.assertEqual({name: row["state"] for name, row in schedules(node).items()},
                         {"JobOff": "disabled", "JobNow": "enabled", "Rule": "enabled", "Once": "enabled"})
        self.assertEqual(schedules(node)["Once"]["next"], "2100-01-01T00:00:00.000Z")
        self.assertIn("4 schedules", self.command(node, "schedules", "run", "job", code=1))
        self.command(node, "schedules", "run", "Rule")
        self.assertEqual(self.calls(count=2)[1][1]["resources"], ["arn:aws:events:us-east-1:000000000000:rule/shop-Rule"])
        self.assertEqual(client(node, "lambda").get_function_event_invoke_config(FunctionName="job")["MaximumRetryAttempts"], 0)
        rules, scheduler = client(node, "events"), client(node, "scheduler")
        self.assertEqual({rule["Name"]: rule["State"] for rule in rules.list_rules()["Rules"]},
                         {"shop-JobOff": "DISABLED", "shop-Rule": "ENABLED"})
        self.assertEqual(rules.list_targets_by_rule(Rule="shop-Rule")["Targets"][0]["Arn"], ARN + "job")
        self.assertEqual([item["Name"] for item in scheduler.list_schedules()["Schedules"]], ["shop-JobNow", "shop-Once"])
        self.assertEqual(scheduler.get_schedule(Name="shop-Once")["ScheduleExpressionTimezone"], "Asia/Tokyo")
        for change, name in ((rules.delete_rule, "Rule"), (rules.put_rule, "Rule"), (scheduler.delete_schedule, "Once")):
            with self.refused("read-only"):
                change(Name="shop-" + name)

    def test_slips_are_reported(self):
        node = Gateway({})
        self.addCleanup(node.__exit__, None, None, None)
        config = settings(stacks=[{"template": "shop.json", "triggers": True}])

        def validate(code, function=None, **schedule):
            events = {"Daily": {"Type": "Schedule", "Properties": {"Schedule": "rate(1 day)", **schedule}}}
            properties = self.properties("job", InlineCode=self.source, Events=events, **function or {})
            resources = {"Job": {"Type": "AWS::Serverless::Function", "Properties": properties}}
            write(node.folder, {"shop.json": json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources})})
            node.write(config)
            return self.command(node, "validate", code=code)
        self.assertIn("no-break space", validate(1, Schedule="rate(1\xa0day)"))
        self.assertIn("expression is missing", validate(1, Schedule=""))
        self.assertIn("MaximumEventAgeInSeconds", validate(1, RetryPolicy={"MaximumEventAge": 60}))
        self.assertIn("does not use MaximumRetryAttempts", validate(0, RetryPolicy={"MaximumRetryAttempts": 0}))
        self.assertIn("is ignored", validate(0, ScheduleExpressionTimezone="Nowhere"))
        self.assertIn("needs a TargetArn", validate(0, {"DeadLetterQueue": {"Type": "SQS"}}))
        self.assertIn("State must be", validate(1, State="ENABLEDX"))
        for name in ("a b", "a" * 65):
            self.assertIn("Name must have", validate(1, Name=name))
        for name in ("a.b", "12"):
            self.assertIn("alias name", validate(0, {"AutoPublishAlias": name}))
        self.assertNotIn("alias name", validate(0, {"AutoPublishAlias": "v1"}, Name="a.b-c"))
        service = SERVICE.split("    maximumRetry")[0] + "    events: [{ schedule: { rate: [] } }]\n"
        write(node.folder, {"serverless.yml": service, "index.js": self.source})
        node.write(settings(stacks=[{"template": "serverless.yml", "triggers": True}]))
        self.assertIn("`rate` is an empty list", self.command(node, "validate"))
        config["admin"] = {"listen": config["admin"]["listen"]}
        self.assertIn("admin.token: is required", validate(1))

    def test_a_file_starts_them_only_with_its_key(self):
        config = settings(**self.sections(), stacks=[{"template": "shop.json"}])
        with Gateway(config, files={"shop.json": self.template().encode()}) as node:
            self.assertEqual(schedules(node), {})
            self.assertIn("`triggers: true`", self.command(node, "validate"))
            config["stacks"][0]["triggers"] = True
            node.write(config)
            self.command(node, "reload")
            self.require_running(node)
            self.assertNotIn("Input", client(node, "scheduler").get_schedule(Name="shop-JobNow")["Target"])

    def test_a_deployed_stack_starts_and_removes_them(self):
        config = settings(**self.sections())
        config["admin"]["access_keys"]["AKIDBLUE"] = READER_SECRET
        config["admin"]["deployers"] += ["AKIDBLUE", READER]
        config["admin"]["permissions"] |= {"AKIDBLUE": {"prefixes": ["blue-"]}, READER: {"read_only": True}}
        with Gateway(config) as node:
            stacks = client(node, "cloudformation")
            request = {"StackName": "shop", "Capabilities": ["CAPABILITY_IAM", "CAPABILITY_AUTO_EXPAND"]}
            with self.refused("JobNow.*minutes, hours or days"):
                stacks.create_stack(**request, TemplateBody=self.template("rate(1 week)"))
            stacks.create_stack(**request, TemplateBody=self.template())
            stacks.get_waiter("stack_create_complete").wait(StackName="shop", WaiterConfig={"Delay": 1})
            self.require_running(node)
            self.assertIn("SadEventInvokeConfigOnFailureQueue", str(stacks.describe_stack_events(StackName="shop")))
            own, reader, blue = (client(node, "scheduler", *key) for key in ((), (READER, READER_SECRET), ("AKIDBLUE", READER_SECRET)))
            self.assertEqual([each.get_schedule(Name="shop-JobNow")["Target"]["Input"] for each in (own, reader)], ['{"fail": 1}', "***"])
            self.assertEqual(blue.list_schedules()["Schedules"], [])
            own.create_schedule(Name="later", GroupName="shop-Group", ScheduleExpression="at(2100-01-01T00:00:00)",
                                FlexibleTimeWindow={"Mode": "OFF"}, Target={"Arn": ARN + "job", "RoleArn": ROLE})
            own.delete_schedule(Name="later", GroupName="shop-Group")
            stacks.delete_stack(StackName="shop")
            wait_until(lambda: not schedules(node), "the schedules are gone", 60)

    def test_dev_creates_the_destination_that_sam_generates(self):
        template, project = json.loads(self.template()), self.folder / "project"
        job, sad = (template["Resources"][name]["Properties"] for name in ("Job", "Sad"))
        job["EventInvokeConfig"]["DestinationConfig"]["OnFailure"] = {"Type": "SQS"}
        sad["Events"] = {"Failed": {"Type": "SQS", "Properties": {"Queue": {"Fn::GetAtt": "JobEventInvokeConfigOnFailureQueue.Arn"}}}}
        write(project, {"template.json": json.dumps(template)})
        with Dev(project, "--schedules"):
            self.assertEqual(json.loads(self.calls("sad", 1)[0][1]["Records"][0]["body"])["requestPayload"], {"fail": 1})

    def test_dev_fires_on_request_or_with_its_option(self):
        project = self.folder / "project"
        write(project, {"serverless.yml": SERVICE, "index.js": self.source})

        def run(*words):
            return subprocess.run([binary(), "schedules", *words], cwd=project, capture_output=True, text=True, check=True).stdout
        with Dev(project) as dev:
            rows = json.loads(run("--json"))["schedules"]
            self.assertCountEqual([(row["expression"], row["state"]) for row in rows], [
                ("rate(2 hours)", "on_request"), ("cron(0 1 * * ? *)", "disabled"), ("cron(0 2 * * ? *)", "disabled"),
                ("rate(1 day)", "on_request"), ("rate(3 hours)", "on_request")])
            self.assertIn("tidegate schedules run", dev.process.output)
            self.assertNotIn("warning: serverless.yml", dev.process.output)
            run("run", "JobEventsRuleSchedule1")
            self.assertEqual([event["source"] for _, event in self.calls(count=1)], ["aws.events"])
        with Dev(project, "--schedules") as dev:
            self.assertEqual(self.calls("sad", 1)[0][1]["requestPayload"], {"fail": 1})
            self.assertEqual(json.loads(self.calls("reader", 1)[0][1]["Records"][0]["body"]), {"fail": 1})
            dev.wait_for("an asynchronous call has failed")


class ManagementAPIs(JobTestCase):
    def test_a_rule_of_an_earlier_build_starts_only_when_it_is_put_again(self):
        node = Gateway(settings(**self.sections()))
        with tarfile.open(ROOT / "Tests/Vectors/formats/idle-rule.tar.gz") as archive:
            archive.extractall(node.folder / "var")
        with node:
            rules = client(node, "events")
            self.upload(client(node, "lambda"), "job")
            self.assertEqual((rules.describe_rule(Name="warm")["State"], schedules(node)), ("ENABLED", {}))
            arn = rules.put_rule(Name="warm", ScheduleExpression="rate(4 minutes)")["RuleArn"]
            self.assertEqual(schedules(node)["warm"]["state"], "enabled")
            rules.disable_rule(Name="warm")
            transformer = {"InputPathsMap": {"r": "$.resources"}, "InputTemplate": '{"resources": <r>}'}
            rules.put_targets(Rule="warm", Targets=[{"Id": "1", "Arn": ARN + "job", "InputTransformer": transformer}])
            self.assertEqual(schedules(node)["warm"]["state"], "disabled")
            self.command(node, "schedules", "run", "warm")
            self.assertEqual(self.calls(count=1)[0][1], {"resources": [arn]})
            rules.tag_resource(ResourceARN=arn, Tags=[{"Key": "a", "Value": "b"}])
            self.assertEqual(rules.list_tags_for_resource(ResourceARN=arn)["Tags"], [{"Key": "a", "Value": "b"}])
            rules.remove_targets(Rule="warm", Ids=["1"])
            self.assertEqual(schedules(node), {})

    def test_settings_without_effect_are_named_in_the_log(self):
        with Gateway(settings()) as node:
            rules, queue = client(node, "events"), "arn:aws:sqs:us-east-1:000000000000:q"
            rules.put_rule(Name="r", ScheduleExpression="cron(/15 * * * ? *)", EventPattern='{"source": ["a"]}')
            target = {"Id": "f", "Arn": ARN + "job", "RetryPolicy": {"MaximumRetryAttempts": 0}, "DeadLetterConfig": {"Arn": queue}}
            with self.refused("Id of its own"):
                rules.put_targets(Rule="r", Targets=[target, target])
            rules.put_targets(Rule="r", Targets=[{"Id": "q", "Arn": queue}, target])
            wait_until(lambda: "MaximumRetryAttempts or DeadLetterConfig" in node.process.output, "the call is logged")
            self.assertIn("pattern is only recorded; target q: only recorded", node.process.output)

    def test_schedules_and_groups(self):
        with Gateway(settings(**self.sections(operators={}))) as node:
            scheduler = client(node, "scheduler")
            self.upload(client(node, "lambda"), "job")
            request = {"Name": "once", "GroupName": "team", "ScheduleExpression": "at(2100-01-01T00:00:00)",
                       "ActionAfterCompletion": "DELETE",
                       "FlexibleTimeWindow": {"Mode": "OFF"}, "Target": {"Arn": ARN + "job", "RoleArn": ROLE}}
            with self.refused("group team does not exist"):
                scheduler.create_schedule(**request)
            scheduler.create_schedule_group(Name="team")
            arn = scheduler.create_schedule(**request)["ScheduleArn"]
            for change, reason in (({}, "already exists"), ({"ScheduleExpressionTimezone": "Berlin"}, "time zone"),
                                   ({"Target": {"Arn": "arn:aws:sqs:us-east-1:000000000000:q", "RoleArn": ROLE}}, "must be a function")):
                with self.refused(reason):
                    scheduler.create_schedule(**request | change)
            scheduler.create_schedule(**request | {"Name": "other", "Target": {"Arn": ARN + "operators", "RoleArn": ROLE}})
            self.assertEqual(schedules(node)["other"]["state"], "blocked")
            pages = scheduler.get_paginator("list_schedules").paginate(GroupName="team", PaginationConfig={"PageSize": 1})
            self.assertEqual([[item["Name"] for item in page["Schedules"]] for page in pages], [["once"], ["other"]])
            self.assertEqual(scheduler.get_schedule(Name="once", GroupName="team")["ScheduleExpression"], request["ScheduleExpression"])
            scheduler.update_schedule(**request | {"ScheduleExpression": f"at({datetime.datetime.now(datetime.UTC):%FT%T})"})
            self.assertEqual(self.calls(count=1)[0][1]["resources"], [arn])
            wait_until(lambda: not scheduler.list_schedules(NamePrefix="on")["Schedules"], "the completed schedule is deleted")
            scheduler.delete_schedule_group(Name="team")
            self.assertEqual((schedules(node), [group["Name"] for group in scheduler.list_schedule_groups()["ScheduleGroups"]]),
                             ({}, ["default"]))
