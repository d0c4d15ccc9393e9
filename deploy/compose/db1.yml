# Machine db1 of three: docker compose -f deploy/compose/db1.yml up -d --build
# It reads the password and the peer secret from deploy/compose/.env; see docs/operate/deploy.md.
services:
  kvnode:
    image: kvnode
    build: ../..
    restart: unless-stopped
    # A large store needs this time to write the image that speeds up its next start.
    stop_grace_period: 90s
    # The container uses the machine's host names and addresses.
    network_mode: host
    environment:
      NODE_ID: db1
      ADDRESS: http://db1:5000
      REDIS_PORT: 6379
      DATA_DIR: /data
      MEMBERS: db1:5000,db2:5000,db3:5000
      FAILOVER_TIMEOUT: 2s
      # Without these two lines, anyone who can reach this machine has full access.
      REQUIREPASS: ${REQUIREPASS:?set it in deploy/compose/.env as docs/operate/deploy.md says, in steps if the group already runs}
      PEER_SECRET: ${PEER_SECRET:?set it in deploy/compose/.env as docs/operate/deploy.md says, in steps if the group already runs}
    volumes: ["kvnode_data:/data"]

volumes:
  kvnode_data:
