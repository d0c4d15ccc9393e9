# A controller and four workers from one image:
#   docker compose -f docker-compose.partitioned.yml up -d --build
# The web console is at http://localhost:8000/. To stop a worker and start it again:
#   docker compose -f docker-compose.partitioned.yml stop worker2
#   docker compose -f docker-compose.partitioned.yml start worker2
# The data survives docker compose down and up.
# The nodes have no password, so their ports are published only to this machine. On a network that
# you trust, PUBLISH_IP=0.0.0.0 opens them to other machines.
# To run this alongside docker-compose.yml, add -p kvnode-partitioned. Compose names a project
# after its directory, and docker-compose 1 does not accept a top-level `name:`.

x-node: &node
  image: kvnode
  # The image is built locally and is not in any registry.
  pull_policy: never
  networks: [kvstore_partitioned]
  healthcheck:
    # The command reads the node's PORT from the environment.
    test: ["CMD", "kvnode", "health"]
    interval: 3s
    timeout: 3s
    retries: 5

x-worker: &worker
  <<: *node
  # Only the controller's service builds the image, because concurrent builds of one tag conflict.
  depends_on: [controller]

x-environment: &environment
  CONTROLLER: http://controller:8000
  REPLICAS: ${REPLICAS:-3}
  # A write needs two replicas: the primary's and one other.
  WRITE_QUORUM: ${WRITE_QUORUM:-2}
  REQUEST_TIMEOUT: ${REQUEST_TIMEOUT:-2}
  ALLOWED_HOSTS: ${ALLOWED_HOSTS:-localhost}
  # Each container mounts its own volume here.
  DATA_DIR: /data

services:
  controller:
    <<: *node
    build: .
    container_name: kvstore_controller
    volumes: ["controller_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8000:8000"]
    environment:
      ROLE: controller
      PORT: 8000
      ADDRESS: http://controller:8000
      # The workers to expect at the first start. Others can join at any time.
      WORKERS: http://worker1:8001,http://worker2:8002,http://worker3:8003,http://worker4:8004
      REPLICAS: ${REPLICAS:-3}
      WRITE_QUORUM: ${WRITE_QUORUM:-2}
      HEARTBEAT_TIMEOUT: ${HEARTBEAT_TIMEOUT:-6}
      CHECK_INTERVAL: ${CHECK_INTERVAL:-2}
      ALLOWED_HOSTS: ${ALLOWED_HOSTS:-localhost}
      DATA_DIR: /data

  worker1:
    <<: *worker
    container_name: kvstore_worker1
    volumes: ["worker1_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8001:8001"]
    environment:
      <<: *environment
      ID: worker1
      PORT: 8001
      ADDRESS: http://worker1:8001

  worker2:
    <<: *worker
    container_name: kvstore_worker2
    volumes: ["worker2_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8002:8002"]
    environment:
      <<: *environment
      ID: worker2
      PORT: 8002
      ADDRESS: http://worker2:8002

  worker3:
    <<: *worker
    container_name: kvstore_worker3
    volumes: ["worker3_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8003:8003"]
    environment:
      <<: *environment
      ID: worker3
      PORT: 8003
      ADDRESS: http://worker3:8003

  worker4:
    <<: *worker
    container_name: kvstore_worker4
    volumes: ["worker4_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8004:8004"]
    environment:
      <<: *environment
      ID: worker4
      PORT: 8004
      ADDRESS: http://worker4:8004

networks:
  kvstore_partitioned:
    name: kvstore_partitioned

# The volumes outlive the containers; `docker compose down --volumes` removes them.
volumes:
  controller_data:
  worker1_data:
  worker2_data:
  worker3_data:
  worker4_data:
