# Three nodes, a probe, Prometheus and Grafana on one machine: see docs/operating/containers.md.
#
# It is for trials: the nodes share a machine, and a volume with all certificates.
name: phantomdb

x-phantom: &phantom
  image: phantomdb
  pull_policy: never # it is built from the Dockerfile
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]

x-node: &node
  <<: *phantom
  environment:
    PHANTOMDB_DATA: /data/node
    PHANTOMDB_LISTEN: 0.0.0.0:7400
    PHANTOMDB_JOIN: db1:7400,db2:7400,db3:7400
    PHANTOMDB_USERS: /run/secrets/users
    PHANTOMDB_HARDENED: "true"
    PHANTOMDB_SQL: 0.0.0.0:5432
    PHANTOMDB_HTTP: 0.0.0.0:7480
    PHANTOMDB_HTTP_OPEN: "true"
  secrets: [users]
  mem_limit: 2g # without a limit, each node would take half of the machine
  stop_grace_period: 60s # longer than --drain

services:
  cert: # only for docker compose run
    <<: *phantom
    profiles: [setup]
    restart: "no"
    entrypoint: [/phantom, cert, --certs=/data]
    volumes: ["certs:/data"]

  db1:
    <<: *node
    # --new creates a cluster only if the volume is empty and no other node answers.
    command: [serve, "--advertise=db1:7400", --certs=/certs/node1, --new]
    volumes: ["db1:/data", "certs:/certs:ro"]
    ports: ["127.0.0.1:5432:5432", "127.0.0.1:7480:7480"]
  db2:
    <<: *node
    command: [serve, "--advertise=db2:7400", --certs=/certs/node2]
    volumes: ["db2:/data", "certs:/certs:ro"]
    ports: ["127.0.0.1:5433:5432", "127.0.0.1:7481:7480"]
  db3:
    <<: *node
    command: [serve, "--advertise=db3:7400", --certs=/certs/node3]
    volumes: ["db3:/data", "certs:/certs:ro"]
    ports: ["127.0.0.1:5434:5432", "127.0.0.1:7482:7480"]

  probe:
    <<: *phantom
    command: [probe, "db1:5432", "db2:5432", "db3:5432", "--http=0.0.0.0:7490", --http-open]
    environment:
      PGUSER: phantom
      PGPASSWORD: ${PGPASSWORD:?}

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    command: [--config.file=/etc/prometheus/prometheus.yaml, --storage.tsdb.path=/prometheus, "--web.listen-address=0.0.0.0:9090"]
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yaml:ro
      - ./alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]

  grafana:
    image: grafana/grafana:12.1.1
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true" # as a viewer
      GF_SECURITY_ADMIN_PASSWORD: ${PGPASSWORD:?}
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/phantomdb.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
    volumes:
      - ./grafana/datasource.yaml:/etc/grafana/provisioning/datasources/phantomdb.yaml:ro
      - ./grafana/provider.yaml:/etc/grafana/provisioning/dashboards/phantomdb.yaml:ro
      - ./grafana/dashboard.json:/etc/grafana/dashboards/phantomdb.json:ro
    ports: ["127.0.0.1:3000:3000"]

secrets:
  users:
    file: ./users

volumes:
  certs:
  db1:
  db2:
  db3:
  prometheus:
