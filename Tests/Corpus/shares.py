"""Prints the share of real definitions that `tidegate import` reads completely. No request is sent anywhere.

  TIDEGATE_BIN=... shares.py CORPUS [--only documents|templates|pairs|supported] [--verbose]

`supported` is the share of the documents and templates for which nothing is listed as unsupported.

CORPUS has the folders openapi/, templates/, sam/input/ and sam/output/. Exit code 1: a share is below its target."""
import argparse
import concurrent.futures
import functools
import json
import os
import pathlib
import subprocess
import sys

from expected_routes import UNKNOWN, Template, load, mapping, words

TARGETS = {"documents": 92, "templates": 92, "pairs": 95, "supported": 90}


@functools.cache
def imported(binary, path):
    result = subprocess.run([binary, "import", path, "--json", "--details"], capture_output=True, timeout=120, check=False)
    try:
        report = json.loads(result.stdout)
    except ValueError:
        report = {"apis": [], "missing": [], "unsupported": ["the import has no report"],
                  "errors": [f"exit code {result.returncode}: {result.stderr[:300]!r}"]}
    report["routes"] = [{**route, "api": api["logical_id"]} for api in report["apis"] for route in api["routes"]]
    return report


def absent(expected, found):
    """The certain routes for which no route of their own was found. Routes with an unknown part are matched last."""
    left, problems = list(found), []
    certain = {(route.api, route.method, route.path): route for route in expected if route.is_certain}.values()
    for route in sorted(certain, key=lambda route: UNKNOWN in route.method + route.path):
        match = next((one for one in left if route.matches(one)), None)
        if match is None:
            problems.append(f"route not found: {route.method} {route.path}".replace(UNKNOWN, "*"))
        else:
            left.remove(match)
    return problems


def surplus(expected, found):
    return [f"route not expected: {one['method']} {one['path']}" for one in found if not any(route.matches(one) for route in expected)]


def check_document(binary, path):
    report, expected = imported(binary, path), list(Template({}).document_routes(None, load(path)))
    return report["errors"] + absent(expected, report["routes"]) + surplus(expected, report["routes"])


def check_template(binary, path):
    report, template = imported(binary, path), Template(load(path))
    problems = report["errors"] + absent(list(template.routes()), report["routes"])
    if template.has_absent_document and not report["missing"]:
        problems.append("an absent document is not reported as missing")
    return problems


def check_supported(binary, path):
    return imported(binary, path)["unsupported"]


def check_pair(binary, path):
    """Compares with the recorded output of AWS's SAM translator, API by API."""
    report, output = imported(binary, path), Template(load(path.parents[1] / "output" / (path.stem + ".json")))
    expected, problems = list(output.routes()), []
    for api in sorted({route.api or "" for route in expected} | {one["api"] for one in report["routes"]}):
        wanted, found = [route for route in expected if route.api == api], [one for one in report["routes"] if one["api"] == api]
        problems += absent(wanted, found) + surplus(wanted, found)
        for one in found:
            options = [differences(route, one, output) for route in wanted if route.matches(one)]
            problems += min(options, key=len, default=[])
    return problems + report["errors"] if problems or not report["apis"] and expected else []


def differences(route, found, output):
    pairs = [("integration", route.integration), ("authorization", route.authorization), ("authorizer", route.authorizer)]
    problems = [f"{key} is {found[key]}, not {value}" for key, value in pairs if value not in (None, UNKNOWN) and found[key] != value]
    function = called_function(route.uri, output)
    if function and not function & words((found["function"] or "").replace("-", "_")):
        problems.append(f"calls {found['function']}, not {' or '.join(sorted(function))}")
    return [f"{found['method']} {found['path']}: {problem}" for problem in problems]


def called_function(uri, output):
    """The names by which the function in a URI may be called: its logical id and its FunctionName."""
    for name in words(uri) & output.resources.keys():
        resource = output.resources[name]
        given = mapping(resource.get("Properties")).get("FunctionName")
        if resource.get("Type") == "AWS::Lambda::Alias":
            return called_function(given, output)
        if resource.get("Type") == "AWS::Lambda::Function":
            return {name} | words(output.text(given).replace("-", "_"))
    return set()


def measure(binary, corpus, kind):
    """For each file of one kind, what is wrong with its import."""
    check, *patterns = {
        "documents": (check_document, "openapi/*"), "templates": (check_template, "templates/*"), "pairs": (check_pair, "sam/input/*"),
        "supported": (check_supported, "openapi/*", "templates/*"),
    }[kind]
    found = [path for pattern in patterns for path in corpus.glob(pattern)]
    files = sorted(path for path in found if not (kind == "pairs" and path.name.startswith("error")))
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        return dict(zip(files, pool.map(lambda path: check(binary, path), files), strict=True))


def share(results):
    return 100 * sum(not problems for problems in results.values()) / max(1, len(results))


def main(command_line, binary):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("corpus", type=pathlib.Path)
    parser.add_argument("--only", choices=list(TARGETS))
    parser.add_argument("--verbose", action="store_true", help="list each file that fails, with its first problems")
    arguments = parser.parse_args(command_line)
    if not (arguments.corpus / "openapi").is_dir():
        return f"corpus: {arguments.corpus} has no folder openapi; name the corpus with `make corpus CORPUS=FOLDER`"
    is_met = True
    for kind in [arguments.only] if arguments.only else TARGETS:
        results = measure(binary, arguments.corpus, kind)
        failed = {path: problems for path, problems in results.items() if problems}
        for path, problems in failed.items() if arguments.verbose else []:
            print(path.name, *[problem.replace(str(path), "")[:300] for problem in problems[:4]], sep="\n    ")
        print(f"{kind:10} {len(results) - len(failed):4} of {len(results):4}  {share(results):5.1f} %  (target {TARGETS[kind]} %)")
        is_met = is_met and share(results) >= TARGETS[kind]
    return 0 if is_met else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:], os.environ.get("TIDEGATE_BIN", ".build/release/tidegate")))
