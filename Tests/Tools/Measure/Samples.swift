// Owns what is measured: a document of 300 resources, a large route table, a body of 1 KiB and a template with 20 references.
import Gateway
import Runtime

enum Samples {
  /// 1 KiB of JSON.
  static let body: [UInt8] = {
    let items = (1...8).map {
      #"{"name":"article number \#($0)","quantity":\#($0),"price":\#($0).99,"note":"please wrap it as a present, thank you"}"#
    }
    let text =
      #"{"id":4711,"name":"Ada Lovelace","total":129.5,"tags":["new","express","gift"],"items":[\#(items.joined(separator: ","))]}"#
    return Array(text.utf8)
  }()

  /// Twenty references into the body, the request and its context.
  static let template = """
    #set($order = $input.path("$"))
    {"id": $order.id, "customer": "$order.name", "total": $order.total, "tags": $input.json("$.tags"),
     "first": {"name": "$order.items[0].name", "count": $order.items[0].quantity, "price": $order.items[0].price},
     "second": {"name": "$order.items[1].name", "count": $order.items[1].quantity, "price": $order.items[1].price},
     "path": "$input.params('id')", "agent": "$context.identity.userAgent", "from": "$context.identity.sourceIp",
     "stage": "$context.stage", "api": "$context.apiId", "request": "$context.requestId", "method": "$context.httpMethod",
     "resource": "$context.resourcePath", "backend": "$stageVariables.backend"}
    """

  /// 300 resources; `POST /orders/{id}` has a validator with a model, and a request template.
  static let definition: JSONValue = {
    let mock: JSONValue = [
      "responses": ["200": ["description": "ok"]],
      "x-amazon-apigateway-integration": [
        "type": "mock", "requestTemplates": ["application/json": #"{"statusCode": 200}"#], "responses": ["default": ["statusCode": "200"]],
      ],
    ]
    let identifier: JSONValue = ["name": "id", "in": "path", "required": true, "schema": ["type": "string"]]
    let order: JSONValue = [
      "parameters": [identifier], "x-amazon-apigateway-request-validator": "all",
      "requestBody": ["required": true, "content": ["application/json": ["schema": ["$ref": "#/components/schemas/Order"]]]],
      "responses": ["200": ["description": "ok"]],
      "x-amazon-apigateway-integration": [
        "type": "http", "httpMethod": "POST", "uri": "http://127.0.0.1:9000/1k/7",
        "requestTemplates": ["application/json": .string(template)],
        "responses": ["default": ["statusCode": "200"]],
      ],
    ]
    var paths = (1..<300).map { JSONMember("/resource\($0)/{id}/part", ["get": mock]) }
    paths.append(JSONMember("/orders/{id}", ["post": order]))
    return [
      "openapi": "3.0.1", "info": ["title": "orders", "version": "1"], "paths": .object(paths),
      "x-amazon-apigateway-request-validators": ["all": ["validateRequestBody": true, "validateRequestParameters": true]],
      "components": ["schemas": ["Order": model]],
    ]
  }()

  private static let model: JSONValue = [
    "type": "object", "required": ["id", "name", "items", "total"],
    "properties": [
      "id": ["type": "integer"], "name": ["type": "string", "maxLength": 100], "total": ["type": "number", "minimum": 0],
      "tags": ["type": "array", "items": ["type": "string"]],
      "items": [
        "type": "array", "minItems": 1,
        "items": [
          "type": "object", "required": ["name", "quantity"],
          "properties": [
            "name": ["type": "string"], "quantity": ["type": "integer", "minimum": 1], "price": ["type": "number"],
            "note": ["type": "string"],
          ],
        ],
      ],
    ],
  ]

  static let smallSchema: JSONValue = [
    "type": "object", "required": ["id", "kind", "price", "tags", "owner"], "additionalProperties": false,
    "properties": [
      "id": ["type": "integer", "minimum": 1], "kind": ["enum": ["dog", "cat"]], "price": ["type": "number", "multipleOf": 0.01],
      "tags": ["type": "array", "maxItems": 5, "uniqueItems": true, "items": ["type": "string", "maxLength": 8]],
      "owner": ["$ref": "#/definitions/owner"], "note": ["anyOf": [["type": "null"], ["type": "string"]]],
    ],
    "definitions": ["owner": ["type": "object", "properties": ["name": ["type": "string", "minLength": 1]]]],
  ]
}
