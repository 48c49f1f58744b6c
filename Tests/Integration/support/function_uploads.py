"""Small functions, and their upload through the Lambda API."""
from support.isolated_cluster import ROLE, zipped

SECRET = "a-value-that-stays-on-the-node"
LOCAL = {"runtime": "nodejs20.x", "code": "private-folder", "handler": "index.handler", "timeout": "20s", "environment": {"WORD": SECRET}}
PLAIN = {"function_host": {"isolation": "none"}}


def upload(aws, name, files):
    return aws.create_function(FunctionName=name, Runtime="nodejs20.x", Handler="index.handler", Role=ROLE, Timeout=20,
                               Code={"ZipFile": zipped(files)})
