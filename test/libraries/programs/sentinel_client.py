"""Writes through redis-py's Sentinel mode until another node answers. Prints each node's port."""
import os
import sys
import time

import redis

options = {"password": os.environ["TOKEN"], "ssl": True, "ssl_ca_certs": os.environ["CA"]}
nodes = [("127.0.0.1", int(port)) for port in sys.argv[1:]]
sentinel = redis.Sentinel(nodes, sentinel_kwargs=options, min_other_sentinels=2, **options)
client = sentinel.master_for("shop")

seen = set()
while len(seen) < 2:
    try:
        port = client.info("server")["tcp_port"]
        client.incr("app/redis-py")
        if port not in seen:
            seen.add(port)
            print(port, flush=True)
    except redis.ConnectionError:
        # As with Redis, the application sees this error, and its next command finds another node.
        if not seen:
            raise
    time.sleep(0.05)
