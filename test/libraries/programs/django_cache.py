"""Django's built-in Redis cache in database 1, at two nodes. Prints what it observed as JSON."""
import json
import sys

import redis
from django.conf import settings
from django.core.cache import caches

name, url, other_url = sys.argv[1:]
BACKEND = "django.core.cache.backends.redis.RedisCache"
settings.configure(
    CACHES={
        "default": {"BACKEND": BACKEND, "LOCATION": f"{url}/1"},
        "other": {"BACKEND": BACKEND, "LOCATION": f"{other_url}/1"},
    }
)
cache, other = caches["default"], caches["other"]
database0, database1 = (redis.Redis.from_url(f"{url}/{number}") for number in (0, 1))
stored_key = cache.make_key("user")
seen = {}

database0.set(stored_key, name)
cache.set("user", {"name": "Zoë", "roles": [1, 2]}, 600)
seen["read"] = other.get("user")
seen["added"] = [other.add("user", 0), other.add("visits", 1)]
seen["counted"] = [cache.incr("visits", 10), other.decr("visits")]
seen["touched"] = [cache.touch("user", None), database1.ttl(stored_key), cache.touch("absent")]
# set_many is one transaction, so in a partitioned cluster its keys need a hash tag.
cache.set_many({"{cart}a": 1, "{cart}b": "two"}, 600)
seen["many"] = other.get_many(["{cart}a", "{cart}b", "visits", "absent"])
cache.delete_many(["{cart}a", "visits"])
seen["keysBeforeClear"] = database1.dbsize()
cache.clear()
seen["afterClear"] = [other.get("user"), other.has_key("{cart}b"), database1.dbsize()]
seen["database0Kept"] = database0.get(stored_key) == name.encode()
print(json.dumps(seen))
