services:
  prometheus:
    image: prom/prometheus:v2
    container_name: prometheus
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
    ports:
      - 9090:9090
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - prom_data:/prometheus

  node-exporter:
    image: prom/node-exporter:v1
    command:
      - --collector.disable-defaults
      - --collector.textfile
      - --collector.textfile.directory=/textfiles
    tmpfs: /textfiles:mode=1777
    expose:
      - 9100

volumes:
  prom_data:
