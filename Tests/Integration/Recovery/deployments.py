"""Runs the recipes of docs/operations/deployments.md, except that of the shared index: deployments.py MNEME"""
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator

from manual import ROOT, Site, passed

# A node runs in the background, until the shell ends.
PRELUDE = r"""
set -euo pipefail
mneme() {
  [ "$1" = serve ] || { "$MNEME" "$@"; return; }
  : > "${N-0}.log"
  "$MNEME" "$@" --port=9077 --segment-bytes=9437184 --exit-with-parent >> "${N-0}.log" 2>&1 &
  until grep -q ' ready: ' "${N-0}.log"; do kill -0 $!; sleep 0.05; done
}
"""


def follow(site: Site, heading: str, then: str = "") -> str:
    """Runs the shell blocks of one section, and then more commands in the same shell. Returns the output."""
    section = (ROOT / "docs/operations/deployments.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    blocks = re.findall(r"^```sh\n(.*?)^```", section, re.MULTILINE | re.DOTALL)
    script = "".join(re.sub(r"\A# On 10\.0\.0\.N, (for .*?)\n(.*)", r"\1; do\n\2done\n", one, flags=re.DOTALL)
                     for one in blocks)
    script = script.replace("/var/lib", "disk-${N-0}").replace("10.0.0.$N", f"{site.network}$N")
    script = script.replace("mneme serve --data-dir disk-${N-0}/mneme\n", "mneme serve --host 127.0.0.1\n")
    with subprocess.Popen(
            ["bash", "-c", site.localized(PRELUDE + script + then, 1)], cwd=site.path, text=True,
            env=site.environment | {"MNEME": site.mneme}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, start_new_session=True) as shell:
        try:
            output = shell.communicate(timeout=120)[0]
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
    assert shell.returncode == 0, output
    return output


@contextlib.contextmanager
def recipe(heading: str) -> Iterator[Site]:
    with Site(sys.argv[1]) as site:
        yield site
    passed(heading)


def expect(output: str, *patterns: str) -> None:
    for pattern in patterns:
        assert re.search(pattern, output), f"{pattern} is not in:\n{output}"


def main() -> None:
    with recipe(heading := "One agent on a laptop") as site:
        # Otherwise the commands would use a server on the default port, if this machine has one.
        site.environment["MNEME_CONNECTION"] = "personal"
        try:
            expect(follow(site, heading), r"\] We deploy on Tuesdays")
        finally:
            site.call(["personal", "stop"], 0, {})
        assert "mcp" in json.loads((site.path / ".claude.json").read_text())["mcpServers"]["mneme"]["args"]

    with recipe(heading := "Ten agents on one node") as site:
        trespass = "MNEME_API_KEY=$(cat worker-10.key) mneme remember -n agents/1 Mine || echo refused"
        expect(follow(site, heading, trespass), "queued for approval", r"\] Freeze", "\nrefused\n")

    with recipe(heading := "A secured cluster") as site:
        output = follow(site, heading, "unset MNEME_API_KEY; mneme list -n ops || echo refused")
        expect(output, "remembered: ", "3 voters are alive", "\nrefused\n")

    with recipe(heading := "A fleet in two regions") as site:
        output = follow(site, heading, "mneme fleet move org/eu --to us || echo refused")
        expect(output, r"\] The Berlin office", r"\] The Austin office", r"org/us\S* +all +us", "region.*\nrefused\n")


if __name__ == "__main__":
    main()
