"""The handler of a WSGI application.

tidegate_wsgi.json holds the application as FOLDER/MODULE.VARIABLE, where the folder is optional, and further MIME types of text."""
import importlib
import json
import os
import sys

import serverless_wsgi

with open(os.path.join(os.path.dirname(__file__), "tidegate_wsgi.json"), encoding="utf-8") as stream:
    path, text_types = json.load(stream)
folder, _, name = path.rpartition("/")
if folder:
    sys.path.insert(0, os.path.join(os.environ["LAMBDA_TASK_ROOT"], folder))
module, _, variable = name.rpartition(".")
application = getattr(importlib.import_module(module), variable)
serverless_wsgi.TEXT_MIME_TYPES.extend(text_types)


def handler(event: object, context: object) -> object:
    return serverless_wsgi.handle_request(application, event, context)
