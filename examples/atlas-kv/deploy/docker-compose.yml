# Three nodes of Atlas KV on this machine: `docker compose up -d` here or in the folder above. Nothing else is needed.
# Redis is on ports 6379, 6380 and 6381, and HTTP on 8080, 8180 and 8280, reachable from this machine only.
# `COMPOSE_PROFILES=monitoring docker compose up -d` adds Grafana on port 3000, Prometheus on 9099 and Jaeger on 16686, and turns on tracing
# in the nodes. The --profile flag alone would not turn it on.
x-image: &image
  build:
    context: ../../..
    dockerfile: examples/atlas-kv/deploy/Dockerfile

x-node: &node
  <<: *image
  restart: unless-stopped
  depends_on:
    secret:
      condition: service_completed_successfully
  environment:
    ATLAS_DATA_DIR: /data
    ATLAS_LISTEN: ":6379"
    ATLAS_HTTP: ":8080"
    ATLAS_RAFT_LISTEN: ":7000"
    ATLAS_RAFT_PEERS: node-1:helios-node1:7000,node-2:helios-node2:7000,node-3:helios-node3:7000
    ATLAS_RAFT_SECRET_FILE: /secret/raft
    # To a container, this machine is not a loopback client. This is safe only while the ports are published on 127.0.0.1.
    ATLAS_PROTECTED_MODE: "false"
  # Where the traces go, if anywhere.
  env_file: "monitoring/nodes.${COMPOSE_PROFILES:-alone}.env"

services:
  # Generates, once, the secret that encrypts traffic between the nodes.
  secret:
    <<: *image
    command:
      - sh
      - -ec
      - |
        test -s /secret/raft && exit
        umask 077
        head -c 32 /dev/urandom | base64 > /secret/new
        mv /secret/new /secret/raft
    volumes:
      - secret:/secret

  # --announce is where clients on this machine find the node. For clients on other machines, first replace ATLAS_PROTECTED_MODE with a
  # password, then put this machine's name there and open the ports below to them.
  helios-node1:
    <<: *node
    command: /app/helios-atlasd --raft-node-id=node-1 --raft-addr=helios-node1:7000 --announce=127.0.0.1:6379
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:8080:8080"]
    volumes: ["node1-data:/data", "secret:/secret:ro"]

  helios-node2:
    <<: *node
    command: /app/helios-atlasd --raft-node-id=node-2 --raft-addr=helios-node2:7000 --announce=127.0.0.1:6380
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:8180:8080"]
    volumes: ["node2-data:/data", "secret:/secret:ro"]

  helios-node3:
    <<: *node
    command: /app/helios-atlasd --raft-node-id=node-3 --raft-addr=helios-node3:7000 --announce=127.0.0.1:6381
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:8280:8080"]
    volumes: ["node3-data:/data", "secret:/secret:ro"]

  # Not 9090, which the samples in `configs` use for the metrics of their first node.
  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [monitoring]
    restart: unless-stopped
    ports: ["127.0.0.1:9099:9090"]
    volumes: ["./monitoring:/etc/prometheus:ro", "prometheus-data:/prometheus"]

  # Anyone who can reach it can see everything without a password, so it listens on this machine only.
  grafana:
    image: grafana/grafana:12.3.1
    profiles: [monitoring]
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Editor
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
    ports: ["127.0.0.1:3000:3000"]
    volumes: ["./monitoring/grafana:/etc/grafana/provisioning:ro"]

  # Keeps the traces in memory.
  jaeger:
    image: jaegertracing/jaeger:2.17.0
    profiles: [monitoring]
    restart: unless-stopped
    ports: ["127.0.0.1:16686:16686"]

volumes:
  secret:
  node1-data:
  node2-data:
  node3-data:
  prometheus-data:
