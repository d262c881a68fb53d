"""`mnemedb.open`, `mneme start`, and the programs in the documentation."""

import asyncio
import copy
import json
import os
import pickle
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from nodes import ROOT, Proxy, mneme, wait_until

import mnemedb


def process_of(directory: Path) -> int | None:
    pid: int | None = json.loads(mneme("personal", "status", "--json", "--directory", directory))["pid"]
    return pid


def test_processes_share_a_node_and_hear_of_the_model_once(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("MNEME_EMBEDDINGS")
    program = "import mnemedb, sys; mnemedb.open(sys.argv[1]); mnemedb.open(sys.argv[1]).remember(sys.argv[2])"
    commands = [[sys.executable, "-c", program, str(directory), f"text {number}"] for number in range(3)]
    for child in [subprocess.Popen(command, stderr=subprocess.PIPE, text=True) for command in commands]:
        notice = child.communicate()[1]
        assert (child.returncode, notice.count("\n")) == (0, 1) and notice.endswith("mneme model fetch\n"), notice
    assert len(mnemedb.connect(mneme("start", directory)).list()) == 3


def test_a_node_that_is_gone_is_started_again(directory: Path, proxy: Proxy, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ALL_PROXY", proxy.url)
    directory.parent.mkdir()
    monkeypatch.chdir(directory.parent)
    client = mnemedb.client_for("memory")
    monkeypatch.chdir(ROOT)
    with client.watch() as watch:
        id = client.remember("kept").id
        pid = process_of(directory)
        assert pid
        os.kill(pid, signal.SIGKILL)
        assert asyncio.run(client.aio.get(id))
        mnemedb.stop(directory)
        assert process_of(directory) is None
        assert client.delete(id)
        assert [next(watch).kind, next(watch).kind] == ["stored", "deleted"]
    mnemedb.stop(directory)
    shutil.rmtree(directory)
    assert client.list() == [] and not proxy.requests


def test_a_directory_with_other_files_is_left_alone(tmp_path: Path) -> None:
    (tmp_path / "notes.txt").touch()
    tmp_path.chmod(0o755)
    with pytest.raises(mnemedb.StartFailed, match="new or empty directory"):
        mnemedb.open(tmp_path)
    with pytest.raises(mnemedb.StartFailed, match="not a directory"):
        mnemedb.open(tmp_path / "notes.txt")
    with pytest.raises(ValueError, match="connect"):
        mnemedb.open_async("localhost:9077")
    assert (os.listdir(tmp_path), tmp_path.stat().st_mode & 0o777) == (["notes.txt"], 0o755)


def test_a_missing_executable_is_explained(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("MNEME_EXECUTABLE")
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(mnemedb.StartFailed, match=r"wheel.*PATH.*mnemedb\.connect"):
        mnemedb.open(tmp_path)


def test_the_first_example_and_that_of_the_readme(directory: Path) -> None:
    def output(*arguments: str | Path) -> str:
        return subprocess.check_output([sys.executable, *arguments], cwd=directory.parent, text=True)

    directory.parent.mkdir()
    example = ROOT / "clients/python/examples/remember.py"
    assert output(example) == "We deploy on Thursdays\nrun 1\n"
    assert output(example) == "We deploy on Thursdays\nrun 2\n"
    mnemedb.stop(directory)
    shutil.rmtree(directory)
    program = re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)[0]
    assert output("-c", program).endswith(" Ann drinks tea\n</memories>\n")


def test_the_example_of_a_team_prints_what_the_readme_shows() -> None:
    output = subprocess.check_output([sys.executable, "-B", "-u", ROOT / "examples/team/agents.py"], text=True)
    plain, rest = output.split("\n", 1)
    assert int(re.findall(r"^Plain updates: (\d+) of 60", plain)[0]) < 60
    assert rest == re.findall(r"Plain updates: .*?\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)[0]


def test_a_write_after_the_directory_was_removed_reaches_the_new_store(directory: Path) -> None:
    client = mnemedb.open(directory)
    client.remember("old")
    shutil.rmtree(directory)
    client.records.put("space", "key", "new")
    assert mnemedb.open(directory).records.get("space", "key") and client.list() == []


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a directory to another user")
def test_a_volume_of_another_user_needs_a_directory_in_it(tmp_path: Path) -> None:
    os.chown(tmp_path, 12345, -1)
    with pytest.raises(mnemedb.StartFailed, match=f"such as {tmp_path}/memory"):
        mnemedb.open(tmp_path)


def test_a_temporary_store_ends_with_its_client_and_not_with_a_copy() -> None:
    with mnemedb.temporary() as client:
        with copy.deepcopy(client) as twin:
            twin.remember("text")
        assert asyncio.run(pickle.loads(pickle.dumps(client.aio)).count()) == 1
    assert not Path(client.endpoints[0].removeprefix("unix:")).parent.exists()
    for closed in (client, twin):
        with pytest.raises(mnemedb.StartFailed, match="closed"):
            closed.list()


def test_a_temporary_store_ends_with_a_killed_process() -> None:
    # The links make the removal slow enough for the node to notice that its files are missing.
    program = """
import mnemedb, os
db = mnemedb.temporary()
directory = os.path.dirname(db.endpoints[0].removeprefix("unix:"))
for folder, _, _ in os.walk(directory):
    for number in range(10_000):
        os.link(f"{directory}/.temporary", f"{folder}/extra-{number}")
print(directory, end="", flush=True)
os._exit(0)
"""
    directory = Path(subprocess.check_output([sys.executable, "-c", program], text=True))
    wait_until(lambda: not directory.exists())
