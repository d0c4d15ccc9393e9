# One leader and five followers from one image: docker compose up -d --build
# With a different write quorum: WRITE_QUORUM=1 docker compose up -d
# If port 5000 is taken, as by AirPlay on macOS: LEADER_PORT=5100 docker compose up -d --build
# The data survives docker compose down and up.
# The nodes have no password, so their ports are published only to this machine. On a network that
# you trust, PUBLISH_IP=0.0.0.0 opens them to other machines.

x-node: &node
  image: kvnode
  # The image is built locally and is not in any registry.
  pull_policy: never
  networks: [kvstore_network]
  healthcheck:
    test: ["CMD", "kvnode", "health"]
    interval: 3s
    timeout: 3s
    retries: 5

x-follower: &follower
  <<: *node
  # Only the leader's service builds the image, because concurrent builds of one tag conflict.
  # The followers wait for that build instead of trying to pull the image.
  depends_on: [leader]

x-environment: &environment
  # Each container mounts its own volume here.
  DATA_DIR: /data
  WRITE_QUORUM: ${WRITE_QUORUM:-3}
  MIN_DELAY: ${MIN_DELAY:-0.1ms}
  MAX_DELAY: ${MAX_DELAY:-1ms}
  ALLOWED_HOSTS: ${ALLOWED_HOSTS:-localhost}
  # Six nodes on one machine rarely run long enough to repay the runtime's slowest compiler.
  BUN_JSC_thresholdForFTLOptimizeAfterWarmUp: "1000000"

services:
  leader:
    <<: *node
    build: .
    container_name: kvstore_leader
    volumes: ["leader_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:${LEADER_PORT:-5000}:5000"]
    environment:
      <<: *environment
      ROLE: leader
      NODE_ID: leader
      ADDRESS: http://leader:5000
      FOLLOWERS: follower1:5000,follower2:5000,follower3:5000,follower4:5000,follower5:5000

  follower1:
    <<: *follower
    container_name: kvstore_follower1
    volumes: ["follower1_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:5001:5000"]
    environment:
      <<: *environment
      ROLE: follower
      NODE_ID: follower1
      ADDRESS: http://follower1:5000

  follower2:
    <<: *follower
    container_name: kvstore_follower2
    volumes: ["follower2_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:5002:5000"]
    environment:
      <<: *environment
      ROLE: follower
      NODE_ID: follower2
      ADDRESS: http://follower2:5000

  follower3:
    <<: *follower
    container_name: kvstore_follower3
    volumes: ["follower3_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:5003:5000"]
    environment:
      <<: *environment
      ROLE: follower
      NODE_ID: follower3
      ADDRESS: http://follower3:5000

  follower4:
    <<: *follower
    container_name: kvstore_follower4
    volumes: ["follower4_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:5004:5000"]
    environment:
      <<: *environment
      ROLE: follower
      NODE_ID: follower4
      ADDRESS: http://follower4:5000

  follower5:
    <<: *follower
    container_name: kvstore_follower5
    volumes: ["follower5_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:5005:5000"]
    environment:
      <<: *environment
      ROLE: follower
      NODE_ID: follower5
      ADDRESS: http://follower5:5000

networks:
  kvstore_network:
    name: kvstore_network

# The volumes outlive the containers; `docker compose down --volumes` removes them.
volumes:
  leader_data:
  follower1_data:
  follower2_data:
  follower3_data:
  follower4_data:
  follower5_data:
