"""Signs requests with botocore, in the environment that `ops/setup` made. Reads one JSON request per line and writes the result."""
import datetime
import json
import sys
from unittest import mock

from botocore import auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

for line in sys.stdin:
    call = json.loads(line)
    request = AWSRequest(call["method"], call["url"], headers=call["headers"], data=call["body"].encode("latin-1"))
    scope = (Credentials(*call["key"]), call["service"], call["region"])
    signer = auth.SigV4QueryAuth(*scope, expires=call["expires"]) if call["expires"] else auth.SigV4Auth(*scope)
    now = datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=call["age"])
    with mock.patch.object(auth, "get_current_datetime", return_value=now.replace(tzinfo=None)):
        signer.add_auth(request)
    print(json.dumps({"url": request.url, "headers": list(request.headers.items())}), flush=True)
