# One of three nodes on one machine. Run from this folder's parent, each in its own terminal:
#   bin/helios-atlasd --config configs/cluster-node1.yaml
#   bin/helios-atlasd --config configs/cluster-node2.yaml
#   bin/helios-atlasd --config configs/cluster-node3.yaml
# On three machines, put their addresses in bind_addr and the peers, and add certificates or raft_secret_file to security.
atlas:
  data_dir: "./data/node1"
  listen: "127.0.0.1:6379"
  aof_fsync: "every"
  snapshot_interval_time: "5m"

  raft:
    enabled: true
    node_id: "node-1"
    bind_addr: "127.0.0.1:7000"
    data_dir: "./data/node1/raft"
    heartbeat_timeout: "100ms"
    election_timeout: "500ms"

    peers:
      - id: "node-2"
        address: "127.0.0.1:7001"
      - id: "node-3"
        address: "127.0.0.1:7002"

gateway:
  listen: "127.0.0.1:8443"

observability:
  log_level: "info"
  metrics_port: "127.0.0.1:9090"
