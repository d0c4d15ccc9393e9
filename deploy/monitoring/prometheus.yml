# Use as /etc/prometheus/prometheus.yml, or merge it into yours.
global:
  scrape_interval: 15s

rule_files: [kvnode.rules.yml]

scrape_configs:
  # One job for each group or partitioned cluster (controller and workers together). The rules
  # expect job names that start with "kvnode".
  - job_name: kvnode
    # With TLS and tokens (kvnode token create prometheus --role read):
    # scheme: https
    # tls_config: { ca_file: /etc/prometheus/kvnode-ca.pem }
    # authorization: { credentials_file: /etc/prometheus/kvnode-token }
    static_configs:
      - targets: ["db1:5000", "db2:5000", "db3:5000"]
