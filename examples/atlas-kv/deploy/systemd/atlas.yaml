# Settings for helios-atlasd.service: /etc/helios/atlas.yaml, the same file on all three machines. Each finds itself in the list by its host
# name. The secret and the clients' password must also be the same on all of them:
#   cd /etc/helios && umask 077 && openssl rand -base64 32 > raft-secret && openssl rand -hex 32 > passwords && chown helios raft-secret passwords
cluster:
  nodes:
    - { id: "atlas-1", address: "atlas-1.example.com:7000" }
    - { id: "atlas-2", address: "atlas-2.example.com:7000" }
    - { id: "atlas-3", address: "atlas-3.example.com:7000" }

atlas:
  data_dir: "/var/lib/helios"
  listen: ":6379" # Redis clients
  raft:
    listen: ":7000" # a private address keeps Raft in a network of its own

gateway:
  listen: ":8080" # HTTP

security:
  raft_secret_file: "/etc/helios/raft-secret"
  requirepass_file: "/etc/helios/passwords"
