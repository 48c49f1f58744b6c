# Three nodes on one machine, at ports 8080 to 8082. The web page is at http://127.0.0.1:9901/ui; its password is ADMIN_TOKEN.
#
#   export CLUSTER_KEY=$(docker run --rm tidegate keys generate) ADMIN_TOKEN=$(docker run --rm tidegate keys generate)
#   docker compose -f packaging/compose.yaml up
#
# If Docker does not find a loaded image, first run: docker tag localhost/tidegate tidegate
x-node: &node
  image: ${TIDEGATE_IMAGE:-tidegate}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 70s
  environment:
    CLUSTER_KEY: ${CLUSTER_KEY:?set CLUSTER_KEY to the output of tidegate keys generate}
    ADMIN_TOKEN: ${ADMIN_TOKEN:?set ADMIN_TOKEN to a secret}
  configs: [{ source: tidegate, target: /etc/tidegate/tidegate.yaml }]
  healthcheck: { test: [CMD, tidegate, healthcheck], interval: 5s }

services:
  edge-1:
    <<: *node
    hostname: edge-1
    ports: ["8080:8080", "127.0.0.1:9901:9901"]
    volumes: ["edge-1:/var/lib/tidegate"]
  edge-2:
    <<: *node
    hostname: edge-2
    ports: ["8081:8080"]
    volumes: ["edge-2:/var/lib/tidegate"]
  edge-3:
    <<: *node
    hostname: edge-3
    ports: ["8082:8080"]
    volumes: ["edge-3:/var/lib/tidegate"]

configs:
  tidegate: { file: ./compose-node.yaml }

volumes:
  edge-1:
  edge-2:
  edge-3:
