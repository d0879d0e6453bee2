# How the Prometheus of compose.yaml scrapes the nodes.

scrape_configs:
  - job_name: kvorum
    # All nodes that run bear this name, so that a fourth and a fifth are found too.
    dns_sd_configs:
      - names: [kvorum]
        type: A
        port: 9100
        refresh_interval: 5s
      # The nodes of the profile `shards`.
      - names: [shard1]
        type: A
        port: 9100
        refresh_interval: 5s
    # A container's address changes from one `up` to the next. Series named by it would exist twice for a while.
    metric_relabel_configs:
      - source_labels: [node]
        regex: (.+)
        target_label: instance
        replacement: node-$1
