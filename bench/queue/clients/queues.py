"""A Celery or RQ producer or worker with default settings. ../application.ts defines its output."""
import json
import logging
import os
import sys


def report(event, detail):
    # Celery replaces sys.stdout, and RQ's child processes exit without flushing it.
    os.write(1, f"\n{event} {detail}\n".encode())


def describe(error):
    return f"{type(error).__name__}: {error}"


def run(job):
    report("ran", job)


class ErrorReporter(logging.Handler):
    def emit(self, record):
        # Celery logs a lost connection as a warning with an exception.
        if record.levelno >= logging.ERROR or record.exc_info:
            cause = describe(record.exc_info[1]) if record.exc_info else ""
            report("error", f"{record.getMessage()} {cause}")


def celery(host, ports, sentinel_name):
    from celery import Celery, signals

    scheme = "sentinel" if sentinel_name else "redis"
    app = Celery(broker=";".join(f"{scheme}://{host}:{port}" for port in ports))
    if sentinel_name:
        app.conf.broker_transport_options = {"master_name": sentinel_name}
    # Without a receiver, Celery removes the ErrorReporter.
    signals.setup_logging.connect(lambda **_: None, weak=False)
    return app.task(name="run")(run).delay, lambda: app.worker_main(["worker"])


def rq(host, ports, sentinel_name):
    from redis import Redis, Sentinel
    from rq import Queue, Worker

    if sentinel_name:
        connection = Sentinel([(host, port) for port in ports]).master_for(sentinel_name)
    else:
        connection = Redis.from_url(f"redis://{host}:{ports[0]}")
    queue = Queue(connection=connection)
    return lambda job: queue.enqueue("__main__.run", job), lambda: Worker([queue]).work()


if __name__ == "__main__":
    library, role, endpoint = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
    logging.getLogger().addHandler(ErrorReporter())
    connect = {"celery": celery, "rq": rq}[library]
    add, work = connect(endpoint["host"], endpoint["ports"], endpoint.get("sentinelName"))
    if role == "worker":
        work()
    else:
        for job in map(int, sys.stdin):
            try:
                add(job)
                report("accepted", job)
            except Exception as error:
                report("error", describe(error))
