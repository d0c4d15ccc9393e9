"""A day with a backlog in RQ. Prints each step as a line of JSON; see step.ts."""
import json
import sys
import time

from redis import Redis
from rq import Queue, SimpleWorker
from rq.suspension import is_suspended, suspend

BULK = 1000
RESULT_BYTES = 1_200_000

redis = Redis.from_url(sys.argv[1])
jobs = int(sys.argv[2])
queue = Queue("backlog", connection=redis)


def step(name, expected, action, observe=lambda result: result):
    started = time.perf_counter()
    seen = observe(action())
    ms = 1000 * (time.perf_counter() - started)
    print(json.dumps({"name": name, "ms": ms, "seen": seen, "expected": expected}), flush=True)


def add():
    for first in range(0, jobs, BULK):
        users = range(first, min(jobs, first + BULK))
        queue.enqueue_many([Queue.prepare_data("math.sqrt", (user,)) for user in users])


def work(count):
    worker = SimpleWorker([queue], connection=redis)
    worker.work(burst=True, max_jobs=count, logging_level="ERROR")


def waiting(_):
    return queue.count


step(f"add {jobs:,} jobs", jobs, add, waiting)
step("list 100 jobs", 100, lambda: queue.get_jobs(100, 100), len)
job, other = queue.get_jobs(jobs // 2, 2)
step("get a job's position", jobs // 2, job.get_position)
step("cancel a job", jobs - 1, job.cancel, waiting)
step("remove a job", jobs - 2, other.delete, waiting)
large = queue.enqueue("os.urandom", RESULT_BYTES, at_front=True)
step("store a result of 1.2 MB", RESULT_BYTES, lambda: work(1), lambda _: len(large.return_value()))
finished = queue.finished_job_registry
step("run 100 jobs", 101, lambda: work(100), lambda _: finished.count)
step("pause", True, lambda: suspend(redis), lambda _: bool(is_suspended(redis)))
step("empty the backlog", jobs - 102, queue.empty)
tomorrow = time.time() + 86400
step("clean finished jobs", 0, lambda: finished.cleanup(tomorrow), lambda _: finished.count)
step("delete the queue", [], queue.delete, lambda _: Queue.all(redis))
