"""The readers of hand-made tables and of error messages under `tidegate dev`, without a gateway."""
import json
import pathlib
import random
import re
import runpy
import subprocess
import tempfile
import unittest

from support.harness import FULL, ROOT

PROGRAMS = ROOT / "Sources/CLI/Builds/Programs"
KEYS = [{"AttributeName": "id", "KeyType": "HASH"}]
DEFINITIONS = {
    "README.md": "aws dynamodb create-table --table-name notes \\\n  --key-schema AttributeName=id,KeyType=HASH\n",
    "setup.sh": f"aws dynamodb create-table --table-name=notes --key-schema '{json.dumps(KEYS)}'\n",
    "table.json": json.dumps({"TableName": "notes", "KeySchema": KEYS}),
    "setup.py": f"client.create_table(TableName='notes',\n    KeySchema={KEYS})\n",
}


class TableDefinitions(unittest.TestCase):
    def setUp(self) -> None:
        self.find = runpy.run_path(str(PROGRAMS / "server/table_definitions.py"))["find"]
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_each_form_is_read_also_from_a_windows_file(self) -> None:
        for encoding, newline in (("utf-8", "\n"), ("utf-8-sig", "\r\n")):
            for name, text in DEFINITIONS.items():
                (self.folder / name).write_text(text, encoding, newline=newline)
            self.assertEqual(list(self.find(self.folder)), [("notes", {"KeySchema": KEYS}, name) for name in sorted(DEFINITIONS)])

    def test_fuzzed_files_do_not_hide_a_valid_one(self) -> None:
        generator = random.Random(1)
        pieces = [*"\"'{}[](),=\n\0é", "\\\n", "[" * 2000, "-" * 8000, " create-table ", " --global-secondary-indexes [1] ", ""]
        (self.folder / "valid.json").write_text(DEFINITIONS["table.json"])
        for _ in range(10_000 if FULL else 200):
            for name, text in DEFINITIONS.items():
                offset = generator.randrange(len(text))
                (self.folder / name).write_text(text[:offset] + generator.choice(pieces) + text[offset + generator.randrange(3):], "utf-8")
            self.assertIn(("notes", {"KeySchema": KEYS}, "valid.json"), list(self.find(self.folder)))


class AbsentSettings(unittest.TestCase):
    def test_fuzzed_text_hides_neither_a_key_nor_the_target_that_writes_the_file(self) -> None:
        generator = random.Random(1)
        pieces = [*"\"'{}[](),.?:;$@>*=\n\t é", "import ", "const ", " from ", "own", "require(", "\r\n", "a" * 400]
        texts = ["".join(generator.choices(pieces, k=generator.randrange(40))) for _ in range(20_000 if FULL else 200)]
        program = """const fs = require('fs');
            for (const text of JSON.parse(fs.readFileSync(0))) {
              fs.writeFileSync('Makefile', `${text}\\nsetup:\\n\\tcat all > own.json\\n`);
              fs.writeFileSync('a.ts', `import own from './own.json'; own.key;\\n${text}`);
              console.log(JSON.stringify(require(process.argv[1]).importStep(process.cwd() + '/own.json', './own.json', 'a.ts')));
            }"""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        done = subprocess.run(["node", "-e", program, PROGRAMS / "serverless-files.cjs"], input=json.dumps(texts), cwd=folder, text=True,
                              capture_output=True, check=True)
        for text, step in zip(texts, done.stdout.splitlines(), strict=True):
            self.assertRegex(step, "with the keys key.*`make setup`", text)


class PoetryRanges(unittest.TestCase):
    def test_fuzzed_ranges_become_clauses_that_need_no_second_translation(self) -> None:
        translate = runpy.run_path(str(PROGRAMS / "python_notation.py"))["version_range"]
        generator = random.Random(1)
        pieces = [*"^~<>=*,| .019é\n", "!=", "~=", "1.2", "0.0.3", "rc1"]
        for _ in range(200_000 if FULL else 5_000):
            text = "".join(generator.choices(pieces, k=generator.randrange(10)))
            clauses = translate(text)
            self.assertEqual(translate(clauses), clauses, text)
            self.assertEqual(translate(text + ", ^1.2").split(",")[-2:], [">=1.2", "<2"], text)


class AdviceRules(unittest.TestCase):
    def test_general_rules_do_not_hide_specific_ones(self) -> None:
        rules = re.findall(r"(?m)^(.+)\n  (.+)$", (PROGRAMS / "redirect/advice.txt").read_text())
        self.assertEqual([pattern for pattern, step in rules if re.compile(pattern).groups == 0 and "$1" in step], [])
        call = "ClientError: An error occurred ({}) when calling the Example operation: {} | "
        expected = {
            "Error: Cannot find package '@aws-sdk/lib-dynamodb' imported from a.mjs | ": "could not be installed",
            "exit code 1: go.mod:3: invalid go version '1.24.0': must match format 1.23": "install Go $1",
            "exit code 101: package `a v1.0.0` cannot be built because it requires rustc 1.80 or newer": "rustup update",
            'DatabaseError: database "shop" does not exist | connect()': "create the database",
            "AttributeError: 'dynamodb.Table' object has no attribute 'putItem' | ": "$1_item",
            "TypeError: __call__() takes 3 positional arguments but 4 were given | ": "WsgiToAsgi",
            "the result has no policyDocument; enable simple responses": "EnableSimpleResponses",
            "FileNotFoundError: shop-data/prices.csv | read(path)": "aws s3 cp",
            "RuntimeError: There is already a Construct with name 'GET' in RootResource [Default] | ": "this path has",
            "RuntimeError: There is already a Construct with name 'Api' in Stack [Shop] | ": "another id",
            "exit code 1: cannot pull 000000000000.dkr.ecr.us-east-1.amazonaws.com/a:1: pinging container registry a: ": "--code",
            "BadRequestKeyError: 400 Bad Request | request.args['page']": "query parameter $1",
            call.format("ValidationError", "Invalid RoleArn: arn:aws:iam::#{AWS::AccountId}:role/a"): "pseudo-parameters",
            "FeatureNotFound: Couldn't find a tree builder with the features you requested: lxml. | ": "add $1 to the requirements",
            "KeyError: 'us-east-1' | names[region]": "--region",
            "KeyError: 'claims' | context['authorizer']['claims']": "authorizer.jwt.claims",
            "KeyError: 'name' | claims['name']": "--claim",
            "KeyError: 'custom:team' | user['custom:team']": "--claim",
            "KeyError: 'Records' | message['Records']": "test event",
            "IndexError: list index out of range | found['Items'][0]": "write one first",
            "ParamValidationError: Parameter validation failed: Invalid type for parameter Bucket, value: None | ": "is None",
            call.format("ValidationException", "Attribute name is a reserved keyword; reserved keyword: name"): "DynamoDB reserves",
            call.format("ValidationException", "Type mismatch for key id expected: S actual: N"): "N is a number",
            call.format("ValidationException", "It refers to an attribute that does not exist in the item"): "if_not_exists",
            "exit code 125: pinging container registry images.example.test: network is unreachable": "load the base image",
            "IndentationError: expected an indented block after function definition on line 12 | ": "line $1",
            "Syntax error in module 'app': unexpected indent (app.py, line 32)": "lines above it",
            "RuntimeError: ENOENT: no such file or directory, lstat '/cache/jsii/package-cache/a' | ": "start again",
            "RuntimeError: 'a' depends on 'b' (a -> b/F.Arn). Adding this dependency (b -> a/T.Arn) would": "move one",
            "SyntaxError: expected an indented block | ": "above that line",
            "exit code 1: error running container: from  creating container for [/bin/sh -c true]: : exec: no command": "crun",
            "ImproperlyConfigured: Error loading MySQLdb module. | ": "driver",
            call.format("AccessDeniedException", "the local AWS server accepts only the user who runs `tidegate dev`"): "nobody",
            "ConnectError: All connection attempts failed | await client.get(url)": "cannot be reached",
            call.format("AccessDenied", "User: arn:aws:sts::1:assumed-role/a/b is not authorized to perform: s3:GetObject"): "allow $1",
            call.format("InvalidPasswordException", "Password not long enough"): "pool's policy",
            call.format("InternalError", "unexpected"): "the local AWS server failed on $1",
            call.format("UsernameExistsException", "User already exists"): "another name",
            call.format("UserNotConfirmedException", "User is not confirmed."): "confirm the user",
            call.format("NotAuthorizedException", "Invalid Access Token"): "--access-token",
            call.format("ResourceNotFoundException", "User pool us-east-1_a does not exist."): "id of a pool",
        }
        for message, part in expected.items():
            with self.subTest(message):
                self.assertIn(part, next(step for pattern, step in rules if re.search(pattern, message)))


if __name__ == "__main__":
    unittest.main()
