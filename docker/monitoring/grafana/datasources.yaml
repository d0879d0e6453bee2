# Where Grafana finds metrics and traces. A `$$` stands for one `$`.

apiVersion: 1

datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: http://kvorum-prometheus:9090
    isDefault: true
    jsonData:
      httpMethod: POST
      prometheusType: Prometheus
      # As often as Prometheus scrapes.
      timeInterval: 5s

  - name: Tempo
    uid: tempo
    type: tempo
    access: proxy
    url: http://kvorum-tempo:3200
    jsonData:
      nodeGraph:
        enabled: true
      # A span leads to the figures of its node at that time.
      tracesToMetrics:
        datasourceUid: prometheus
        spanStartTimeShift: -2m
        spanEndTimeShift: 2m
        tags:
          - key: service.namespace
            value: kvorum_cluster
          - key: service.instance.id
            value: node
        queries:
          - name: Commands of the node
            query: sum by (command) (rate(kvorum_commands_total{$$__tags}[1m]))
          - name: Slowest syncs of the node
            query: histogram_quantile(0.99, sum by (le) (rate(kvorum_wal_fsync_duration_seconds_bucket{$$__tags}[1m])))
