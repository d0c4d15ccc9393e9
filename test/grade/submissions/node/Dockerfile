# Bun runs Node programs, and the other Compose tests need this image anyway.
FROM oven/bun:1.5.0
WORKDIR /app
COPY *.mjs ./
CMD ["bun", "server.mjs"]
