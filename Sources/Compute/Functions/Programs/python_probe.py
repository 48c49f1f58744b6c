"""Prints where this interpreter is installed, and which of the packages that functions need it has."""
import importlib.util
import json
import os
import sys
import sysconfig

found = {}
for names in (("awslambdaric", "runtime_client", "simplejson"), ("boto3", "botocore"), ("debugpy",)):
    specs = [importlib.util.find_spec(name) for name in names]
    origins = [spec.origin for spec in specs if spec and spec.origin]
    if len(origins) == len(names):
        found[names[0]] = os.path.dirname(os.path.dirname(origins[0]))
print(json.dumps({
    "executable": sys.executable if sys.prefix != sys.base_prefix else os.path.realpath(sys.executable),
    "version": "%d.%d" % sys.version_info[:2], "prefixes": [sys.prefix, sys.base_prefix],
    "abi": sysconfig.get_config_var("SOABI"), "packages": found}))
