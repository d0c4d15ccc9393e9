# The image that replaces `redis` or `valkey/valkey` in a service. From the repository's root:
#   docker build -f deploy/redis.Dockerfile -t kvnode-redis .

# This stage equals that of the default image, so that they share its cache.
FROM oven/bun:1.5.0 AS build
WORKDIR /build
COPY package.json package-lock.json bunfig.toml ./
RUN bun install --frozen-lockfile --production --omit=optional --ignore-scripts
COPY scripts scripts
COPY src src
COPY LICENSE ./
RUN bun scripts/build.ts && dist/kvnode licenses > LICENSES-OF-OTHERS && chmod 644 LICENSE*

FROM debian:bookworm-slim
# The accounts of both official images, whose ID owns the files in existing volumes.
RUN groupadd --gid 999 redis && useradd --uid 999 --gid redis --home-dir /data redis \
  && groupadd --gid 999 --non-unique valkey \
  && useradd --uid 999 --non-unique --gid valkey --home-dir /data valkey
RUN apt-get update && apt-get install --yes --no-install-recommends redis-tools tini tzdata \
  && rm -rf /var/lib/apt/lists/*
# A new volume inherits this mode, so that it works under any `user:`.
RUN install --directory --owner redis --group redis --mode 1777 /data \
  && cd /usr/local/bin \
  && ln -s kvnode redis-server && ln -s kvnode valkey-server \
  && ln -s /usr/bin/redis-cli redis-cli && ln -s /usr/bin/redis-cli valkey-cli
COPY --from=build /build/dist/kvnode /usr/local/bin/kvnode
COPY --from=build /build/LICENSE /build/LICENSES-OF-OTHERS /usr/share/doc/kvnode/
LABEL org.opencontainers.image.title="kvnode-redis" \
  org.opencontainers.image.description="kvnode in place of Redis or Valkey. Licenses: /usr/share/doc" \
  org.opencontainers.image.licenses="MIT AND LGPL-2.0-or-later AND LicenseRef-LICENSES-OF-OTHERS"
COPY deploy/redis-entrypoint.sh /usr/local/bin/docker-entrypoint.sh
COPY deploy/redis-shell.sh /usr/local/bin/redis-shell.sh
# A checkout on Windows has neither this mode nor Unix line ends.
RUN chmod 755 /usr/local/bin/*.sh && sed -i 's/\r$//' /usr/local/bin/*.sh \
  && ln -sf /usr/local/bin/redis-shell.sh /bin/sh
VOLUME /data
WORKDIR /data
# As in the official images, other containers may connect without a password.
ENV KVNODE_PROTECTED_MODE=no
# The server then refuses a service that was written for another image.
ENV KVNODE_IN_IMAGE=1
# The default image explains these.
ENV BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS=0
ENV MIMALLOC_PURGE_DELAY=1000
ENV BUN_IDLE_GC_SECONDS=10
EXPOSE 6379
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]
