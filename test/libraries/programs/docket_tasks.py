"""pydocket with its client at one node and its worker at another. Prints what it observed as JSON.

With ROLE, it is instead one process of the test in failover.test.ts.
"""
import asyncio
import itertools
import json
import logging
import os
import sys
from datetime import datetime, timedelta, timezone

from docket import ConcurrencyLimit, Docket, Retry, Worker

ROLE = os.environ.get("ROLE")
running = set()


async def add(*numbers):
    return sum(numbers)


async def is_early(due):
    return datetime.now(timezone.utc) < due


async def flaky(retry=Retry(attempts=3)):
    if retry.attempt < 3:
        raise ValueError("not yet")
    return retry.attempt


async def hopeless():
    raise ValueError("no luck")


async def limited(user, number, limit=ConcurrencyLimit("user", max_concurrent=1)):
    running.add(number)
    await asyncio.sleep(0.05)
    together = len(running)
    running.remove(number)
    return together


async def observe(name, *urls):
    # The worker logs each task that fails.
    logging.getLogger("docket").addHandler(logging.NullHandler())
    served, client = (Docket(name=f"{{{name}}}", url=url) for url in urls)
    async with served, client:
        for task in (add, is_early, flaky, hopeless, limited):
            served.register(task)
        due = datetime.now(timezone.utc) + timedelta(seconds=1)
        runs = {
            "sum": await client.add(add)(1, 2),
            "early": await client.add(is_early, when=due)(due),
            "attempts": await client.add(flaky)(),
            "failure": await client.add(hopeless)(),
            "first": await client.add(limited)("ada", 1),
            "second": await client.add(limited)("ada", 2),
        }
        await client.add(add, when=due + timedelta(hours=1), key="canceled")()
        counts = [(await client.snapshot()).total_tasks]
        await client.cancel("canceled")
        async with Worker(served) as worker:
            await worker.run_until_finished()
        counts.append((await client.snapshot()).total_tasks)
        waits = (run.get_result() for run in runs.values())
        results = await asyncio.gather(*waits, return_exceptions=True)
        print(json.dumps({**dict(zip(runs, results)), "counts": counts}, default=repr))


async def report(number):
    print(number, flush=True)
    if ROLE == "hold":
        await asyncio.sleep(600)


async def play(url):
    async with Docket(url=url) as docket:
        docket.register(report)
        if ROLE == "send":
            for number in itertools.count():
                await docket.add(report)(number)
                print(number, flush=True)
                await asyncio.sleep(0.02)
        options = {"redelivery_timeout": timedelta(seconds=1)} if ROLE == "rescue" else {}
        async with Worker(docket, concurrency=1 if ROLE == "hold" else 10, **options) as worker:
            await worker.run_forever()


asyncio.run((play if ROLE else observe)(*sys.argv[1:]))
