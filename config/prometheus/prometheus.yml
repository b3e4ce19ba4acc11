# Prometheus for the bookshop of config/cluster.toml, on the same machine: prometheus --config.file=config/prometheus/prometheus.yml
# See docs/observe.md if Prometheus runs as a different user or on another machine.

global:
  scrape_interval: 15s

rule_files: ["alerts.yml"]

scrape_configs:
  - job_name: bookshop
    # authorization: { credentials_file: /etc/prometheus/bookshop-token }
    static_configs:
      # Label each host with its name instead of its address.
      - { targets: ["127.0.0.1:9101"], labels: { instance: alpha } }
      - { targets: ["127.0.0.1:9102"], labels: { instance: beta } }
      - { targets: ["127.0.0.1:9103"], labels: { instance: gamma } }
