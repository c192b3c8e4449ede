# Adds Prometheus (http://127.0.0.1:9090) and Grafana (http://127.0.0.1:3000) to the cluster of compose.yaml:
#   docker compose -f docker/compose.yaml -f docker/compose.monitoring.yaml up -d --build --wait
# It is meant for a trial: anybody on this machine may view the dashboard, and no Alertmanager delivers the alerts.
x-http: &http
  environment:
    RECOVERKV_HTTP_HOST: 0.0.0.0
    RECOVERKV_HTTP_TLS: "off"

services:
  node1: *http
  node2: *http
  node3: *http

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./monitoring/prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./monitoring/alerts.yaml:/etc/prometheus/alerts.yaml:ro

  grafana:
    image: grafana/grafana:12.1.0
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/recoverkv.json
    volumes:
      - ./monitoring/dashboard.json:/etc/grafana/dashboards/recoverkv.json:ro
      - ./monitoring/grafana-dashboards.yaml:/etc/grafana/provisioning/dashboards/recoverkv.yaml:ro
      - ./monitoring/grafana-datasources.yaml:/etc/grafana/provisioning/datasources/prometheus.yaml:ro
