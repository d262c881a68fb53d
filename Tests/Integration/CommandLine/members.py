"""Runs commands as the ordinary members of a team, and on files as people keep them. MNEME names the executable."""

import json
import os
import random
import re
import shutil
import sys
import time
import unittest
import uuid
from pathlib import Path

sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("", "Manual", "Comparison")]
from processes import MNEME, Node, Sandbox, free_port, request  # noqa: E402
from workspace import Author, write  # noqa: E402


class Team(unittest.TestCase):
    """One node with keys. Ada and Bob may write in `shop` and below."""

    def flags(self):
        return []

    def setUp(self):
        self.sandbox = Sandbox()
        self.addCleanup(self.sandbox.close)
        self.node = Node(self.sandbox, *self.flags())
        programs = self.sandbox.home / "bin"
        programs.mkdir()
        (programs / "mneme").symlink_to(os.path.abspath(MNEME))
        self.environment = {"PATH": f"{programs}:{os.environ['PATH']}", "MNEME_ENDPOINTS": self.node.endpoint}
        self.sandbox.environment["MNEME_ENDPOINTS"] = self.node.endpoint
        self.key = self.sandbox.run("keys", "create", "--agent=lead", "--may=admin", attempts=20)
        self.sandbox.environment["MNEME_API_KEY"] = self.key
        self.ada = self.member("ada")

    def member(self, name, *limits, **options):
        key = self.sandbox.run("keys", "create", f"--agent={name}", "--may=write", "--in=shop/**", *limits)
        return Author(name, self.sandbox.home / name, self.environment | {"MNEME_API_KEY": key}, **options)

    def call(self, method, path, body=None):
        status, text = request(self.node.port, method, path, body, {"X-API-Key": self.key})
        self.assertLess(status, 300, text)
        return json.loads(text)

    def rows(self, table="memories"):
        return self.call("GET", "/api/v1/export")[table]

    def titles(self):
        return sorted(row["title"] for row in self.rows())

    def output(self, author, command, status=0):
        result = author.shell.run(command, on_terminal=False)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result.stdout + result.stderr


class Notes(Team):
    def require_approval(self):
        self.call("POST", "/api/v1/namespaces", {"namespace": "shop", "governance": {"write": "approve"}})

    def test_a_colleague_updates_a_note(self):
        self.ada.prepare("mneme mine docs -n shop")
        bob = self.member("bob")
        write(bob.clone, {"docs/billing.md": "# Billing\n\nInvoices leave on Fridays.\n"})
        said = bob.prepare("mneme mine docs -n shop")
        self.assertIn("0 new, 1 updated, 2 unchanged", said)
        self.assertIn("`mneme history` has that text", said)
        [note] = [row for row in self.rows() if row["title"] == "Billing"]
        self.assertIn("Fridays", note["content"])
        self.assertEqual((note["metadata"]["agent_id"], note["metadata"]["updated_by"]), ("ada", "bob"))
        self.assertIn("first of each month", bob.prepare(f"mneme history {note['id']}"))
        self.assertIn("0 new, 0 updated, 3 unchanged", bob.prepare("mneme mine docs -n shop"))

    def test_an_unchanged_folder_writes_nothing(self):
        self.ada.prepare("mneme mine docs -n shop; cd; rm -r ada/shop")
        self.require_approval()
        before = self.call("GET", "/api/v1/memories?versions=true")
        self.assertIn("3 unchanged", self.member("bob").prepare("mneme mine docs -n shop"))
        self.assertEqual(self.rows("pending"), [])
        self.assertEqual(self.call("GET", "/api/v1/memories?versions=true"), before)

    def test_a_changed_note_waits_for_approval(self):
        self.ada.prepare("mneme mine docs -n shop")
        self.require_approval()
        bob = self.member("bob")
        write(bob.clone, {"docs/billing.md": "# Billing\n\nInvoices leave on Fridays.\n"})
        said = self.output(bob, "mneme mine docs -n shop", status=1)
        self.assertIn("waits for approval", said)
        self.assertNotIn("replaced", said)
        self.assertEqual(len(self.rows("pending")), 1)

    def test_a_folded_title_is_read_and_a_list_is_named(self):
        write(self.ada.clone, {
            "new/a.md": "---\ntitle: >-\n  Why we left\n  the monolith\n---\nText\n",
            "new/b.md": "---\ntitle:\n  - one\n---\n# Heading\n"})
        self.assertRegex(self.output(self.ada, "mneme mine new -n shop"), "warning: new/b.md .*`title`")
        self.assertEqual(self.titles(), ["Heading", "Why we left the monolith"])


class IgnoredFiles(Team):
    def mined(self, command, prefix=""):
        plan = json.loads(self.ada.prepare(f"{prefix} mneme mine {command} --dry-run --json"))
        return sorted(row["title"] for row in plan["memories"])

    def test_a_folder_whose_notes_are_all_ignored_is_chosen(self):
        write(self.ada.clone, {"notes/a.md": "a", "notes/deep/b.md": "b"})
        for rules in "notes/", "notes/*\n!notes/.gitkeep", "/notes/**":
            write(self.ada.clone, {".gitignore": rules})
            self.assertEqual(self.mined("notes"), ["a", "b"], rules)
            self.assertNotIn("a", self.mined("."), rules)

    def test_a_list_of_allowed_files_chooses_no_folder(self):
        write(self.ada.clone, {".gitignore": "*\n!*/\n!*.md\nb.md\n", "notes/a.md": "a", "notes/b.md": "b"})
        self.assertEqual(self.mined("notes"), ["a"])
        write(self.ada.clone, {".gitignore": "notes/*\n!notes/public/\n", "notes/public/c.md": "c"})
        self.assertEqual(self.mined("notes"), ["c"])
        for rules in "notes/*\n!notes/a.md\n", "*\n!*/\n!a.*\n":
            write(self.ada.clone, {".gitignore": rules})
            self.assertEqual(self.mined("notes"), ["a"], rules)

    def test_random_trees_agree_with_git_status(self):
        rng = random.Random(1)
        folders = ["", "x/", "x/y/", "Z z/"]
        patterns = ["*", "*/", "*.md", "a.md", "/b.md", "x/", "x/*", "y", "**/y/*", "Z z/", "[ab].md", "c*", "x/**"]
        outcomes = set()
        for _ in range(40):
            shutil.rmtree(self.ada.clone / "tree", ignore_errors=True)
            notes = [f"tree/{folder}{name}.md" for folder in folders for name in "abc" if rng.random() < 0.6]
            write(self.ada.clone, {note: f"# {note}\n" for note in notes})
            for folder in ["", *(f"tree/{folder}" for folder in rng.sample(folders, 2))]:
                rules = [rng.choice(["", "", "!"]) + rng.choice(patterns) for _ in range(rng.randint(0, 3))]
                write(self.ada.clone, {f"{folder}.gitignore": "\n".join(rules)})
            status = self.ada.prepare("git status --ignored --untracked-files=all --porcelain -z | tr '\\0' '\\n'")
            kept = sorted(note for note in notes if f"!! {note}" not in status.splitlines())
            self.assertEqual(self.mined("tree"), kept or sorted(notes), status)
            outcomes.add((bool(kept), len(kept) < len(notes)))
        self.assertEqual(outcomes, {(False, True), (True, True), (True, False)})

    def test_the_variables_of_the_caller_change_nothing(self):
        write(self.ada.clone, {"notes/a.md": "a", "docs/private.md": "private"})
        (self.ada.clone / "docs/link.md").symlink_to("private.md")
        for variable in "GIT_LITERAL_PATHSPECS=1", "GIT_ICASE_PATHSPECS=1", "GIT_INDEX_FILE=none", "GIT_COMMON_DIR=/":
            self.assertEqual(len(self.mined("docs", variable)), 3, variable)
            self.assertEqual(self.mined("notes", variable), ["a"], variable)

    def test_no_program_of_the_repository_runs(self):
        # The index has an ignore file that only a fetch could provide.
        self.ada.prepare("""
            git update-index --add --cacheinfo 100644,1234567890123456789012345678901234567890,docs/.gitignore
            git update-index --skip-worktree docs/.gitignore
            git config remote.origin.promisor true
            git config core.sshCommand 'touch ~/ran; false'
            git config core.fsmonitor 'touch ~/ran; false'""")
        self.assertEqual(len(self.mined("docs")), 3)
        self.assertFalse((self.ada.home / "ran").exists())

    def test_the_repository_of_another_user_keeps_its_ignore_files(self):
        self.ada.prepare("git rm -rq .gitignore docs handbook; git worktree add -q ../linked")
        files = {"docs/.gitignore": "b.md", "docs/a.md": "a", "docs/b.md": "b", "c.md": "c"}
        write(self.ada.clone, files | {".git/info/exclude": "c.md"})
        (self.ada.clone / "d.md").symlink_to("docs/b.md")
        # Mneme does not pass such a variable on.
        git = f'#!/bin/sh\nGIT_TEST_ASSUME_DIFFERENT_OWNER=1 exec {shutil.which("git")} "$@"\n'
        write(self.ada.home, {"bin/git": git})
        (self.ada.home / "bin/git").chmod(0o755)
        other_owner = "PATH=~/bin:$PATH"
        self.assertEqual(self.mined(".", other_owner), ["a"])
        write(self.ada.clone, {".gitignore": "*.pyc", "../excluded": "e.md", "e.md": "e"})
        self.ada.prepare("git config core.excludesFile '~/ada/excluded'")
        self.assertEqual(self.mined(".", other_owner), ["a"])
        self.assertEqual(self.mined("docs", other_owner), ["a"])
        write(self.ada.clone, {".gitignore": "plan.md", "PLAN.md": "plan"})
        self.ada.prepare("git config core.ignoreCase true")
        self.assertEqual(self.mined(".", other_owner), ["a"])
        write(self.ada.clone.parent / "linked", {"c.md": "c"})
        self.assertNotIn("c", self.mined("../linked", other_owner))

    def test_a_failure_of_git_stops_the_command(self):
        self.ada.prepare("mkdir ~/bin; ln -s $(type -p mneme env) ~/bin")
        self.assertIn("--include-ignored", self.output(self.ada, "PATH=~/bin mneme mine docs --dry-run", status=1))
        write(self.ada.clone, {".git/index": "damaged"})
        self.assertIn("--include-ignored", self.output(self.ada, "mneme mine docs --dry-run", status=1))
        self.assertEqual(len(self.mined("docs --include-ignored")), 3)


class Lists(Team):
    def request_count(self):
        metrics = request(self.node.port, "GET", "/metrics", None, {"X-API-Key": self.key})[1]
        return sum(map(int, re.findall(r'(?m)^mneme_http_requests_total\{route="GET /api.* (\d+)$', metrics)))

    def test_one_request_gets_the_corrections_of_a_page(self):
        # A page of more than 2 MiB is streamed.
        rows = [{"title": f"t{n}", "content": f"port {n} " + "x " * 30_000, "namespace": "shop"} for n in range(40)]
        for row in rows:
            old = self.call("POST", "/api/v1/memories", row)["id"]
        middle = self.call("POST", f"/api/v2/memories/{old}/correct", {"content": "port 41"})["id"]
        new = self.call("POST", f"/api/v2/memories/{middle}/correct", {"content": "port 42"})["id"]
        bob = self.member("bob", "--requests-per-second=5")
        for command in "list -n shop", "list -n shop --limit 50", "search port -n shop --limit 50":
            before = self.request_count()
            said = self.output(bob, f"mneme {command} > /dev/null")
            self.assertEqual(self.request_count() - before, 1)
            self.assertEqual(
                sorted(re.findall(r"note: (\w+) is outdated: corrected by (\w+)", said)),
                sorted([(old[:8], new[:8]), (middle[:8], new[:8])]))


class Imports(Team):
    def personal_export(self, more=":"):
        """Ann works in a fork. She has corrected a fact, and a program without a name has edited another."""
        environment = {"PATH": self.environment["PATH"], "MNEME_CONNECTION": "personal"}
        ann = Author("ann", self.sandbox.home / "fork", environment, remote="git@example.com:ann/shop.git")
        return ann.prepare("""
            trap "mneme personal stop > /dev/null" EXIT
            {
                mneme correct $(mneme remember "The fork is red" --json | jq -r .id) "The fork is blue"
                mneme update $(mneme remember "The fork is slow" --json | jq -r .id) -c "The fork is fast"
                mneme forget $(mneme remember "The fork is old" --json | jq -r .id)
                socket=$(mneme start)
                curl -sf --unix-socket ${socket#unix:} localhost/api/v2/remember \\
                    --json '{"content": "The fork is new", "namespace": "shop"}'
                """ + more + """
            } >&2
            mneme export""")

    def test_a_personal_export_joins_the_project_of_the_team(self):
        self.ada.prepare("mneme remember 'We deploy on Tuesdays'")
        [project] = self.rows("records")
        bob = self.member("bob")
        write(bob.clone, {"export.json": self.personal_export()})
        self.assertIn("imported 4 memories and 1 links, 0 errors", bob.prepare("mneme import export.json"))
        self.assertIn("unchanged 4", bob.prepare("mneme import export.json --on-conflict replace"))
        self.assertEqual(self.rows("records"), [project])
        imported = [row["metadata"] for row in self.rows() + self.rows("archived") if "fork" in row["content"]]
        self.assertEqual([{row["agent_id"], row.get("updated_by", "bob")} for row in imported], [{"bob"}] * 5)
        self.assertIn("Tuesdays", self.ada.prepare("""tool recall '{"query": "when do we deploy"}'"""))

    def test_a_store_without_the_project_gets_its_record(self):
        write(self.ada.clone, {"export.json": self.personal_export()})
        self.assertIn("records: created 1", self.output(self.ada, "mneme import export.json || true"))

    def test_the_memories_of_the_team_keep_their_namespace_without_a_record(self):
        self.call("POST", "/api/v1/memories", {"title": "Deploys", "content": "On Tuesdays", "namespace": "shop"})
        write(self.ada.clone, {"export.json": self.personal_export()})
        self.assertIn("records: created 0", self.ada.prepare("mneme import export.json"))
        self.assertIn("Tuesdays", self.ada.prepare("""tool recall '{"query": "deploys"}'"""))

    def test_the_rows_of_another_project_are_refused_by_themselves(self):
        write(self.ada.clone, {"export.json": self.personal_export("mkdir ~/blog; cd ~/blog; mneme remember Hi")})
        said = self.output(self.ada, "mneme import export.json", status=1)
        self.assertIn("imported 4 memories and 1 links, 2 errors", said)
        self.assertRegex(said, "1 of records: .*'blog'")
        self.assertEqual([row["space"] for row in self.rows("records")], [["shop"]])

    def test_a_line_is_doubtful_where_its_erased_memory_came_from(self):
        command = """echo '{"content": "hunter2"}' | mneme import - -n shop/first --skip-removed"""
        self.ada.prepare(command)
        [row] = self.rows()
        self.sandbox.run("update", row["id"], "-n", "shop/second")
        self.sandbox.run("erase", row["id"], "--yes")
        self.assertIn("memories were erased in shop/first", self.output(self.ada, command))
        self.assertEqual(self.rows(), [])

    def test_the_name_of_another_person_is_still_refused(self):
        row = {"content": "I am Bob", "namespace": "shop", "metadata": {"agent_id": "bob"}}
        self.assertIn("not to 'bob'", self.output(self.ada, f"echo '{json.dumps(row)}' | mneme import -", status=1))

    def test_old_rows_are_doubtful_only_once_a_purge_has_left_the_audit_log(self):
        def trim():
            rows = [{"title": str(uuid.uuid4()), "content": "text", "namespace": "shop"} for _ in range(1000)]
            for _ in range(2):
                self.call("POST", "/api/v1/memories/bulk", [row | {"content": str(uuid.uuid4())} for row in rows])

        self.sandbox.run("retention", "--stream-changes=1000", "--namespace-changes=100")
        command = """echo '{"content": "%s", "date": "2024-03-09"}' | mneme import - -n shop/new --skip-removed"""
        trim()
        self.assertNotIn("audit log", self.output(self.ada, command % "first"))
        self.ada.prepare("mneme forget $(mneme remember secret --json | jq -r .id); mneme archive purge")
        trim()
        self.assertIn("may have been purged", self.output(self.ada, command % "second", status=1))

    def test_an_export_names_the_records_that_it_omits(self):
        self.ada.prepare("mneme remember -n shop/ann 'Ann drinks tea'; mneme remember -n shop/Ann 'Ann eats cake'")
        self.sandbox.run("records", "put", "langgraph/store/shop/ann", "drink", '"tea"')
        result = self.sandbox.attempt("export", "-n", "shop/ann")
        self.assertEqual(json.loads(result.stdout)["count"], 1)
        places = re.findall(r"not exported: (.*?),", result.stderr)
        self.assertEqual(places, ["the namespace shop/Ann", "the records in langgraph/store/shop/ann"])
        for name in "store", "users/store":
            self.assertNotIn("not exported", self.sandbox.attempt("export", "-n", name).stderr)
        said = self.output(self.ada, "mneme export -n shop/ann > /dev/null")
        self.assertIn("shop/Ann", said)
        self.assertNotIn("langgraph", said)


class ImportsWithPeers(Team):
    def flags(self):
        return ["--quorum-writes=1", f"--quorum-peers=http://127.0.0.1:{free_port()}"]

    def test_only_a_memory_that_came_back_gets_the_warning(self):
        row = self.call("POST", "/api/v1/memories", {"namespace": "secret", "title": "Key", "content": "deleted"})
        file = self.sandbox.home / "export.json"
        file.write_text(self.sandbox.run("export", "-n", "secret"))
        self.call("DELETE", f"/api/v1/memories/{row['id']}")
        self.assertNotIn("federation peer", self.output(self.ada, f"mneme import {file}", status=1))
        allowed = self.sandbox.attempt("import", str(file))
        self.assertIn("federation peer", allowed.stdout + allowed.stderr)


class FleetExports(unittest.TestCase):
    def test_an_unrelated_shard_that_is_down_does_not_use_up_the_timeout(self):
        with Sandbox() as sandbox:
            root, other = Node(sandbox), Node(sandbox)
            sandbox.environment["MNEME_ENDPOINTS"] = root.endpoint
            sandbox.run("remember", "-n", "ann", "Ann drinks tea", attempts=20)
            sandbox.run("fleet", "add", "second", f"http://{other.endpoint}", attempts=20)
            sandbox.run("fleet", "place", "other", "--shard=second")
            other.kill()
            start = time.monotonic()
            result = sandbox.attempt("export", "-n", "ann", "--timeout=20")
            self.assertLess(time.monotonic() - start, 18)
            self.assertEqual((result.returncode, json.loads(result.stdout)["count"]), (0, 1))
            self.assertIn("cannot look for data under similar names: the endpoint failed:\n", result.stderr)


class KeyFiles(Team):
    def test_commands_read_a_key_file_as_a_node_does(self):
        (self.ada.home / "key").write_text(f"\ufeff{self.key}\r\n", "utf-8")
        self.ada.prepare("""
            MNEME_API_KEY= MNEME_API_KEY_FILE=~/key mneme keys list
            mneme connection add work --endpoints $MNEME_ENDPOINTS --api-key-file ~/key
            MNEME_API_KEY= mneme keys list --connection work""")

    def test_a_file_in_another_encoding_is_named(self):
        commands = {
            "key": "MNEME_API_KEY= MNEME_API_KEY_FILE=~/key mneme keys list",
            "shared": "mneme serve --data-dir ~/data --api-key-file ~/shared",
            ".config/ai-memory/config.toml": "ln -sf $(command -v mneme) ~/ai-memory; ~/ai-memory list",
            ".config/mneme/connections.json": "mneme connection list",
        }
        for name, command in commands.items():
            file = self.ada.home / name
            file.parent.mkdir(parents=True, exist_ok=True)
            for encoding in "utf-16", "utf-16-le":
                file.write_text(self.key, encoding)
                self.ada.prepare(f"({command} 2>&1 || true) | grep '{name}.* not UTF-8: save it as UTF-8'")


if __name__ == "__main__":
    unittest.main()
