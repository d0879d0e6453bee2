# OpenTelemetry collector of compose.yaml: takes the traces of the nodes and hands them to Tempo.
#
# It takes no metrics. Prometheus scrapes or receives them itself, and a second way would double every sum.

receivers:
  otlp:
    protocols:
      grpc:
        endpoint: 0.0.0.0:4317
      http:
        endpoint: 0.0.0.0:4318

# The nodes send spans in batches already.
processors:
  memory_limiter:
    check_interval: 1s
    limit_percentage: 75
    spike_limit_percentage: 20

exporters:
  otlp_grpc:
    endpoint: kvorum-tempo:4317
    tls:
      insecure: true

service:
  pipelines:
    traces:
      receivers: [otlp]
      processors: [memory_limiter]
      exporters: [otlp_grpc]
