"""Feeds PostgreSQL from three nodes through two indexers, while clients write and the processes are killed.

Each round kills an indexer, PostgreSQL and the leader, and then adds one other fault. After both halves, `verify` and
a comparison with the cluster's export must find no difference, and triggers must have seen no row go back.
"""

import argparse
import contextlib
import datetime
import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from servers import Cluster, Postgres, Process, request, until

NAMESPACES = ["shared/a", "shared/b", "private"]
STREAM_CHANGES = 2_000
FIELDS = ["namespace", "title", "content", "tags", "tier", "priority", "metadata"]
# The pause keeps a page's transaction open for most of the time, so that the kills hit it.
WITNESS = """
CREATE TABLE seen (id text PRIMARY KEY, version bigint, deleted boolean);
CREATE TABLE went_back (id text);
CREATE FUNCTION witness() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO public.went_back SELECT id FROM public.seen WHERE id = new.id AND version > new.version;
    INSERT INTO public.went_back SELECT id FROM public.seen WHERE id = new.id AND deleted AND version = new.version;
    INSERT INTO public.seen VALUES (coalesce(new.id, old.id), coalesce(new.version, old.version), tg_op = 'DELETE')
        ON CONFLICT (id) DO UPDATE SET version = excluded.version, deleted = excluded.deleted;
    RETURN NULL;
END $$;
CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.15); RETURN NULL; END $$;
CREATE TRIGGER witness AFTER INSERT OR UPDATE OR DELETE ON mneme.memories FOR EACH ROW EXECUTE FUNCTION witness();
CREATE TRIGGER linger AFTER INSERT ON mneme.memories EXECUTE FUNCTION linger();
ALTER TABLE mneme.memories ADD CHECK (content <> 'refuse me')
"""
# For each injected bug: its name, the other fault that it needs, and the findings that it may cause.
MUTANTS = {
    140: ("positionCommitsApart", "pause_postgres", {"differs"}),
    141: ("writesOlderPage", "pause_indexer", {"went back", "differs"}),
    142: ("feedMissesGap", "open_gap", {"differs"}),
    143: ("rowStopsFeed", "store_traps", {"stalled"}),
    144: ("feedKeepsMovedMemory", "pause_leader", {"differs"}),
    145: ("feedIgnoresGrants", "change_grants", {"differs"}),
}
MUTANTS_OF_NODES = (142, 144, 145)


class Finding(Exception):
    """A violated promise. The first argument is its kind."""


class Campaign:
    def __init__(self, seed: int, models: str, mutant: int) -> None:
        self.random, self.models, self.mutant = random.Random(seed), models, mutant
        self.postgres = Postgres("fsync=off")
        self.postgres.environment["MNEME_MUTANT"] = f"M{mutant}" if mutant in MUTANTS_OF_NODES else ""
        self.cluster = Cluster(self.postgres, [[]] * 3, models)
        self.ports, self.nodes = self.cluster.ports, self.cluster.nodes
        self.indexers: dict[int, Process] = {}
        self.admin, self.reader, self.reach, self.writes = "", "", "", 0
        self.is_over, self.writing = False, threading.Lock()

    def close(self) -> None:
        self.is_over = True
        self.postgres.close()

    # The processes

    def settings(self, first: int = 0) -> dict[str, str]:
        return {
            "MNEME_ENDPOINTS": ",".join(f"127.0.0.1:{port}" for port in self.ports[first:] + self.ports[:first]),
            "MNEME_API_KEY": self.reader, "MNEME_INDEX_POSTGRES": "postgresql:///postgres",
            "MNEME_INDEX_MUTANT": str(self.mutant)}

    def start_indexer(self, place: int) -> None:
        self.indexers[place] = Process(self.postgres, "mneme-index", "run", **self.settings(place))

    def postgres_ids(self) -> list[int]:
        parent = int((self.postgres.home / "data/postmaster.pid").read_text().split()[0])
        return [parent, *map(int, Path(f"/proc/{parent}/task/{parent}/children").read_text().split())]

    def leader(self) -> int:
        return until("a leader", lambda: int(self.call("GET", "/cluster/v1/status")["leader_id"] or 0)) - 1

    def sql(self, text: str) -> str:
        return self.postgres.sql("postgres", text)

    # The clients

    def attempt(self, method: str, path: str, body: object = None, seconds: float = 10) -> tuple[int, Any]:
        """Asks a random node. The status is 503 if that does not answer."""
        headers = {"X-API-Key": self.admin} if self.admin else {}
        try:
            status, text = request(random.choice(self.ports), method, path, body, headers, seconds)
            return status, json.loads(text)
        except (OSError, http.client.HTTPException):
            return 503, None

    def call(self, method: str, path: str, body: object = None) -> Any:
        status, answer = until(path, lambda: (got := self.attempt(method, path, body))[0] != 503 and got or None)
        assert status < 300, (path, status, answer)
        return answer

    def write(self, choices: random.Random) -> None:
        """Changes a few hundred memories. A write may fail, because the export says what became of it."""
        ids: list[str] = []
        while not self.is_over:
            one, other = (choices.choice(ids[-150:] or ["none"]) for _ in range(2))
            memory = {
                "title": f"title {choices.randrange(300)}", "content": f"text {choices.random()}",
                "namespace": choices.choice(NAMESPACES), "tags": [f"t{choices.randrange(9)}"], "tier": "mid"}
            link = {"source_id": one, "target_id": other, "relation": "related_to"}
            method, path, body = choices.choice([
                *[("POST", "memories", memory)] * 4, ("POST", "memories", memory | {"ttl_secs": 1}),
                *[("PUT", f"memories/{ids[-1] if ids else one}", {"content": memory["content"]})] * 2,
                ("PUT", f"memories/{one}", {"namespace": memory["namespace"]}), ("DELETE", f"memories/{one}", None),
                *[("POST", "links", link)] * 3, ("POST", "archive", {"ids": [one]}),
                ("POST", f"archive/{one}/restore", None)])
            with self.writing:
                status, answer = self.attempt(method, f"/api/v1/{path}", body, seconds=1)
            self.writes += status < 300
            if path == "memories" and status < 300:
                ids.append(answer["id"])
            time.sleep(0.01)

    # The faults

    def rest(self) -> None:
        time.sleep(self.random.uniform(0.3, 1.2))

    def send(self, ids: list[int], number: signal.Signals) -> None:
        for one in ids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(one, number)

    def pause(self, ids: list[int], seconds: float) -> None:
        self.send(ids, signal.SIGSTOP)
        time.sleep(seconds)
        self.send(ids, signal.SIGCONT)

    def kill_indexer(self) -> None:
        place = self.random.randrange(2)
        self.indexers[place].kill()
        self.rest()
        self.start_indexer(place)

    def kill_postgres(self) -> None:
        ids = self.postgres_ids()
        self.send(ids, signal.SIGKILL)
        until("the end of PostgreSQL", lambda: not any(Path(f"/proc/{one}/exe").exists() for one in ids))
        # The server would take its former process for alive until that has been reaped.
        (self.postgres.home / "data/postmaster.pid").unlink()
        self.postgres.start()

    def kill_leader(self) -> None:
        place = self.leader()
        self.nodes[place].kill()
        self.rest()
        self.cluster.restart(place)

    def pause_indexer(self) -> None:
        for indexer in self.indexers.values():
            self.pause([indexer.child.pid], self.random.choice([1, 3, 12]))

    def pause_postgres(self) -> None:
        self.pause(self.postgres_ids(), 3)

    def pause_leader(self) -> None:
        self.pause([self.nodes[self.leader()].child.pid], 3)

    def put_postgres_back(self) -> None:
        data, copy = self.postgres.home / "data", self.postgres.home / "copy"
        self.postgres.stop()
        subprocess.run(["cp", "-a", data, copy], check=True)
        self.postgres.start()
        time.sleep(2)
        self.check()
        self.postgres.stop()
        shutil.rmtree(data)
        copy.rename(data)
        self.postgres.start()

    def while_stopped(self, work: Callable[[], None]) -> None:
        for indexer in self.indexers.values():
            indexer.kill()
        work()
        for place in range(2):
            self.start_indexer(place)

    def open_gap(self) -> None:
        def overflow() -> None:
            for one in self.sql("SELECT id FROM mneme.memories LIMIT 20").split():
                self.attempt("DELETE", f"/api/v1/memories/{one}")
            for batch in range(STREAM_CHANGES // 100 + 3):
                rows = [{"title": f"f{n}", "content": "c", "namespace": "private", "tags": [f"b{batch}"]}
                        for n in range(100)]
                self.call("POST", "/api/v1/memories/bulk", rows)

        self.while_stopped(overflow)

    def change_grants(self) -> None:
        def replace_key() -> None:
            self.reach = "shared/a" if self.reach == "shared" else "shared"
            key = {"agent_id": "index", "grants": [{"may": ["read"], "in": f"{self.reach}/**"}]}
            self.reader = self.call("POST", "/cluster/v1/keys", key)["secret"]
            # Rows that the former key could not read come back with their old versions.
            self.sql("DO $$ BEGIN DELETE FROM seen; EXCEPTION WHEN undefined_table THEN END $$")

        self.while_stopped(replace_key)

    def store_traps(self) -> None:
        contents = ["refuse me", "x" * 9_000, "'); DROP TABLE mneme.memories; -- \\N \\."]
        common: dict[str, Any] = {"namespace": "shared/a", "metadata": {"nul": "a\0b"}}
        ids = [
            self.call("POST", "/api/v1/memories", {"title": f"trap {text[0]}", "content": text, **common})["id"]
            for text in contents]
        self.catch_up()
        if self.sql("SELECT id FROM mneme.refused") != ids[0]:
            raise Finding("differs", "mneme.refused does not name the refused row")
        self.call("PUT", f"/api/v1/memories/{ids[0]}", {"content": "accept me"})

    # The checks

    def index(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["mneme-index", *words], env=self.postgres.environment | self.settings() | {"MNEME_INDEX_MUTANT": "0"},
            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def catch_up(self) -> None:
        if (result := self.index("wait", "--timeout=45")).returncode:
            raise Finding("stalled", result.stdout + "".join(one.log()[-1500:] for one in self.indexers.values()))

    def differences(self) -> list[str]:
        """Compares the tables with the export, which shares no code with the feed."""
        export = self.call("GET", "/api/v1/export")
        now = datetime.datetime.now(datetime.timezone.utc).isoformat()
        shown = {
            row["id"]: json.loads(json.dumps([row[name] for name in FIELDS]).replace("\\u0000", "\\ufffd"))
            for row in export["memories"]
            if row["namespace"].startswith(self.reach) and row.get("expires_at", "~") > now}
        links = {
            f"{link['source_id']}|{link['target_id']}" for link in export["links"]
            if link["source_id"] in shown and link["target_id"] in shown}
        query = f"SELECT json_object_agg(id, json_build_array({', '.join(FIELDS)})) FROM mneme.memories"
        rows = json.loads(self.sql(query) or "{}")
        found = [f"{key}: {rows.get(key)}" for key in shown | rows if rows.get(key) != shown.get(key)]
        found += links ^ set(self.sql("SELECT source_id, target_id FROM mneme.memory_links").split())
        if self.models and self.sql("SELECT model_number FROM mneme.sources"):
            found += [f"vector {one}" for one in shown.keys() ^ set(self.sql("SELECT id FROM mneme.vectors_1").split())]
        return found

    def check(self) -> None:
        self.catch_up()
        verified = self.index("verify", "--timeout=45")
        with self.writing:
            self.catch_up()
            # Expiries and vectors still arrive after the last write.
            deadline = time.monotonic() + (60 if self.models else 5)
            while (found := self.differences()) and time.monotonic() < deadline:
                time.sleep(0.3)
        if ids := self.sql("SELECT id FROM went_back LIMIT 3"):
            raise Finding("went back", ids)
        if found:
            raise Finding("differs", f"{len(found)} rows, such as {found[0]}; verify exited with {verified.returncode}")
        if verified.returncode:
            raise Finding("verify", verified.stdout)

    def run(self, rounds: int, others: list[str]) -> None:
        self.call("GET", "/api/v2/feed")
        self.call("PUT", "/api/v2/retention", {"stream_changes": STREAM_CHANGES})
        key = {"agent_id": "admin", "grants": [{"may": ["admin"], "in": "**"}]}
        self.admin = self.call("POST", "/cluster/v1/keys", key)["secret"]
        self.change_grants()
        until("the tables", lambda: self.sql("SELECT to_regclass('mneme.memories')"))
        self.sql(WITNESS)
        writer = threading.Thread(target=self.write, args=[random.Random(self.random.random())], daemon=True)
        writer.start()
        for number in range(rounds):
            for kill in self.random.sample([self.kill_indexer, self.kill_postgres, self.kill_leader], 3):
                self.rest()
                kill()
            # A walk would repair what the kills have broken, so the check comes before the fault that may cause one.
            self.check()
            other = others[number % len(others)]
            getattr(self, other)()
            self.check()
            assert writer.is_alive() and self.writes > number, "the clients have stopped writing"
            counts = self.sql("SELECT (SELECT count(*) FROM mneme.memories), count(*) FROM mneme.memory_links")
            rows, links = counts.split("|")
            print(f"round {number + 1}, {other}: {self.writes} writes, {rows} rows, {links} links", flush=True)
        assert not self.models or self.sql("SELECT model_number FROM mneme.sources"), "no vectors were compared"


def finding(options: argparse.Namespace, others: list[str], mutant: int = 0) -> Finding | None:
    with contextlib.closing(Campaign(options.seed, options.models, mutant)) as campaign:
        try:
            campaign.run(options.rounds, others)
        except Finding as found:
            return found
    return None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--models", default="", help="a cache directory with the model, so that vectors are fed too")
    parser.add_argument(
        "--mutants", type=int, nargs="*", choices=MUTANTS,
        help="with a build of `scripts/mutants`: expect a finding for each of these injected bugs, by default for all")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    if options.mutants is None:
        others = "pause_indexer put_postgres_back open_gap pause_postgres store_traps pause_leader change_grants"
        if found := finding(options, others.split()):
            sys.exit(f"FAILED, {found.args[0]}: {found.args[1]}")
        print(f"passed: the indexer, PostgreSQL and the leader were each killed {options.rounds} times")
    for number in [] if options.mutants is None else options.mutants or MUTANTS:
        name, other, kinds = MUTANTS[number]
        found = finding(options, [other], number)
        if not found or found.args[0] not in kinds:
            sys.exit(f"FAILED: M{number} {name} was not found ({found})")
        print(f"M{number} {name} was found, {found.args[0]}: {found.args[1][:200]}", flush=True)


if __name__ == "__main__":
    main()
