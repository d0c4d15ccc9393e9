# One node in place of Redis, for tests: docker compose -f deploy/compose/single.yml up -d --build
# Connect to redis://127.0.0.1:6379 from the host, or to redis://redis:6379 from another service.
services:
  redis:
    image: kvnode
    build: ../..
    environment:
      REDIS_PORT: 6379
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["redis_data:/data"]

# The volume outlives the container; `docker compose down --volumes` removes it.
volumes:
  redis_data:
