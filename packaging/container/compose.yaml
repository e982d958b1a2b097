# A ring of three racks on one machine, for clients at 127.0.0.1:7379, and each node at 7000 to 7002:
#   PASSWORD=secret docker compose -f packaging/container/compose.yaml up --build --wait
name: dyno

x-node: &node
  build:
    context: ../..
    dockerfile: packaging/container/Dockerfile
  restart: unless-stopped
  # A stopping node may wait for ring.shutdown_wait.
  stop_grace_period: 6m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  depends_on:
    secret: {condition: service_completed_successfully}

x-ring: &ring
  DYNO_CLIENT_REQUIREPASS: "${PASSWORD:?expected the password for clients}"
  DYNO_RING_SEEDS: node1:8101:rack1:dc1:0,node2:8101:rack2:dc1:0,node3:8101:rack3:dc1:0
  DYNO_PEER_SECRET_FILE: /run/ring/secret

services:
  # Makes the secret by which the nodes know each other, once.
  secret:
    <<: *node
    restart: "no"
    depends_on: {}
    healthcheck: {disable: true}
    entrypoint: [sh, -c, "test -s secret || (umask 077 && head -c 32 /dev/urandom | base64 >secret)"]
    volumes: ["secret:/var/lib/dyno"]
  node1:
    <<: *node
    environment:
      <<: *ring
      DYNO_RING_RACK: rack1
    ports: ["127.0.0.1:7000:6379", "127.0.0.1:9000:9121"]
    volumes: ["node1:/var/lib/dyno", "secret:/run/ring:ro"]
  node2:
    <<: *node
    environment:
      <<: *ring
      DYNO_RING_RACK: rack2
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:9001:9121"]
    volumes: ["node2:/var/lib/dyno", "secret:/run/ring:ro"]
  node3:
    <<: *node
    environment:
      <<: *ring
      DYNO_RING_RACK: rack3
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:9002:9121"]
    volumes: ["node3:/var/lib/dyno", "secret:/run/ring:ro"]
  balancer:
    image: docker.io/library/haproxy:lts
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    depends_on:
      node1: {condition: service_healthy}
      node2: {condition: service_healthy}
      node3: {condition: service_healthy}
    ports: ["127.0.0.1:7379:6379"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]

volumes:
  node1:
  node2:
  node3:
  secret:
