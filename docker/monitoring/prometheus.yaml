# Prometheus of compose.yaml: the metrics of all nodes, and the alerts.

global:
  scrape_interval: 5s
  evaluation_interval: 15s
  # Every alert carries these labels to Alertmanager. Add your own here.
  external_labels:
    kvorum_runbooks: ${KVORUM_RUNBOOK_URL}

rule_files: [/etc/prometheus/rules.yaml]

# scrape.yaml is mounted here, unless the nodes push their metrics.
scrape_config_files: [/etc/prometheus/scrape-*.yaml]

alerting:
  # The annotation `runbook_url` has this label already.
  alert_relabel_configs:
    - {action: labeldrop, regex: kvorum_runbooks}
