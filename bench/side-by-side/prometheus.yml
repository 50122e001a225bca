# The benchmark writes the files of targets.
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s
rule_files: ["*rules.yml"]
alerting:
  alertmanagers:
    - static_configs: [{ targets: ["127.0.0.1:9093"] }]
scrape_configs:
  - job_name: node
    file_sd_configs: [{ files: [node.json] }]
  - job_name: frr
    file_sd_configs: [{ files: [frr.json] }]
  - job_name: ping
    metrics_path: /probe
    file_sd_configs: [{ files: [ping.json] }]
    relabel_configs:
      - { source_labels: [target], target_label: __param_target }
      - { source_labels: [module], target_label: __param_module }
