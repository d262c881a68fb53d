"""The node of a directory. The `mneme` executable does the locking and starting, so all programs agree on them.

With the server inside the interpreter, several processes could not share a directory, and a fork would copy a running
node.
"""

import importlib.metadata
import json
import logging
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
import weakref
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ._endpoints import Endpoint, FilePath
from ._errors import StartFailed

_USAGE_ERROR = 2
# The executables for which the missing model has been reported.
_reported: dict[str, object] = {}


class LocalNode:
    """Starts the node of one directory whenever it is asked to."""

    def __init__(self, path: FilePath, executable: FilePath | None) -> None:
        text = os.fspath(path)
        if not text or re.search(r"://|^[^/]+:\d+$", text):
            raise ValueError("open() takes a directory, such as './memory'; use mnemedb.connect() for a URL")
        self.directory = os.path.realpath(os.path.expanduser(text))
        if any("\ud800" <= letter <= "\udfff" for letter in self.directory):
            raise ValueError(f"the path {self.directory!r} is not valid UTF-8; choose another directory")
        self.endpoint = Endpoint(f"unix:{self.directory}/node.sock")
        self.executable = _find_executable(executable)
        self.starts = 0
        # Each process has its own lock, because a fork can copy one that is held.
        self._locks: dict[int, threading.Lock] = {}

    def __getstate__(self) -> dict[str, Any]:
        return vars(self) | {"_locks": {}}

    def start(self, starts_seen: int) -> None:
        """Returns once the node responds. The calls that missed the node at the same time share one start."""
        with self._locks.setdefault(os.getpid(), threading.Lock()):
            if self.starts != starts_seen:
                return
            report = json.loads(self.command("start", "--json", self.directory))
            self.starts += 1
        if report["model_missing"] and _reported.setdefault(self.executable, report) is report:
            name = "mneme" if shutil.which("mneme") == self.executable else shlex.quote(self.executable)
            logging.getLogger("mnemedb").warning(
                "mnemedb: recall matches words only. To recall by meaning too, run: %s model fetch", name
            )

    def command(self, *arguments: str) -> bytes:
        try:
            result = subprocess.run([self.executable, *arguments], stdin=subprocess.DEVNULL, capture_output=True)
        except OSError as error:
            raise StartFailed(f"cannot run {self.executable}: {error.strerror}") from None
        if result.returncode == _USAGE_ERROR:
            raise StartFailed(f"{self.executable} is too old for this package, or another program; install a newer one")
        if result.returncode != 0:
            reason = result.stderr.decode(errors="replace").strip().removeprefix("Error: ")
            raise StartFailed(reason or f"{self.executable} {arguments[0]} ended with status {result.returncode}")
        return result.stdout


class TemporaryNode(LocalNode):
    """The node of a new directory, which is removed with this object. The node removes it if the process is killed."""

    def __init__(self, executable: FilePath | None) -> None:
        found = _find_executable(executable)
        super().__init__(tempfile.mkdtemp(prefix="mnemedb-"), found)
        self._marker = Path(self.directory, ".temporary")
        self._marker.write_text(f"{os.getpid()} {self.directory}", "utf-8")
        self.remove: Callable[[], None] | None = weakref.finalize(self, _remove, self.directory, found, os.getpid())
        """None in a copy, which does not own the store."""

    def __getstate__(self) -> dict[str, Any]:
        return super().__getstate__() | {"remove": None}

    def start(self, starts_seen: int) -> None:
        if not self._marker.exists():
            raise StartFailed("this temporary store has been closed; call mnemedb.temporary() for a new one")
        super().start(starts_seen)


def _remove(directory: str, executable: str, owner: int) -> None:
    if owner == os.getpid() and os.path.exists(directory):
        Path(directory, ".temporary").unlink(missing_ok=True)
        try:
            stop(directory, executable=executable)
        finally:
            shutil.rmtree(directory)


def stop(path: FilePath, *, executable: FilePath | None = None) -> None:
    """Stops the node of a directory and waits until it has exited. The next call of any client starts it again."""
    node = LocalNode(path, executable)
    node.command("personal", "stop", "--directory", node.directory)


def _find_executable(chosen: FilePath | None) -> str:
    if chosen := chosen or os.environ.get("MNEME_EXECUTABLE"):
        if found := shutil.which(chosen):
            return os.path.abspath(found)
        raise StartFailed(f"{chosen} is not an executable file; correct executable= or MNEME_EXECUTABLE")
    if found := _bundled_executable() or shutil.which("mneme"):
        return os.path.abspath(found)
    remedy = (
        "Install the wheel of mnemedb for Linux, which contains it, or put `mneme` on the PATH"
        if sys.platform == "linux"
        else "It runs only on Linux, so start Mneme's container image"
    )
    raise StartFailed(
        f"mnemedb.open() needs the `mneme` executable, and found none. {remedy}. "
        "To use a running node, call mnemedb.connect('http://HOST:9077')"
    )


def _bundled_executable() -> str | None:
    """Returns the executable of the platform wheel, which is not on the PATH unless its environment is activated."""
    packages = Path(__file__).parent.parent
    for distribution in importlib.metadata.distributions(name="mnemedb", path=[str(packages)]):
        for line in (distribution.read_text("RECORD") or "").splitlines():
            if (path := line.partition(",")[0]).endswith("bin/mneme"):
                # `pip install --target` moves the file after it has recorded the path.
                return shutil.which(packages / "bin/mneme") or shutil.which(packages / path)
    return None
