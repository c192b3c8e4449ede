# A three-node cluster with one volume per node. Run these commands from the root of the repository:
#   export RECOVERKV_SECRET=$(openssl rand -hex 16)    # authenticates the nodes; keep it for later starts
#   export RECOVERKV_TLS=off    # every user of this machine and every container in the network can access all keys
#   docker compose -f docker/compose.yaml up -d --build --wait
#   docker compose -f docker/compose.yaml exec node1 recoverkv status
#   docker compose -f docker/compose.yaml exec node1 curl -s 127.0.0.1:14061/status
# Clients must run inside the Compose network, because the nodes are reachable only at the addresses in node.conf.
# For TLS, mount the files from `recoverkv certs`, chown each node's key to the image's user (APP_UID, 1654), and set
# the files and auth.initial-root in node.conf, and RECOVERKV_TLS=on. The root file system can be read-only.
name: recoverkv

x-node: &node
  # The image is built once, by node1, and never pulled from a registry.
  image: recoverkv
  pull_policy: never
  restart: always
  # The memory limit of each node, because all three share one machine. A node uses about 40% of it for data
  # (quota.memory in hocon/reference.conf).
  mem_limit: 2g
  # On SIGTERM, a node shuts down gracefully within a few seconds.
  stop_grace_period: 20s
  environment:
    RECOVERKV_CONTACT: node1:4051,node2:4051,node3:4051
    RECOVERKV_SECRET: ${RECOVERKV_SECRET:?set it to a random secret of at least 16 characters}
    RECOVERKV_TLS: ${RECOVERKV_TLS:?set it to on, with certificates, or to off, which opens all keys to this machine}

# A container is healthy while its node is ready (/readyz), so `up --wait` returns when the cluster serves requests.
x-health: &health
  interval: 10s
  timeout: 8s
  start_period: 30s
  retries: 3

services:
  node1:
    <<: *node
    build:
      context: ..
      dockerfile: docker/Dockerfile
    hostname: node1
    command: ["node", "--config", "/etc/recoverkv/node.conf", "--set", "recoverkv.node=node1"]
    volumes: ["node1:/data"]
    healthcheck:
      <<: *health
      test: ["CMD", "sh", "/app/healthcheck.sh", "node1"]

  node2:
    <<: *node
    hostname: node2
    command: ["node", "--config", "/etc/recoverkv/node.conf", "--set", "recoverkv.node=node2"]
    volumes: ["node2:/data"]
    healthcheck:
      <<: *health
      test: ["CMD", "sh", "/app/healthcheck.sh", "node2"]

  node3:
    <<: *node
    hostname: node3
    command: ["node", "--config", "/etc/recoverkv/node.conf", "--set", "recoverkv.node=node3"]
    volumes: ["node3:/data"]
    healthcheck:
      <<: *health
      test: ["CMD", "sh", "/app/healthcheck.sh", "node3"]

volumes:
  node1:
  node2:
  node3:
