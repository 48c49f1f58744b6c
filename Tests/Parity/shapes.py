"""Finds the translation of a case by the members that it has. A member that its translation did not ask for may be the point of the case,
so it is no pass but a failure."""
import controlplane
import definitions
import events
import integrations
import lambdas
import policies
import services
import signatures
import tables
import transcripts
import units
import websocket_cases
from cases import Fields, Unclear

# The first whose members are all there.
SHAPES = (
    (("context", "request", "header"), signatures.signed),
    (("steps", "labelsRecorded"), transcripts.replayed),
    (("spec", "call"), controlplane.imported),
    (("renderedRequestTemplate",), units.mock_status),
    (("kind", "input"), units.mapped),
    (("uri", "expected"), units.rendered_uri),
    (("template", "payload"), integrations.functional),
    (("template", "variablesNotSetInTemplate"), units.velocity),
    (("template",), units.rendered),
    (("iamOrAuthorizerPolicy",), policies.outcome),
    (("routeSelectionExpression",), websocket_cases.selected),
    (("type", "expected"), tables.gateway_response),
    (("condition",), tables.failed),
    (("key", "expected"), tables.reserved),
    (("steps", "percentTraffic"), definitions.deployed),
    (("openapi", "request"), integrations.documented),
    (("openapiYaml", "request"), integrations.documented),
    (("integration", "request"), integrations.integrated),
    (("integrationResponse", "request"), integrations.integrated),
    (("passthroughBehavior", "contentType"), tables.passed_through),
    (("requestParameters", "expected"), tables.changed),
    (("event",), events.shaped),
    (("backend", "expected"), lambdas.returned),
    (("expected",), controlplane.exported),
)


def translate(members, bed, definitions_of_file):
    """Adds what the case needs to the testbed and returns its check: a function without arguments that returns differences.

    Raises Later or Unclear where there is none."""
    case = Fields(members)
    if "definition" in case:
        check = definitions.defined(case, bed, definitions_of_file)
    elif services.is_service_call(members):
        check = services.called(case, bed)
    else:
        found = next((shape for names, shape in SHAPES if all(n in case for n in names)), None)
        if not found:
            raise Unclear("nothing says what is expected")
        check = found(case, bed)
    if left := case.left():
        raise Unclear(f"no translation for {', '.join(left)}")
    return check
