# The first stage builds the executable, and the second copies it into a minimal image.

FROM oven/bun:1.5.0 AS build
WORKDIR /build
# Install the dependencies first, so that this layer stays cached when only the sources change.
COPY package.json package-lock.json bunfig.toml ./
RUN bun install --frozen-lockfile --production --omit=optional --ignore-scripts
COPY scripts scripts
COPY src src
COPY LICENSE ./
RUN bun scripts/build.ts && dist/kvnode licenses > LICENSES-OF-OTHERS && chmod 644 LICENSE*
RUN mkdir /build/data

FROM debian:bookworm-slim
COPY --from=build /build/dist/kvnode /usr/local/bin/kvnode
COPY --from=build /build/LICENSE /build/LICENSES-OF-OTHERS /usr/share/doc/kvnode/
LABEL org.opencontainers.image.title="kvnode" \
  org.opencontainers.image.description="A replicated key-value store. Licenses: /usr/share/doc" \
  org.opencontainers.image.licenses="MIT AND LGPL-2.0-or-later AND LicenseRef-LICENSES-OF-OTHERS"
# A new volume inherits its owner from this directory.
COPY --from=build --chown=10001:10001 /build/data /data
VOLUME /data
ENV DATA_DIR=/data
# Other containers and published ports count as other machines, which a node without HOST or
# credentials refuses. The user decides who reaches the container.
ENV HOST=0.0.0.0
# A numeric ID needs no user account in the base image.
USER 10001:10001
# Do not cache DNS results: a restarted container may get another container's old IP address.
ENV BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS=0
# Keep freed memory for a second, for reuse; see src/tools/lab/cluster/runtime-environment.ts.
ENV MIMALLOC_PURGE_DELAY=1000
# Let an idle node keep its compiled code.
ENV BUN_IDLE_GC_SECONDS=10
EXPOSE 5000
# The start period covers the longest WARM_UP; it ends with the first successful check.
HEALTHCHECK --interval=5s --timeout=3s --retries=3 --start-period=70s \
  CMD ["/usr/local/bin/kvnode", "health"]
ENTRYPOINT ["/usr/local/bin/kvnode"]
