"""Runs commands side by side, each with its own log and time limit, for `scripts/test` and `scripts/check-all`."""

import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

# The time that a job gets to stop its servers after SIGINT, before it is killed.
GRACE_SECONDS = 20.0


@dataclass
class Job:
    name: str
    command: Sequence[str]
    log: Path
    limit_seconds: float
    # Set when the job has ended. `failure` stays empty if it passed.
    seconds: float = 0
    failure: str = ""

    def output(self) -> str:
        return self.log.read_text(errors="replace")


class Process:
    """A running job. It has its own process group, so that its children end with it."""

    def __init__(self, job: Job) -> None:
        self.job = job
        self.started = time.monotonic()
        job.log.parent.mkdir(parents=True, exist_ok=True)
        with job.log.open("w") as log:
            self.child = subprocess.Popen(
                job.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=os.setpgrp)

    def send(self, number: signal.Signals) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.child.pid, number)

    def stop(self) -> None:
        self.send(signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.child.wait(GRACE_SECONDS)
        self.send(signal.SIGKILL)
        self.child.wait()

    def has_ended(self) -> bool:
        self.job.seconds = time.monotonic() - self.started
        status = self.child.poll()
        if status is None:
            if self.job.seconds < self.job.limit_seconds:
                return False
            self.job.failure = f"timed out after {self.job.limit_seconds:.0f} s"
        elif status:
            self.job.failure = f"exit code {status}" if status > 0 else f"signal {-status}"
        self.stop()
        return True


def run(jobs: Sequence[Job], may_start: Callable[[Job, list[Job]], bool]) -> Iterator[Job]:
    """Starts each job once `may_start(job, running)` holds, and yields it when it ends.

    Jobs that may not start even though nothing runs are left out. A signal stops all jobs and ends the program.
    """
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    waiting = list(jobs)
    running: list[Process] = []
    try:
        while True:
            for job in list(waiting):
                if may_start(job, [process.job for process in running]):
                    waiting.remove(job)
                    running.append(Process(job))
            if not running:
                return
            time.sleep(0.1)
            for process in [process for process in running if process.has_ended()]:
                running.remove(process)
                yield process.job
    finally:
        for process in running:
            process.stop()
