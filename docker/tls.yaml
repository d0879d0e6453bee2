# Turns on TLS for clients and between nodes. Apply it over compose.yaml:
#
#   docker compose -f compose.yaml -f docker/tls.yaml up -d --wait
#   docker compose cp kvorum-1:/certificates/ca.pem .
#   curl --cacert ca.pem https://localhost:8090/readyz
#
# The first start generates a CA and a certificate in a separate volume. A later start renews the certificate if it
# expires within two months, and running nodes reload it. See src/docs/tls.md.

x-tls: &tls
  depends_on:
    certificates:
      condition: service_completed_successfully
  environment:
    KVORUM_HTTP__TLS_CERT_FILE: /certificates/cert.pem
    KVORUM_HTTP__TLS_KEY_FILE: /certificates/key.pem
    KVORUM_RESP__TLS_CERT_FILE: /certificates/cert.pem
    KVORUM_RESP__TLS_KEY_FILE: /certificates/key.pem
    KVORUM_PEER__TLS_CERT_FILE: /certificates/cert.pem
    KVORUM_PEER__TLS_KEY_FILE: /certificates/key.pem
    KVORUM_PEER__TLS_CA_FILE: /certificates/ca.pem
    # For commands inside of the containers.
    KVORUM_URL: https://localhost:8080
    KVORUM_CA: /certificates/ca.pem
  volumes: ["certificates:/certificates:ro"]

services:
  certificates:
    image: ${KVORUM_IMAGE:-kvorum}
    pull_policy: never
    command:
      - generate
      - certificates
      - /secrets
      - --host=localhost,127.0.0.1,kvorum,kvorum-proxy,kvorum-1,kvorum-2,kvorum-3,kvorum-4,kvorum-5
      - --host=shard1,shard1-1,shard1-2,shard1-3
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 64m
    healthcheck:
      disable: true
    # The user of the image may write here.
    volumes: ["certificates:/secrets"]

  kvorum-1: *tls
  kvorum-2: *tls
  kvorum-3: *tls
  kvorum-4: *tls
  kvorum-5: *tls
  shard1-1: *tls
  shard1-2: *tls
  shard1-3: *tls

  load:
    depends_on:
      certificates:
        condition: service_completed_successfully
    environment:
      KVORUM_URL: https://kvorum-1:8080,https://kvorum-2:8080,https://kvorum-3:8080
      KVORUM_CA: /certificates/ca.pem
    volumes: ["certificates:/certificates:ro"]

volumes:
  certificates:
