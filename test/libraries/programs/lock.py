"""redis-py's Lock, taken at two nodes. Prints what it observed as JSON."""
import json
import sys
from concurrent.futures import ThreadPoolExecutor

import redis
from redis.exceptions import LockNotOwnedError

name, *urls = sys.argv[1:]
first, second = (redis.Redis.from_url(url) for url in urls)
key, total = f"{name}:lock", f"{name}:total"
seen = {}

mine, theirs = first.lock(key, timeout=600), second.lock(key, timeout=600, sleep=0.01)
seen["acquired"] = [mine.acquire(blocking=False), theirs.acquire(blocking=False)]
seen["owned"] = [mine.owned(), theirs.owned(), theirs.locked()]
mine.extend(600)
seen["extended"] = second.ttl(key) > 600
mine.reacquire()
seen["reacquired"] = 0 < second.ttl(key) <= 600
mine.release()
seen["lockedAfterRelease"] = theirs.locked()

expired = first.lock(key, timeout=0.02)
expired.acquire()
theirs.acquire()
try:
    expired.release()
except LockNotOwnedError:
    seen["successorHolds"] = theirs.owned()
theirs.release()


def increment(client):
    with client.lock(key, timeout=600, sleep=0.005):
        client.set(total, int(client.get(total) or 0) + 1)


with ThreadPoolExecutor(4) as pool:
    list(pool.map(increment, [first, second] * 5))
seen["guardedTotal"] = int(first.get(total))
print(json.dumps(seen))
