# A pet store as one writes it for AWS API Gateway: OpenAPI 3, and in `x-amazon-apigateway-…` what the gateway does. Behind it stands an
# older inventory service with words of its own; here `tidegate origin` plays it, which answers with what it was sent.
openapi: 3.0.1
info: { title: Petstore, version: "1.0" }

x-amazon-apigateway-request-validators:
  all: { validateRequestParameters: true, validateRequestBody: true }
x-amazon-apigateway-request-validator: all

paths:
  /pets:
    # A mock: no backend is asked. Its answer is a mapping template (docs/reference/openapi.md), which knows the request and the stage.
    get:
      parameters:
        - { name: type, in: query, schema: { type: string } }
      responses:
        "200": { description: Pets on sale, headers: { Access-Control-Allow-Origin: { schema: { type: string } } } }
      x-amazon-apigateway-integration:
        type: mock
        requestTemplates: { application/json: '{"statusCode": 200}' }
        responses:
          default:
            statusCode: "200"
            responseParameters: { method.response.header.Access-Control-Allow-Origin: "'*'" }
            responseTemplates:
              application/json: |
                #set($pets = [{"id": 1, "type": "dog", "price": 249.99}, {"id": 2, "type": "cat", "price": 124.99}])
                ## The canary of the stage sells fish already (tidegate.yaml).
                #if($context.isCanaryRequest)#set($done = $pets.add({"id": 3, "type": "fish", "price": 0.99}))#end
                #set($wanted = $input.params("type"))
                #set($found = [])
                #foreach($pet in $pets)
                #if($wanted == "" || $wanted == $pet.type)#set($done = $found.add($pet))#end
                #end
                {"currency": "$stageVariables.currency", "pets": [
                  #foreach($pet in $found){"id": $pet.id, "type": "$pet.type", "price": $pet.price}#if($foreach.hasNext), #end#end

                ]}

    # A request that fits its model goes to the inventory in the inventory's words, and its answer comes back in ours.
    post:
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/NewPet" } } }
      responses:
        "201": { description: Taken in, headers: { Access-Control-Allow-Origin: { schema: { type: string } } } }
        "502": { description: The inventory has failed }
      x-amazon-apigateway-integration:
        type: http
        httpMethod: PUT
        uri: http://${stageVariables.inventory}/anything/stock
        requestTemplates:
          application/json: |
            #set($pet = $input.path("$"))
            {"species": "$pet.type", "price": {"amount": $pet.price, "currency": "$stageVariables.currency"}}
        responses:
          # By the inventory's status: a regular expression that has to match all of it.
          5\d{2}: { statusCode: "502", responseTemplates: { application/json: '{"message": "The inventory is out of order"}' } }
          default:
            statusCode: "201"
            responseParameters: { method.response.header.Access-Control-Allow-Origin: "'*'" }
            responseTemplates:
              application/json: |
                #set($stock = $input.path("$.json"))
                {"message": "success", "pet": {"type": "$stock.species", "price": $stock.price.amount}}

    # Browsers ask before they let a page of another origin post.
    options:
      responses:
        "204":
          description: What pages of other origins may do
          headers:
            Access-Control-Allow-Origin: { schema: { type: string } }
            Access-Control-Allow-Methods: { schema: { type: string } }
            Access-Control-Allow-Headers: { schema: { type: string } }
      x-amazon-apigateway-integration:
        type: mock
        requestTemplates: { application/json: '{"statusCode": 204}' }
        responses:
          default:
            statusCode: "204"
            responseParameters:
              method.response.header.Access-Control-Allow-Origin: "'*'"
              method.response.header.Access-Control-Allow-Methods: "'GET,POST,OPTIONS'"
              method.response.header.Access-Control-Allow-Headers: "'Content-Type'"

  /pets/{petId}:
    # A proxy: request and answer pass as they are, but for what is said here.
    get:
      parameters:
        - { name: petId, in: path, required: true, schema: { type: string } }
      responses: { "200": { description: What the inventory knows of a pet } }
      x-amazon-apigateway-integration:
        type: http_proxy
        httpMethod: GET
        uri: http://${stageVariables.inventory}/anything/stock/{number}
        requestParameters:
          integration.request.path.number: method.request.path.petId
          integration.request.header.X-Stage: context.stage

components:
  schemas:
    NewPet:
      type: object
      required: [type, price]
      properties:
        type: { type: string, enum: [dog, cat, fish] }
        price: { type: number, minimum: 0, maximum: 500 }

# The gateway's own answers, where they should not be AWS's.
x-amazon-apigateway-gateway-responses:
  # Of a body that does not fit its model AWS says 400 and keeps the reason to itself.
  BAD_REQUEST_BODY:
    statusCode: 422
    responseParameters:
      gatewayresponse.header.X-Problem: context.error.validationErrorString
      gatewayresponse.header.Access-Control-Allow-Origin: "'*'"
  # AWS says 403 "Missing Authentication Token" of a path that an API does not have.
  MISSING_AUTHENTICATION_TOKEN:
    statusCode: 404
    responseTemplates: { application/json: '{"message": "There is no $context.httpMethod $context.path"}' }
  # For all that are not named here; without the field a browser would hide them from the page.
  DEFAULT_4XX: { responseParameters: { gatewayresponse.header.Access-Control-Allow-Origin: "'*'" } }
  DEFAULT_5XX: { responseParameters: { gatewayresponse.header.Access-Control-Allow-Origin: "'*'" } }
