"""Prints where botocore's own clients send a call and how they sign it. Each request is stopped before it is sent.

Arguments are client names; without any, all services are sampled. A line has the endpoint prefix, the region, FIPS and dual-stack as
0 or 1, and then the host, signing name and signing region, or `none`."""
import itertools
import random
import sys

import botocore.config
import botocore.exceptions
import botocore.session

REGIONS = ["us-east-1", "eu-west-1", "cn-north-1", "us-gov-west-1", "us-iso-east-1", "us-isob-east-1", "eu-isoe-west-1", "us-isof-south-1",
           "eusc-de-east-1", "ap-future-7"]
CASES = list(itertools.product(REGIONS, (False, True), (False, True)))
# The table differs on purpose. The rules of the first name localhost. For some regional hosts of the others, botocore takes a global
# signing region from its older resolver, which the endpoint rules do not give.
UNSAMPLED = {"appconfigcloudextension", "chime", "health", "savingsplans"}


class Stopped(Exception):
    pass


def stop(request, **_):
    raise Stopped(request)


def simplest_operation(model):
    """One that needs only text in its path, and that has no endpoint of its own."""
    def required(operation):
        return operation.input_shape.required_members if operation.input_shape else []
    operations = [operation for operation in map(model.operation_model, model.operation_names)
                  if not operation.static_context_parameters and not operation.auth_type and not operation.endpoint_discovery
                  and not any(parameter.member_name in required(operation) for parameter in operation.context_parameters)]
    operation = min(operations, key=lambda operation: len(required(operation)), default=None)
    return operation, operation and {name: "x" for name in required(operation)
                                     if operation.input_shape.members[name].serialization.get("location") == "uri"}


def observe(session, name, operation, parameters, region, fips, dual):
    config = botocore.config.Config(
        use_fips_endpoint=fips, use_dualstack_endpoint=dual, parameter_validation=False, inject_host_prefix=False,
        retries={"total_max_attempts": 1}, s3={"us_east_1_regional_endpoint": "regional"})
    session.set_config_variable("sts_regional_endpoints", "regional")
    try:
        client = session.create_client(name, region, aws_access_key_id="key", aws_secret_access_key="secret", config=config)
        client.meta.events.register("before-send", stop)
        getattr(client, botocore.xform_name(operation.name))(**parameters)
    except botocore.exceptions.EndpointResolutionError:
        return "none"
    except botocore.exceptions.EndpointVariantError:
        # botocore's older resolver has stopped the client before the endpoint rules were asked.
        return None
    except (botocore.exceptions.NoAuthTokenError, botocore.exceptions.MissingDependencyException):
        # The service takes a bearer token or SigV4A.
        return None
    except Stopped as stopped:
        request = stopped.args[0]
        scope = request.headers["Authorization"].decode().split("/")
        return f"{request.url.split('/')[2]} {scope[3]} {scope[2]}"


def main(names):
    for name in names or sorted(set(botocore.session.Session().get_available_services()) - UNSAMPLED):
        session = botocore.session.Session()
        model = session.get_service_model(name)
        operation, parameters = simplest_operation(model)
        if operation is None or model.metadata.get("auth", ["aws.auth#sigv4"])[0] != "aws.auth#sigv4" or model.signature_version == "v2":
            continue
        for region, fips, dual in CASES if names else random.Random(name).sample(CASES, 3):
            if found := observe(session, name, operation, parameters, region, fips, dual):
                print(model.endpoint_prefix, region, int(fips), int(dual), found)


if __name__ == "__main__":
    main(sys.argv[1:])
