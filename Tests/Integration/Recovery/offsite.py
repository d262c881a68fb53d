"""Runs the manual's recipe for off-site backups as it is printed, against SeaweedFS on loopback.

    offsite.py MNEME
"""
import atexit
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import time
from http.client import HTTPConnection
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from manual import passed  # noqa: E402
from processes import ROOT, Node, Process, Sandbox, free_port, request, until  # noqa: E402

TOOLS = ROOT / ".build/offsite-tools"
SECTION = (ROOT / "docs/operations/backup.md").read_text().split("\n## Off-site backups\n")[1].split("\n## ")[0]
CONFIGURE, SCHEDULE, LIST, RESTORE = re.findall(r"^```sh\n(.*?)^```", SECTION, re.MULTILINE | re.DOTALL)
UNIT = dict(re.findall(
    r"^(ExecStart|Environment(?==BACKUP))=(.*)", (ROOT / "packaging/debian/mneme-backup.service").read_text(), re.M))
# Starting the service runs the unit's command with the unit's variables, as the present user.
STAND_INS = f"""
chown() {{ :; }}
systemctl() (
  [ "$1" = start ] || exit 0
  set -a; {UNIT["Environment"]}; . /etc/mneme/backup.environment
  mkdir -p "$BACKUP_DIRECTORY"
  {UNIT["ExecStart"]}
)
"""
BACK_UP = "systemctl start mneme-backup.service"
RCLONE = "rclone --config /etc/mneme/rclone.conf"
TEXT = "the boiler is in the cellar"


def start_storage(sandbox: Sandbox) -> Process:
    """Starts an S3 server, and sets the recipe's variables."""
    data, users = sandbox.home / "storage", sandbox.home / "users.json"
    data.mkdir()
    users.write_text(json.dumps({"identities": [
        {"name": "test", "credentials": [{"accessKey": "id", "secretKey": "secret"}], "actions": ["Admin"]}]}))
    parts = ("master", "volume", "filer", "s3")
    ports = {f"{part}.port{kind}": free_port() for part in parts for kind in ("", ".grpc")}
    server = Process(
        sandbox, str(TOOLS / "bin/weed"), "server", f"-dir={data}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
        "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-s3", f"-s3.config={users}",
        "-s3.port.iceberg=0", f"-s3.localSocket={data}/s3.sock", f"-filer.localSocket={data}/filer.sock",
        *(f"-{name}={port}" for name, port in ports.items()))
    # The server also listens on these sockets, and leaves them behind when it is killed.
    for part in parts:
        atexit.register(Path(f"/tmp/seaweedfs-{part}-grpc-{ports[part + '.port.grpc']}.sock").unlink, missing_ok=True)
    until("the S3 server responds", lambda: request(ports["s3.port"], "GET", "/"), 120)
    sandbox.environment |= {
        "S3_URL": f"http://127.0.0.1:{ports['s3.port']}", "S3_KEY_ID": "id", "S3_SECRET": "secret",
        "S3_BUCKET": "backups", "BACKUP_PASSWORD": "a password"}
    return server


class Machine:
    """A directory that stands for the root of a machine's file system."""

    def __init__(self, sandbox: Sandbox, name: str) -> None:
        self.sandbox, self.root = sandbox, sandbox.home / name
        for directory in ("etc/mneme", "usr/local/bin", "var/lib"):
            (self.root / directory).mkdir(parents=True)
        (self.root / "usr/local/bin/mneme").symlink_to(sandbox.mneme)

    def run(self, script: str, code: int = 0, **variables: str) -> str:
        """Returns both outputs of a script."""
        script = re.sub(r"/(?:etc|var|usr/local)/", lambda match: f"{self.root}{match[0]}", STAND_INS + script)
        variables["PATH"] = f"{self.root}/usr/local/bin:{TOOLS}/bin:{os.environ['PATH']}"
        result = subprocess.run(
            ["bash", "-euc", script], cwd=self.root, env=self.sandbox.environment | variables, timeout=300,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
        assert result.returncode == code, f"{script}\nended with {result.returncode}:\n{result.stdout}"
        return result.stdout

    def uploaded(self) -> list[str]:
        return sorted(self.run(f"{RCLONE} lsf -R --files-only offsite:").split())


def expect_failed_upload(machine: Machine, node: Node, cause: str, **variables: str) -> None:
    recorded = node.call("GET", "/cluster/v1/registers/last-backup")
    said = machine.run(BACK_UP, 1, RCLONE_RETRIES="1", RCLONE_LOW_LEVEL_RETRIES="1", **variables)
    assert "was not uploaded" in said and cause in said, said
    assert node.call("GET", "/cluster/v1/registers/last-backup") == recorded


def expect_identity_at_once(sandbox: Sandbox, backup: Path) -> None:
    """Requests a backup from restored nodes as soon as they listen, before their first tick."""
    for attempt in range(5):
        data, port = sandbox.home / f"restored-{attempt}", free_port()
        restore = [sandbox.mneme, "restore", f"--from={backup}", f"--data-dir={data}"]
        subprocess.run(restore, env=sandbox.environment, check=True, capture_output=True)
        node = Node(sandbox, port=port, data=str(data))
        deadline, archive = time.monotonic() + 60, b""
        while not archive:
            assert time.monotonic() < deadline, node.log()
            with contextlib.suppress(OSError), contextlib.closing(HTTPConnection("127.0.0.1", port)) as connection:
                connection.request("GET", "/cluster/v1/backup")
                response = connection.getresponse()
                archive = response.read() if response.status == 200 else b""
        assert re.search(rb'"cluster_identity": ?"[0-9a-f]{16}"', archive), "the backup has no cluster identity"
        node.kill()


def follow_recipe(sandbox: Sandbox) -> None:
    # The user's own storage and credentials must stay out of reach.
    sandbox.environment = {
        "HOME": str(sandbox.home), "PATH": os.environ["PATH"], "AWS_EC2_METADATA_DISABLED": "true"}
    storage, machine = start_storage(sandbox), Machine(sandbox, "first")

    def start(data: Path) -> Node:
        node = Node(sandbox, port=port, data=str(data))
        node.logged("ready: ")
        return node

    port = free_port()
    sandbox.environment["MNEME_ENDPOINTS"] = f"127.0.0.1:{port}"
    node = start(machine.root / "var/lib/mneme")
    machine.run(CONFIGURE + SCHEDULE.replace("keep=168", "keep=2"))
    (oldest,) = machine.uploaded()
    memory = node.store("boiler", TEXT)
    machine.run(f"{BACK_UP}; {BACK_UP}")
    good = machine.uploaded()
    assert len(good) == 2 and oldest not in good, good
    stored = machine.run(f"{RCLONE} lsf -R bucket:backups; {RCLONE} cat bucket:backups")
    assert "RCLONE" in stored and TEXT not in stored and "mneme-" not in stored
    passed("the bucket has the newest backups, with encrypted names and contents")

    expect_failed_upload(machine, node, "403", RCLONE_CONFIG_BUCKET_SECRET_ACCESS_KEY="outdated")
    assert machine.uploaded() == good
    passed("a refused upload fails the service, records no success and removes nothing")

    node.kill()
    shutil.rmtree(machine.root / "var")
    node = start(machine.root / "var/lib/mneme")
    machine.run("; ".join([BACK_UP] * 3))
    now = machine.uploaded()
    assert len(now) == 4 and set(good) < set(now), now
    passed("a cluster that starts again empty removes only its own backups")

    node.kill()
    machine = Machine(sandbox, "second")
    machine.run(CONFIGURE + RESTORE, 1, BACKUP=good[-1], BACKUP_PASSWORD="mistyped")
    assert good[-1] in machine.run(CONFIGURE + LIST + RESTORE, BACKUP=good[-1])
    node = start(machine.root / "var/lib/mneme-new")
    assert node.call("GET", f"/api/v1/memories/{memory}")["memory"]["content"] == TEXT
    machine.run(SCHEDULE.replace("keep=168", "keep=1"))
    assert set(now) < set(machine.uploaded())
    passed("a new machine restores a backup, and keeps those of the former clusters")

    expect_identity_at_once(sandbox, next((machine.root / "var/backups/mneme").glob("mneme-*.tar")))
    passed("the first backup of a restored cluster has its identity")

    storage.kill()
    expect_failed_upload(machine, node, "connection refused")
    passed("an unreachable server fails the service")


if __name__ == "__main__":
    if not (TOOLS / "bin/weed").exists():
        subprocess.run(
            ["micromamba", "create", "--quiet", "--yes", "--prefix", str(TOOLS), "--override-channels", "--channel",
             "conda-forge", "rclone", "seaweedfs"], check=True)
    with Sandbox(mneme=sys.argv[1]) as place:
        follow_recipe(place)
