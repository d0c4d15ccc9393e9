"""RQ with its client at one node and its worker at another. Prints what it observed as JSON."""
import json
import os
import sys
import time
from datetime import timedelta

from redis import Redis
from rq import Queue, Retry, get_current_job
from worker_process import worker_process


def add(*numbers):
    return sum(numbers)


def flaky():
    attempt = get_current_job().connection.incr("rq-attempts")
    if attempt == 1:
        raise ValueError("not yet")
    return attempt


def hopeless():
    raise ValueError("no luck")


def observe(worker_url, client_url):
    queue = Queue(connection=Redis.from_url(client_url))
    jobs = {"first": queue.enqueue("rq_jobs.add", 1, 2)}
    jobs["second"] = queue.enqueue("rq_jobs.add", 3, 4, at_front=True)
    jobs["dependent"] = queue.enqueue("rq_jobs.add", 5, 6, depends_on=jobs["first"])
    jobs["delayed"] = queue.enqueue_in(timedelta(seconds=1), "rq_jobs.add", 7, 8)
    jobs["flaky"] = queue.enqueue("rq_jobs.flaky", retry=Retry(max=1, interval=1))
    failed = queue.enqueue("rq_jobs.hopeless")
    before = {
        "queued": queue.count,
        "scheduled": queue.scheduled_job_registry.count,
        "deferred": queue.deferred_job_registry.count,
    }

    with worker_process("rq.cli", "worker", "--with-scheduler", "--url", worker_url):
        deadline = time.monotonic() + 90
        while not (failed.is_failed and all(job.is_finished for job in jobs.values())):
            if time.monotonic() > deadline:
                raise TimeoutError({name: job.get_status() for name, job in jobs.items()})
            time.sleep(0.1)
        # With a timeout, this is a blocking read of the job's stream of results.
        failure = failed.latest_result(timeout=60).exc_string.strip().splitlines()[-1]

    return {
        "before": before,
        "results": {name: job.return_value() for name, job in jobs.items()},
        "failure": failure,
        "after": {
            "queued": queue.count,
            "finished": queue.finished_job_registry.count,
            "failed": queue.failed_job_registry.count,
        },
    }


if __name__ == "__main__":
    print(json.dumps(observe(*(f"{url}/{os.environ['DATABASE']}" for url in sys.argv[2:]))))
