# One file for all nodes of a cluster. Run from this folder's parent, each in its own terminal:
#   bin/helios-atlasd --config configs/raft.yaml --raft-node-id node1
#   bin/helios-atlasd --config configs/raft.yaml --raft-node-id node2
#   bin/helios-atlasd --config configs/raft.yaml --raft-node-id node3
# Each node gets its own directory under data_dir and wal_dir. Nodes on the same machine also get different ports: 6379, 6380 and 6381 for
# Redis clients, and 8080, 8180 and 8280 for HTTP.
cluster:
  nodes:
    - id: "node1"
      address: "localhost:8081"
    - id: "node2"
      address: "localhost:8082"
    - id: "node3"
      address: "localhost:8083"

raft:
  election_timeout: "150ms"
  heartbeat_interval: "50ms"
  snapshot_interval: "1000" # entries between two snapshots; with a unit it is time, as in "5m"
  # log_compaction_threshold: "10000" # entries kept in the log after a snapshot; by default, more for a large state

storage:
  data_dir: "./data"
  wal_dir: "./wal"
  sync_writes: true

api:
  http_port: 8080
