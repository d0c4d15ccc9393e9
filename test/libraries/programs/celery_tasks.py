"""Celery with its client at one node and its worker at another. Prints what it observed as JSON."""
import json
import os
import sys
import time

from celery import Celery, chord, group
from worker_process import worker_process

TIMEOUT = 90
app = Celery("celery_tasks")


def configure(name, url):
    prefix = {"global_keyprefix": f"{{{name}}}"}
    app.conf.update(
        broker_url=url,
        result_backend=url,
        broker_transport_options={**prefix, "polling_interval": 0.1},
        result_backend_transport_options=prefix,
        broker_connection_timeout=TIMEOUT,
        task_acks_late=True,
    )


@app.task(name="add")
def add(*numbers):
    return sum(numbers)


@app.task(name="total")
def total(numbers):
    return sum(numbers)


@app.task(name="delayed")
def delayed(due_at):
    return {"result": 3, "early": time.time() < due_at}


@app.task(name="flaky", bind=True)
def flaky(task):
    if task.request.retries < 2:
        raise task.retry(countdown=0.05)
    return task.request.retries + 1


@app.task(name="hopeless")
def hopeless():
    raise ValueError("no luck")


def observe():
    sums = group(add.s(number, number) for number in range(5))()
    summed = chord([add.s(1, 2), add.s(3, 4)])(total.s())
    retried, failed = flaky.delay(), hopeless.delay()
    seen = {"sums": sums.get(TIMEOUT), "chord": summed.get(TIMEOUT)}
    seen["delayed"] = delayed.apply_async([time.time() + 0.2], countdown=0.2).get(TIMEOUT)
    seen["attempts"] = retried.get(TIMEOUT)
    error = failed.get(TIMEOUT, propagate=False)
    seen["failure"] = [failed.state, str(error)]
    seen["ping"] = list(app.control.ping(timeout=TIMEOUT, limit=1)[0].values())
    return seen


if __name__ == "__main__":
    name, worker_url, client_url = sys.argv[1:]
    configure(name, client_url)
    # Mingling waits a second for other workers.
    command = "celery --app celery_tasks worker --concurrency 1 --without-mingle".split()
    with worker_process(*command, PLACE=name, URL=worker_url):
        print(json.dumps(observe()))
else:
    configure(os.environ["PLACE"], os.environ["URL"])
