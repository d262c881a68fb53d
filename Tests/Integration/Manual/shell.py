"""Finds the commands of a page of the manual, and runs them as a reader's shell would."""

import contextlib
import os
import re
import select
import subprocess

# The limit for one command.
SECONDS = 300
SHORT_ID = r"\b[0-9a-f]{8}\b"
ID = SHORT_ID + r"(?:-[0-9a-f-]{27})?"


def prompted_commands(block):
    """Returns each command of a `console` block, with the output that the page shows for it."""
    return re.findall(r"(?m)^\$ ((?:.*\\\n)*.*)\n((?:[^$\n].*\n|\n)*)", block)


def script_commands(block):
    """Returns the commands of an `sh` block, without their comments. A command may have several lines."""
    commands = []
    lines = []
    for line in block.splitlines():
        lines.append(line)
        command = "\n".join(lines)
        # Bash only warns of an unfinished here-document.
        if line.endswith("\\") or subprocess.run(["bash", "-n", "-c", command], capture_output=True).stderr:
            continue
        commands.append(re.sub(r"(^| +)# [^\n]*$", "", command))
        lines = []
    return list(filter(None, commands))


def run_on_terminal(words, environment, typed):
    ours, theirs = os.openpty()
    os.write(ours, typed.encode())
    child = subprocess.Popen(["setsid", "--ctty", *words], env=environment, stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    output = b""
    # Reading fails once no process has the terminal open.
    with contextlib.suppress(OSError):
        while select.select([ours], [], [], SECONDS)[0]:
            output += os.read(ours, 1 << 16)
    os.close(ours)
    # A slow command shows its progress, and then erases it.
    text = re.sub(r"[^\n]*\r\x1b\[K", "", output.decode().replace("\r\n", "\n"))
    return subprocess.CompletedProcess(words, child.wait(SECONDS), text, "")


class Shell:
    """Keeps its directory, variables and functions from one command to the next."""

    def __init__(self, environment, state):
        self.environment = environment
        self.state = state
        # The id of this run for each short id of the page.
        self.ids = {}
        state.write_text("cd")

    def run(self, command, on_terminal=True, typed="", prefix=""):
        """On a terminal, the result's `stdout` has both streams. What `prefix` assigns is kept too."""
        script = (
            f"set -ae -o pipefail; . {self.state}\n{prefix}\n{self.with_own_ids(command)}\n"
            f"(export -p; declare -f; echo cd $PWD) > {self.state}")
        words = ["bash", "-c", script]
        if on_terminal:
            return run_on_terminal(words, self.environment, typed)
        return subprocess.run(words, env=self.environment, input=typed, capture_output=True, text=True, timeout=SECONDS)

    def match_ids(self, shown, output):
        """Pairs the new ids that the page shows with those that the command has printed."""
        self.ids = dict(zip(re.findall(SHORT_ID, shown), re.findall(ID, output))) | self.ids

    def with_own_ids(self, command):
        return re.sub(ID, lambda id: self.ids.get(id[0][:8], id[0])[:len(id[0])], command)
