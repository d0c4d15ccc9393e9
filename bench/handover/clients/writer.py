"""The writer for redis-py. The arguments are the ports; see ../writers.ts."""
import sys
import time

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

client = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in sys.argv[1:]])
while True:
    try:
        client.incr("redis-py")
        print("ok", time.time_ns() // 1_000_000, flush=True)
    except (RedisError, RedisClusterException) as error:
        print("error", repr(error), flush=True)
    time.sleep(0.01)
