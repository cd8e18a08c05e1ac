# A single node. From this folder's parent: bin/helios-atlasd --config configs/default.yaml
# Commented-out values are the defaults, unless noted otherwise. Flags and environment variables override this file.
# --check-config reports problems in it, and --print-config shows the resulting settings.
atlas:
  data_dir: "./data/single"
  listen: "127.0.0.1:6379" # Redis clients; ":6379" for all interfaces, with a password and TLS
  # snapshot_interval_cmds: 10000   # entries between two snapshots
  # snapshot_interval_time: "off"   # or "5m"

  raft:
    enabled: false # true, with node_id and peers, for a cluster: see cluster-node1.yaml
    # heartbeat_timeout: "100ms"
    # election_timeout: "500ms"

gateway:
  listen: "127.0.0.1:8080" # HTTP; "off" leaves it out, as it is without this line

# security:
#   requirepass_file: "./passwords" # no default, like the keys below
#   tls_cert: "./node.crt"
#   tls_key: "./node.key"
#   tls_ca: "./ca.crt"

observability:
  log_level: "info"
