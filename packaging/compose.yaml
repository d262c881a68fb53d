# Three nodes on one machine, on 127.0.0.1:9077 to 9079. Run in this file's directory:
#   echo "MNEME_API_KEY=$(openssl rand -hex 32)" > .env
#   docker compose up --wait
# `docker compose down` keeps the data; add --volumes to delete it.
name: mneme

x-container: &container
  image: ${MNEME_IMAGE:-mneme:0.8.0}
  # The image comes from `docker load`. A registry image with this name would belong to a third party.
  pull_policy: ${MNEME_PULL_POLICY:-never}
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  depends_on:
    certs:
      condition: service_completed_successfully
  # Each service appends its node id and its certificate through `command`.
  entrypoint:
    - /usr/bin/mneme
    - serve
    - --data-dir=/var/lib/mneme/${MNEME_DIRECTORY:-data}
    - --host=0.0.0.0
    # Clients need the key, and no certificate.
    - --allow-plain=clients
    - --api-key-file=/run/secrets/mneme-key
    - --raft-host=0.0.0.0
    - --peer=1=mneme-1:9177
    - --peer=2=mneme-2:9177
    - --peer=3=mneme-3:9177
    - --discover=mneme-1:9077,mneme-2:9077,mneme-3:9077
    # With `replace`, a node whose volume was lost takes the place of the member at its address.
    - --if-lost=${MNEME_IF_LOST:-wait}
  secrets: [mneme-key]
  # Used by the health check and by `docker compose exec mneme-1 mneme …`.
  environment:
    MNEME_API_KEY: ${MNEME_API_KEY:?write it into .env, as the top of compose.yaml shows}
    MNEME_ENDPOINTS: 127.0.0.1:9077
    # The URL that `mneme model use --endpoint` may choose, and its key. Both are optional.
    MNEME_EMBEDDING_ENDPOINT: ${MNEME_EMBEDDING_ENDPOINT:-}
    MNEME_EMBEDDING_KEY: ${MNEME_EMBEDDING_KEY:-}
  # A read needs a leader, so this check passes once the cluster is available.
  healthcheck:
    test: [CMD, /usr/bin/mneme, list, --limit=1, --namespace=health-check, --timeout=3]
    interval: 5s
    timeout: 5s
    start_period: 60s
  restart: unless-stopped
  stop_grace_period: 60s

services:
  # Creates the certificates by which the nodes know each other, unless they exist. The spare ids are for replacements.
  certs:
    <<: *container
    command:
      - certs
      - create
      - --directory=/var/lib/mneme/certs
      - --nodes=mneme-1,mneme-2,mneme-3
      - --clients
      - ""
      - --spare-ids=50
      - --days=36500
    network_mode: none
    volumes: ["certs:/var/lib/mneme"]
  mneme-1:
    <<: *node
    command: [--node-id=1, --certs=/etc/mneme/certs/node-1]
    ports: ["127.0.0.1:9077:9077"]
    volumes: ["data-1:/var/lib/mneme", "certs:/etc/mneme:ro"]
  mneme-2:
    <<: *node
    command: [--node-id=2, --certs=/etc/mneme/certs/node-2]
    ports: ["127.0.0.1:9078:9077"]
    volumes: ["data-2:/var/lib/mneme", "certs:/etc/mneme:ro"]
  mneme-3:
    <<: *node
    command: [--node-id=3, --certs=/etc/mneme/certs/node-3]
    ports: ["127.0.0.1:9079:9077"]
    volumes: ["data-3:/var/lib/mneme", "certs:/etc/mneme:ro"]

secrets:
  mneme-key:
    environment: MNEME_API_KEY

volumes:
  certs:
  data-1:
  data-2:
  data-3:
