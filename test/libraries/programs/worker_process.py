"""Runs a queue's own worker command beside a test program."""
import contextlib
import os
import signal
import subprocess
import sys
import tempfile


@contextlib.contextmanager
def worker_process(*arguments, **environment):
    """Kills the worker and its children at the end, and shows their log after an error."""
    with tempfile.TemporaryFile("w+") as log:
        worker = subprocess.Popen(
            [sys.executable, "-m", *arguments],
            cwd=os.path.dirname(__file__),
            env={**os.environ, **environment},
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
        try:
            yield
        except Exception:
            log.seek(0)
            sys.stderr.write(log.read())
            raise
        finally:
            os.killpg(worker.pid, signal.SIGKILL)
            worker.wait()
