# Used by ../docker-compose.yml. For other machines, change the targets; one job is one cluster.
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: atlas
    static_configs:
      - targets: ["helios-node1:8080", "helios-node2:8080", "helios-node3:8080"]
