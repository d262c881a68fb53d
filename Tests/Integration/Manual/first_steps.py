"""Types the commands and programs of the README, the tutorial and the concepts into a terminal, and checks them.

They use the default ports, so this needs a network namespace. Each page starts with an empty home.
"""

import http.server
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import MNEME, ROOT, Process, Sandbox, until  # noqa: E402
from shell import SHORT_ID, Shell, prompted_commands, script_commands  # noqa: E402

PYTHON = ROOT / ".build/python/bin/python"
# Builds, installations and campaigns have their own steps.
SKIPPED = r"make (test|faults|chaos|packages)|sudo apt install"
WITHOUT_BUILD = {"make demo": "mneme demo", "make example": f"{PYTHON} -B -u {ROOT}/examples/team/agents.py"}
# What the text claims of the commands whose output it does not show.
CLAIMS = {
    "make demo": "acknowledged memories are on all 3 nodes",
    "curl -s localhost:9078": '"id":',
    "curl -s 'localhost:9079": "Ada reviews the parser",
    "mneme recall": "We deploy on Tuesdays",
    "mneme model fetch": "ms-marco",
    "mneme mcp install": '"args": ["mcp", "--profile", "agent"]',
    "mneme cluster up": "http://127.0.0.1:9079",
}


class Mirror(http.server.SimpleHTTPRequestHandler):
    """Serves the files of `make test-models` as Hugging Face does."""

    def translate_path(self, path):
        folder = "models/ms-marco-MiniLM-L6-v2" if "ms-marco" in path else "model"
        return str(ROOT / ".build/test-models/mneme" / folder / path.rpartition("/")[2])


def normalized(output):
    """Removes what differs between runs: ids, times, process ids, log positions, and which node leads."""
    output = re.sub(SHORT_ID + r"(-[0-9a-f-]{27}|-…)?", "ID", output)
    output = re.sub(r"\d{4}-\d\d-\d\d\S*|[\d.]+ s |pid \d+|node \d is|term \d+|\d+(?= of 60.*\nKilled)", "N", output)
    rows = re.findall(r"(?m)^127.0.0.1:\d+ (.*)\n", output)
    table = "".join(sorted(re.sub(r"\d+", "N", re.sub(r"connect: .*", "", row)).strip() + "\n" for row in rows))
    return " ".join(re.sub(r"(?m)(^127.0.0.1:\d+ .*\n)+", table, output).split())


class Reader:
    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.cluster = None
        programs = sandbox.home / ".build/debug"
        programs.mkdir(parents=True)
        (programs / "mneme").symlink_to(MNEME)
        sandbox.environment |= {
            "PATH": f"{programs}:{os.environ['PATH']}", "NO_COLOR": "1", "HF_ENDPOINT": "http://127.0.0.1:8000"}
        self.shell = Shell(sandbox.environment, sandbox.home / "state")

    def run(self, command):
        result = self.shell.run(command, typed="y\n" * ("mcp install" in command))
        assert result.returncode == 0, result.stdout
        return result.stdout

    def type(self, command):
        print("$", command, flush=True)
        if "cluster up" in command:
            process = Process(self.sandbox, "bash", "-c", f". ~/state; exec {command}")
            process.logged("/console/")
            self.cluster = process
            return process.log()
        if "LEADER_PID" in command:
            [leader] = re.findall(r"(\d) +voter +leader", self.run("mneme cluster status"))
            command = command.replace("LEADER_PID", self.cluster.logged(rf"node {leader} started: pid (\d+)")[1])
        return self.run(WITHOUT_BUILD.get(command, command))

    def stop_cluster(self):
        self.cluster.child.send_signal(signal.SIGINT)
        self.cluster.child.wait(60)

    def console(self, block):
        for command, shown in prompted_commands(block):
            output = self.type(command)
            pattern = ".*".join(re.escape(part.strip()) for part in normalized(shown).split("…"))
            assert re.fullmatch(pattern, normalized(output)), f"the page shows\n{shown}but it prints\n{output}"
            self.shell.match_ids(shown, output)

    def sh(self, block):
        for command in script_commands(block):
            if re.match(SKIPPED, command):
                continue
            [claim] = [claim for start, claim in CLAIMS.items() if command.startswith(start)]
            if "weekday" in command:
                until("the node has loaded the model", lambda: claim in self.type(command))
            output = self.type(command)
            assert claim in output, output

    def python(self, block):
        output = self.run(f"{PYTHON} -c {shlex.quote(block)} 2> /dev/null")
        assert output.endswith(" Ann drinks tea\n</memories>\n"), output

    def ts(self, block):
        shutil.copytree(ROOT / "clients/typescript", self.sandbox.home / "node_modules/mnemedb")
        (self.sandbox.home / "example.mjs").write_text(block)
        output = self.run("tsc --project node_modules/mnemedb && node example.mjs")
        assert output == "Ann drinks tea\n", output

    def follow(self, page):
        blocks = re.findall(r"(?sm)^```(\w*)\n(.*?)^```|(Stop the cluster|Press Ctrl-C)", (ROOT / page).read_text())
        for language, block, stop in blocks:
            if stop:
                self.stop_cluster()
            elif language not in ("text", "diff"):
                getattr(self, language or "sh")(block)
        assert not self.cluster or self.cluster.child.returncode is not None, "the page has not stopped its cluster"


assert os.getpid() == 1, "this needs its own namespaces: run `make check-all ARGUMENTS=first-steps`"
subprocess.run("ip link set lo up".split(), check=True)
threading.Thread(target=http.server.ThreadingHTTPServer(("127.0.0.1", 8000), Mirror).serve_forever, daemon=True).start()
for name in "README.md", "docs/guide/getting-started.md", "docs/guide/concepts.md":
    with Sandbox() as home:
        Reader(home).follow(name)
print("The README, the tutorial and the concepts give the results that they show.")
