# See cluster-node1.yaml.
atlas:
  data_dir: "./data/node2"
  listen: "127.0.0.1:6380"
  aof_fsync: "every"
  snapshot_interval_time: "5m"

  raft:
    enabled: true
    node_id: "node-2"
    bind_addr: "127.0.0.1:7001"
    data_dir: "./data/node2/raft"
    heartbeat_timeout: "100ms"
    election_timeout: "500ms"

    peers:
      - id: "node-1"
        address: "127.0.0.1:7000"
      - id: "node-3"
        address: "127.0.0.1:7002"

gateway:
  listen: "127.0.0.1:8444"

observability:
  log_level: "info"
  metrics_port: "127.0.0.1:9091"
