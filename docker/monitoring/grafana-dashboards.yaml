apiVersion: 1
providers:
  - name: RecoverKV
    type: file
    options: { path: /etc/grafana/dashboards }
