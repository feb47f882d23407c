# Start each node with --metrics-addr, so that Prometheus can reach it.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: minicloud
    static_configs:
      - targets: ["192.0.2.1:9323", "192.0.2.2:9323", "192.0.2.3:9323"]
