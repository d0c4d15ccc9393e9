# A partitioned cluster on one machine: three etcd members, two controllers and four workers.
#   docker compose -f deploy/compose/etcd.yml -p kvnode-etcd up -d --build
# Clients connect to ports 8001 to 8004. The web console is at ports 8101 and 8102.
# Redis clients list ports 6381 to 6384 as their sentinels.
# The nodes have no password, so their ports are published only to this machine. On a network that
# you trust, PUBLISH_IP=0.0.0.0 opens them to other machines. Then also set PUBLIC_HOST to the name
# by which clients reach this one.

x-etcd: &etcd
  image: gcr.io/etcd-development/etcd:v3.5.21
  restart: unless-stopped
  networks: [etcd]
  healthcheck:
    test: ["CMD", "etcdctl", "endpoint", "health"]
    interval: 5s
    timeout: 6s
    retries: 3

x-etcd-environment: &etcd-environment
  ETCD_DATA_DIR: /data/etcd
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
  # By default etcd keeps every old revision, until it reaches its quota and refuses writes.
  ETCD_AUTO_COMPACTION_MODE: periodic
  ETCD_AUTO_COMPACTION_RETENTION: 1h

x-node: &node
  image: kvnode
  # The image is built locally and is not in any registry.
  pull_policy: never
  restart: unless-stopped

# A controller needs no volume, because its decisions are in etcd.
x-controller: &controller
  <<: *node
  networks: [default, etcd]
  depends_on: [etcd1, etcd2, etcd3]

x-controller-environment: &controller-environment
  ROLE: controller
  CONTROLLER_STORE: http://etcd1:2379,http://etcd2:2379,http://etcd3:2379
  # The workers to expect at the first start. Others can join at any time.
  WORKERS: worker1:8001,worker2:8002,worker3:8003,worker4:8004
  REPLICAS: 3
  # A write needs two replicas: the primary's and one other.
  WRITE_QUORUM: 2
  ALLOWED_HOSTS: ${PUBLIC_HOST:-localhost}

x-worker: &worker
  <<: *node
  depends_on: [controller1]

x-worker-environment: &worker-environment
  CONTROLLER: http://controller1:8101,http://controller2:8102
  DATA_DIR: /data
  REDIS_PORT: 6379

services:
  etcd1:
    <<: *etcd
    volumes: ["etcd1_data:/data"]
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd1:2380

  etcd2:
    <<: *etcd
    volumes: ["etcd2_data:/data"]
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd2:2380

  etcd3:
    <<: *etcd
    volumes: ["etcd3_data:/data"]
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd3:2380

  controller1:
    <<: *controller
    # Only this service builds the image, because concurrent builds of one tag conflict.
    build: ../..
    ports: ["${PUBLISH_IP:-127.0.0.1}:8101:8101"]
    environment:
      <<: *controller-environment
      NODE_ID: controller1
      PORT: 8101
      ADDRESS: http://controller1:8101

  controller2:
    <<: *controller
    depends_on: [controller1]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8102:8102"]
    environment:
      <<: *controller-environment
      NODE_ID: controller2
      PORT: 8102
      ADDRESS: http://controller2:8102

  worker1:
    <<: *worker
    volumes: ["worker1_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8001:8001", "${PUBLISH_IP:-127.0.0.1}:6381:6379"]
    environment:
      <<: *worker-environment
      NODE_ID: worker1
      PORT: 8001
      ADDRESS: http://worker1:8001
      REDIS_ADDRESS: ${PUBLIC_HOST:-127.0.0.1}:6381

  worker2:
    <<: *worker
    volumes: ["worker2_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8002:8002", "${PUBLISH_IP:-127.0.0.1}:6382:6379"]
    environment:
      <<: *worker-environment
      NODE_ID: worker2
      PORT: 8002
      ADDRESS: http://worker2:8002
      REDIS_ADDRESS: ${PUBLIC_HOST:-127.0.0.1}:6382

  worker3:
    <<: *worker
    volumes: ["worker3_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8003:8003", "${PUBLISH_IP:-127.0.0.1}:6383:6379"]
    environment:
      <<: *worker-environment
      NODE_ID: worker3
      PORT: 8003
      ADDRESS: http://worker3:8003
      REDIS_ADDRESS: ${PUBLIC_HOST:-127.0.0.1}:6383

  worker4:
    <<: *worker
    volumes: ["worker4_data:/data"]
    ports: ["${PUBLISH_IP:-127.0.0.1}:8004:8004", "${PUBLISH_IP:-127.0.0.1}:6384:6379"]
    environment:
      <<: *worker-environment
      NODE_ID: worker4
      PORT: 8004
      ADDRESS: http://worker4:8004
      REDIS_ADDRESS: ${PUBLIC_HOST:-127.0.0.1}:6384

networks:
  default:
  # etcd does not authenticate its clients here, so only the controllers share its network.
  etcd:
    internal: true

# The volumes outlive the containers; `docker compose down --volumes` removes them.
volumes:
  etcd1_data:
  etcd2_data:
  etcd3_data:
  worker1_data:
  worker2_data:
  worker3_data:
  worker4_data:
