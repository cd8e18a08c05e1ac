apiVersion: 1
datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    url: http://prometheus:9090
    isDefault: true
    jsonData:
      # Same as scrape_interval.
      timeInterval: 5s
  - name: Jaeger
    uid: jaeger
    type: jaeger
    url: http://jaeger:16686
