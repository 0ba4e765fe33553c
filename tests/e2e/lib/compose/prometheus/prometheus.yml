global:
  scrape_interval: 1s
  external_labels:
    edition: first
scrape_configs:
  - job_name: node
    static_configs:
      - targets: ["node-exporter:9100"]
