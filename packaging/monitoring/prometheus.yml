# Use one scrape job per cluster. The alerts expect the job name to begin with "mneme".
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: mneme
    # If authentication is required, use a key file whose key has the role "monitor" in all namespaces (**):
    #   authorization: {credentials_file: /etc/prometheus/mneme.key}
    # With TLS:
    #   scheme: https
    #   tls_config: {ca_file: /etc/prometheus/mneme/ca.crt}
    static_configs:
      - targets: ["127.0.0.1:9077", "127.0.0.1:9078", "127.0.0.1:9079"]

  # If mneme-index runs, use one job for the instances that feed one cluster. Its name must begin with "mneme-index".
  # - job_name: mneme-index
  #   static_configs:
  #     - targets: ["127.0.0.1:9277"]
