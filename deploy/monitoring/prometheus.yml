# /etc/prometheus/prometheus.yml, or its parts in yours.
global:
  scrape_interval: 15s

rule_files: [kvnode.rules.yml]

scrape_configs:
  - job_name: kvnode
    # With TLS and tokens (kvnode token create prometheus --role read):
    # scheme: https
    # tls_config: { ca_file: /etc/prometheus/kvnode-ca.pem }
    # authorization: { credentials_file: /etc/prometheus/kvnode-token }
    static_configs:
      - targets: ["db1:5000", "db2:5000", "db3:5000"]
