# The pet store (`make run-petstore`): a document made for AWS API Gateway, served as it is. What AWS keeps beside a document stands here.
# docs/reference/configuration.md explains every key. In a copy of this folder, start it with:
#   tidegate origin --listen 127.0.0.1:9001 &
#   tidegate run
node: { name: "${NODE:-petstore}", data: "${EXAMPLE_DATA:-var}/${NODE:-petstore}", workers: 1 }
listeners: [{ address: "127.0.0.1:${LISTEN:-8080}" }]
admin: { listen: "127.0.0.1:${ADMIN:-9901}" }

apis:
  - openapi: petstore.yaml
    stages:
      # http://127.0.0.1:8080/prod/pets; at AWS it would be https://….amazonaws.com/prod/pets.
      prod:
        variables: { inventory: "127.0.0.1:${UPSTREAM_1:-9001}", currency: USD }
        # One client in ten meets the next release first. Who sends X-Client stays with what it has met.
        canary: { percent: 10, sticky: X-Client }
