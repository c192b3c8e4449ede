# Prometheus's configuration in compose.monitoring.yaml.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: recoverkv
    static_configs:
      - targets: ["node1:14061", "node2:14061", "node3:14061"]
