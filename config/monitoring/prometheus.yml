# Three boards, scraped through their API servers. `token` and `ca.crt` lie beside this file: docs/how-to/monitoring.md has the two commands.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files:
  - alerts.yml

# Who passes the alerts on, if you have one.
# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: [127.0.0.1:9093]

scrape_configs:
  - job_name: kubernetes-apiserver
    scheme: https
    authorization:
      credentials_file: token
    tls_config:
      ca_file: ca.crt
    static_configs:
      - targets: [192.168.1.11:6444]
        labels: {instance: board-1, cluster: home}
      - targets: [192.168.1.12:6444]
        labels: {instance: board-2, cluster: home}
      - targets: [192.168.1.13:6444]
        labels: {instance: board-3, cluster: home}
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: (etcd|grpc)_.+
        action: drop

  # The etcd member is in the same process. It has a job of its own because etcd's published rules look for one.
  - job_name: etcd
    scheme: https
    authorization:
      credentials_file: token
    tls_config:
      ca_file: ca.crt
    static_configs:
      - targets: [192.168.1.11:6444]
        labels: {instance: board-1, cluster: home}
      - targets: [192.168.1.12:6444]
        labels: {instance: board-2, cluster: home}
      - targets: [192.168.1.13:6444]
        labels: {instance: board-3, cluster: home}
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: (etcd|grpc|process)_.+
        action: keep
