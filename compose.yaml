# Three nodes, built from source, on localhost:4001, 4003 and 4005: docker compose up --build
x-node: &node
  build: .
  command: [-bootstrap-expect, "3", -join, "node1:4002,node2:4002,node3:4002"]
  restart: unless-stopped
  stop_grace_period: 30s

services:
  node1:
    <<: *node
    hostname: node1
    environment: {HTTP_ADV_ADDR: "localhost:4001"}
    ports: ["127.0.0.1:4001:4001"]
    volumes: ["node1:/rqlite/file"]
  node2:
    <<: *node
    hostname: node2
    environment: {HTTP_ADV_ADDR: "localhost:4003"}
    ports: ["127.0.0.1:4003:4001"]
    volumes: ["node2:/rqlite/file"]
  node3:
    <<: *node
    hostname: node3
    environment: {HTTP_ADV_ADDR: "localhost:4005"}
    ports: ["127.0.0.1:4005:4001"]
    volumes: ["node3:/rqlite/file"]

volumes:
  node1:
  node2:
  node3:
