"""A client repeats `CreateChangeSet` when the response is late."""
import json
import unittest

from botocore.exceptions import ClientError

from support import deployers
from support.data_servers import resource
from support.harness import Gateway

TEMPLATE = json.dumps({"Resources": {"Logs": resource("Logs::LogGroup")}})


class ChangeSetRetries(unittest.TestCase):
    def test_a_retry_gets_the_first_result_and_another_call_is_refused(self) -> None:
        stacks = deployers.client(self.enterContext(Gateway(deployers.settings())), "cloudformation")

        def create(name: str, **more: str) -> dict:
            return stacks.create_change_set(StackName=name, ChangeSetName="first", ChangeSetType="CREATE", TemplateBody=TEMPLATE, **more)
        self.assertEqual(create("a", ClientToken="one")["StackId"], create("a", ClientToken="one")["StackId"])
        self.assertRaisesRegex(ClientError, "AlreadyExists", create, "a", ClientToken="two")
        self.assertRaisesRegex(ClientError, "AlreadyExists", create, "a")
        stacks.meta.events.register_first("needs-retry.cloudformation", lambda attempts, **_: 0.01 if attempts == 1 else None)
        self.assertEqual(create("b")["ResponseMetadata"]["RetryAttempts"], 1)
        self.assertEqual(len(stacks.list_change_sets(StackName="b")["Summaries"]), 1)


if __name__ == "__main__":
    unittest.main()
