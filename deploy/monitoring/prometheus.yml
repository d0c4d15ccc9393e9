# Use as /etc/prometheus/prometheus.yml, or merge it into yours.
global:
  scrape_interval: 15s

rule_files: [kvnode.rules.yml]

scrape_configs:
  # One job for each group or partitioned cluster (controller and workers together). The rules
  # expect job names that start with "kvnode".
  - job_name: kvnode
    # A file with the password, or with a token (kvnode token create prometheus --role read):
    # authorization: { credentials_file: /etc/prometheus/kvnode-token }
    # With TLS:
    # scheme: https
    # tls_config: { ca_file: /etc/prometheus/kvnode-ca.pem }
    static_configs:
      - targets: ["db1:5000", "db2:5000", "db3:5000"]
