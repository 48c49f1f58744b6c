"""Serves the HTTP interfaces of AWS's Lambda extensions for parameters, secrets and AppConfig from the local resources."""
import base64
import json
import re
import urllib.parse

from settings import warn

PATHS: re.Pattern[str] = re.compile(
    r"/(?:systemsmanager/parameters/get|secretsmanager/get|applications/([^/]+)/environments/([^/]+)/configurations/([^/]+))/?")


def serve(path: re.Match[str], query: str) -> tuple[int, bytes, list[tuple[str, str]]]:
    from botocore.exceptions import BotoCoreError, ClientError
    from resources import client
    warn("the local AWS server replaces AWS's Lambda extensions for parameters, secrets and AppConfig, and caches nothing")
    given = dict(urllib.parse.parse_qsl(query))
    try:
        if path[1]:
            session = client("appconfigdata").start_configuration_session(
                ApplicationIdentifier=path[1], EnvironmentIdentifier=path[2], ConfigurationProfileIdentifier=path[3])
            latest = client("appconfigdata").get_latest_configuration(ConfigurationToken=session["InitialConfigurationToken"])
            content = latest["Configuration"].read()
            if not (flags := urllib.parse.parse_qs(query).get("flag")):
                return 200, content, [("content-type", latest["ContentType"])]
            result = json.loads(content)[flags[0]] if len(flags) == 1 else {name: json.loads(content)[name] for name in flags}
        elif "secretId" in given:
            names = given.keys() & {"secretId", "versionId", "versionStage"}
            result = client("secretsmanager").get_secret_value(**{name[0].upper() + name[1:]: given[name] for name in names})
        else:
            name = ":".join(given[part] for part in ("name", "version", "label") if part in given)
            result = client("ssm").get_parameter(Name=name, WithDecryption=given.get("withDecryption", "").lower() == "true")
    except (BotoCoreError, ClientError, LookupError, ValueError) as error:
        warn(f"cannot read {path[0]}?{query}: {error}; create it with --setup, or declare it in a template for --resources")
        return 400, str(error).encode(), []
    result.pop("ResponseMetadata", None)
    text = json.dumps(result, default=lambda value: base64.b64encode(value).decode() if isinstance(value, bytes) else value.isoformat())
    return 200, text.encode(), [("content-type", "application/json")]
