"""Runs the manual's recipes as they are printed, with loopback addresses for machines and processes for containers."""
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import re
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import processes  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[3]


def until(what: str, look: Callable[[], Any], seconds: float = 90) -> Any:
    """A command that fails, and so fails an assertion, is tried again."""
    return processes.until(what, look, seconds, tolerated=(AssertionError, OSError))


# Bash expands each command, and reports it instead of running it. It continues once the test has carried it out.
REPORTER = r"""
set -eu
exec 8>&1 9<&0
report() {
  local process=$BASHPID
  printf '%s\0' "${machine-}" "$(readlink /proc/$process/fd/0)" "$(readlink /proc/$process/fd/1)" "$@" >&8
  echo >&8
  read -r <&9
}
for tool in mneme helm kubectl docker; do eval "$tool() { report $tool \"\$@\"; }"; done
"""


@dataclasses.dataclass
class Command:
    words: list[str]
    machine: int  # From the last comment of the form `# On 10.0.0.2`, or 0.
    source: str | None  # The file to which standard input is redirected.
    target: str | None


def passed(text: str) -> None:
    print(f"  ok  {text}", flush=True)


class Site:
    """A directory and a loopback network for some machines. It ends its processes, and shows their logs on failure."""

    def __init__(self, mneme: str) -> None:
        self.mneme = os.path.abspath(mneme)
        self.scratch = tempfile.TemporaryDirectory(prefix="mneme-recovery")
        self.path = pathlib.Path(self.scratch.name)
        self.network = f"127.{random.randrange(1, 255)}.{random.randrange(256)}."
        self.processes: list[subprocess.Popen[bytes]] = []
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.path), "MNEME_EMBEDDINGS": "off"}
        with contextlib.ExitStack() as stack:
            self.ports = {
                usual: str(stack.enter_context(socket.create_server((self.address(1), 0))).getsockname()[1])
                for usual in ("9077", "9079", "9177")}

    def __enter__(self) -> "Site":
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        for log in sorted(self.path.glob("*.log")) if failure else []:
            print(f"-- {log.name}", *log.read_text().splitlines()[-15:], sep="\n")
        self.scratch.cleanup()

    def address(self, machine: int) -> str:
        return f"{self.network}{machine}"

    def disk(self, machine: int) -> pathlib.Path:
        """What the machine has under /var/lib."""
        return self.path / f"disk-{machine}"

    def log(self, machine: int) -> str:
        return (self.path / f"{machine}.log").read_text()

    def localized(self, text: str, machine: int) -> str:
        """Replaces the addresses, ports and directories of the manual."""
        text = re.sub(r"\b(?:0\.0\.0\.0|127\.0\.0\.1)\b", self.address(machine), text)
        text = re.sub(r"\b10\.0\.0\.(\d)", lambda match: self.address(int(match[1])), text)
        text = re.sub(
            r"\bmneme-(\d)(?:\.mneme-nodes\.default\.svc|(?=:))", lambda match: self.address(int(match[1])), text)
        text = re.sub(r"\b(?:9077|9079|9177)\b", lambda match: self.ports[match[0]], text)
        return text.replace("/var/lib", str(self.disk(machine)))

    def invocation(self, words: list[str], machine: int, variables: dict[str, str]) -> dict[str, Any]:
        words = words + ["--segment-bytes=9437184"] * (words[0] in ("serve", "restore"))
        words = words + ["--port=9077", "--exit-with-parent"] * (words[0] == "serve")
        variables = {name: self.localized(value, machine) for name, value in variables.items()}
        return {"args": [self.mneme] + [self.localized(word, machine) for word in words], "cwd": self.path,
                "env": self.environment | variables}

    def start(self, words: list[str], machine: int, variables: dict[str, str]) -> "subprocess.Popen[bytes]":
        """Starts `mneme` in the background."""
        with open(self.path / f"{machine}.log", "ab") as log:
            self.processes.append(subprocess.Popen(
                **self.invocation(words, machine, variables), stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        return self.processes[-1]

    def call(self, words: list[str], machine: int, variables: dict[str, str], *, code: int = 0,
             files: Command | None = None) -> str:
        """Runs `mneme` to its end, and returns its output, or its error message if it is expected to fail."""
        given = pathlib.Path(files.source).read_bytes() if files and files.source else b""
        result = subprocess.run(
            **self.invocation(words, machine, variables), input=given, capture_output=True, timeout=120)
        assert result.returncode == code, f"{words} ended with {result.returncode}: {result.stderr.decode()}"
        if files and files.target:
            pathlib.Path(files.target).write_bytes(result.stdout)
        return bytes(result.stderr if code else result.stdout).decode(errors="replace")

    def tool(self, *words: str) -> str:
        """Runs another program, and returns its output."""
        result = subprocess.run(words, cwd=self.path, env=self.environment, capture_output=True, text=True, timeout=120)
        assert result.returncode == 0, f"{words} ended with {result.returncode}: {result.stdout}{result.stderr}"
        return result.stdout

    def recipe(self, page: str, heading: str, block: int = 0) -> Iterator[Command]:
        """The commands of one shell block under a heading of a page in docs/operations."""
        text = (ROOT / "docs/operations" / page).read_text()
        section = text.split(f"## {heading}\n")[1].split("\n## ")[0]
        script = re.findall(r"^```sh\n(.*?)^```", section, re.MULTILINE | re.DOTALL)[block]
        script = re.sub(r"^# On 10\.0\.0\.(\d).*", r"machine=\1", script, flags=re.MULTILINE)
        with subprocess.Popen(
                ["bash", "-c", REPORTER + script], cwd=self.path, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                text=True, env=self.environment | {"CHART": str(ROOT / "packaging/helm/mneme")}) as shell:
            assert shell.stdin and shell.stdout
            for line in shell.stdout:
                machine, source, target, *words = line.split("\0")[:-1]
                yield Command(words, int(machine or 0), *(one if one[0] == "/" else None for one in (source, target)))
                print(file=shell.stdin, flush=True)
        assert shell.returncode == 0, script


def expect_cluster(site: Site, call: Callable[[int, list[str]], str], voters: dict[int, int], title: str) -> None:
    """Waits until exactly these voters, by machine, make up the cluster, and each of them has the memory `title`."""
    expected = {(f"{site.address(machine)}:{site.ports['9177']}", node, "voter") for machine, node in voters.items()}
    for machine in voters:
        def has_members() -> bool:
            view = json.loads(call(machine, ["cluster", "members", "--json", f"--endpoints=10.0.0.{machine}:9077"]))
            found = {(member["address"], member["id"], member["role"]) for member in view["members"]}
            assert found == expected and not view["joint"], found
            return True

        until(f"machine {machine} lists the voters {voters}", has_members)
        until(f"machine {machine} has '{title}'", lambda: title in call(
            machine, ["list", "--namespace=test", "--json", f"--endpoints=10.0.0.{machine}:9077"]))


def store(title: str) -> list[str]:
    """The command that stores a memory for `expect_cluster`."""
    return ["store", "--namespace=test", "--title", title, "--content", title]
