# Receives logs over OTLP, and sends them to the view of schema.sql.
receivers:
  otlp:
    protocols:
      http:
        endpoint: "127.0.0.1:4318"
exporters:
  otlphttp:
    logs_endpoint: "http://localhost:4001/db/rows/otlp"
    encoding: json
service:
  pipelines:
    logs:
      receivers: [otlp]
      exporters: [otlphttp]
