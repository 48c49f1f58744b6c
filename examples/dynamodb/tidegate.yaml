# A CRUD API on DynamoDB without a function (`make run-dynamodb`).
# In a copy of this folder, start it with:
#   # This needs the Python packages moto[server] and awscli.
#   export AWS_ACCESS_KEY_ID=example AWS_SECRET_ACCESS_KEY=example AWS_DEFAULT_REGION=us-east-1
#   moto_server --port 5000 &
#   curl --silent --retry 20 --retry-delay 1 --retry-connrefused --output /dev/null http://127.0.0.1:5000/moto-api/
#   aws --endpoint-url http://127.0.0.1:5000 dynamodb create-table --cli-input-json file://table.json
#   tidegate run
node: { name: notes, data: "${EXAMPLE_DATA:-var}/notes", workers: 1 }
listeners: [{ address: "127.0.0.1:${LISTEN:-8080}" }]
admin: { listen: "127.0.0.1:${ADMIN:-9901}" }

# moto stands in for AWS. To use a real table, remove this line and run
# `aws dynamodb create-table --cli-input-json file://table.json`.
aws: { endpoint: "http://127.0.0.1:${UPSTREAM_1:-5000}" }

apis:
  - openapi: notes.yaml
    stages:
      v1: { variables: { table: notes } }
