"""Finds the commands of a page of the manual, and runs them as a reader's shell would."""

import re
import subprocess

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
            words = ["script", "--quiet", "--return", "--command", script, "/dev/null"]
        result = subprocess.run(
            words, env=self.environment | {"SHELL": "/bin/bash"}, input=typed, capture_output=True, text=True,
            timeout=300)
        # A slow command shows its progress and then erases it. Text mode has turned the carriage return into a newline.
        result.stdout = re.sub(r".*\n\x1b\[K", "", result.stdout)
        return result

    def match_ids(self, shown, output):
        """Pairs the new ids that the page shows with those that the command has printed."""
        self.ids = dict(zip(re.findall(SHORT_ID, shown), re.findall(ID, output))) | self.ids

    def with_own_ids(self, command):
        return re.sub(ID, lambda id: self.ids.get(id[0][:8], id[0])[:len(id[0])], command)
