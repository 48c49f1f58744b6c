"""What a REST API costs beyond a plain proxied request: 300 resources, a body validated against its model, a mapping template of 20
references, on a JSON POST of 1 KiB."""
import json

from works import SUBJECT, Row, beyond_in_turn, in_turns, per_request
from works_proxy_stage import PROXY_STAGE_WORKS

TEMPLATE = """#set($order = $input.path("$"))
{"id": $order.id, "customer": "$order.name", "total": $order.total, "tags": $input.json("$.tags"),
 "first": {"name": "$order.items[0].name", "count": $order.items[0].quantity, "price": $order.items[0].price},
 "second": {"name": "$order.items[1].name", "count": $order.items[1].quantity, "price": $order.items[1].price},
 "path": "$input.params('id')", "agent": "$context.identity.userAgent", "from": "$context.identity.sourceIp",
 "stage": "$context.stage", "api": "$context.apiId", "request": "$context.requestId", "method": "$context.httpMethod",
 "resource": "$context.resourcePath", "backend": "$stageVariables.backend"}"""
ORDER = {'type': 'object', 'required': ['id', 'name', 'items', 'total'], 'properties': {
    'id': {'type': 'integer'}, 'name': {'type': 'string', 'maxLength': 100}, 'total': {'type': 'number', 'minimum': 0},
    'tags': {'type': 'array', 'items': {'type': 'string'}}, 'items': {'type': 'array', 'minItems': 1, 'items': {
        'type': 'object', 'required': ['name', 'quantity'], 'properties': {
            'name': {'type': 'string'}, 'quantity': {'type': 'integer', 'minimum': 1}, 'price': {'type': 'number'},
            'note': {'type': 'string'}}}}}}
BODY = json.dumps({'id': 4711, 'name': 'Ada Lovelace', 'total': 129.5, 'tags': ['new', 'express', 'gift'], 'items': [
    {'name': f'article number {i}', 'quantity': i, 'price': i + 0.99, 'note': 'please wrap it as a present, thank you'}
    for i in range(1, 9)]})
STAGE = '/prod/orders/7'
PLAIN = '/plain/7'


def document(origin):
    """300 resources, of which one is measured."""
    def operation(integration, **more):
        return {'responses': {'200': {'description': 'ok'}}, 'x-amazon-apigateway-integration': integration, **more}
    mock = {'type': 'mock', 'requestTemplates': {'application/json': '{"statusCode": 200}'}, 'responses': {'default': {'statusCode': '200'}}}
    paths = {f'/resource{i}/{{id}}/part': {'get': operation(mock)} for i in range(1, 300)}
    paths['/orders/{id}'] = {'post': operation(
        {'type': 'http', 'httpMethod': 'POST', 'uri': f'http://127.0.0.1:{origin}/1k/7', 'requestTemplates': {'application/json': TEMPLATE},
         'responses': {'default': {'statusCode': '200'}}},
        parameters=[{'name': 'id', 'in': 'path', 'required': True, 'schema': {'type': 'string'}}],
        requestBody={'required': True, 'content': {'application/json': {'schema': {'$ref': '#/components/schemas/Order'}}}},
        **{'x-amazon-apigateway-request-validator': 'all'})}
    return {'openapi': '3.0.1', 'info': {'title': 'orders', 'version': '1'}, 'paths': paths, 'components': {'schemas': {'Order': ORDER}},
            'x-amazon-apigateway-request-validators': {'all': {'validateRequestBody': True, 'validateRequestParameters': True}}}


def stage(bench):
    """The same load by way of the API and plainly proxied, at two gateways alike; the sample is what the first costs beyond the second."""
    with open(bench.settings.path('orders.json'), 'w') as f:
        json.dump(document(bench.house.origin_port), f)
    gateways, pair = [], ()
    if SUBJECT in bench.names:
        api = f'  - {{ openapi: {bench.settings.path("orders.json")}, hosts: [localhost], stages: {{ prod: {{ variables: {{ backend: a }} }} }} }}'
        pair = tuple(bench.house.start(SUBJECT, f'tidegate-{name}', apis=api) for name in ('stage', 'stage-too'))
        pair[0].name = SUBJECT
        gateways.append(pair[0])
    if 'envoy' in bench.names:
        gateways.append(bench.house.start('envoy-lua'))
        gateways.append(bench.gateway('envoy'))

    def post(gateway, path, host):
        return bench.client.post(gateway.url(path), host, BODY, 1)

    def sample(gateway):
        if gateway.name != SUBJECT:
            return per_request(gateway, lambda: post(gateway, PLAIN, '127.0.0.1'))
        return beyond_in_turn(pair, lambda g: post(g, STAGE, 'localhost'), lambda g: post(g, PLAIN, '127.0.0.1'))
    row = Row('stage', 'REST API with 300 resources, validator and template: added to a plain POST of 1 KiB (Envoy: the whole request)',
              'us CPU', 15, 'value')
    yield in_turns(bench, row, gateways, sample)


STAGE_WORKS = {'stage': stage, **PROXY_STAGE_WORKS}
