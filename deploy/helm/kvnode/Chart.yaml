apiVersion: v2
name: kvnode
description: A replicated key-value store with automatic failover, for Redis and HTTP clients
type: application
# Both are the version in package.json.
version: 1.0.0-rc.4
appVersion: 1.0.0-rc.4
kubeVersion: ">=1.28.0-0"
keywords: [redis, key-value, database, cache]
annotations:
  licenses: MIT
