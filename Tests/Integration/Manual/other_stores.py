"""Runs the guide's import recipes and its steps to erase a person, on three nodes. MNEME names the executable.

mem0 and Chroma are stand-ins here. ExternalTools/import_recipes.py uses the real ones.
"""

import codecs
import contextlib
import copy
import json
import re
import shlex
import subprocess
import sys
import unittest
import uuid
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import ROOT, Cluster, Sandbox  # noqa: E402

IMPORTING = (ROOT / "docs/guide/importing.md").read_text()
UPGRADING = (ROOT / "CHANGELOG.md").read_text()
HISTORY = (ROOT / "docs/guide/history.md").read_text()
NAMESPACES = {
    "ann": "users/ann",
    "ann@example.com": "users/ann@example.com",
    "ann%40example.com": "users/ann%2540example.com",
    "auth0|42": "users/auth0|42",
    "Ann Lee": "users/Ann%20Lee",
    "ann/b": "users/ann%2Fb",
    "ann%2Fb": "users/ann%252Fb",
    "ann\\b": "users/ann%5Cb",
    "ann\u00a0": "users/ann%C2%A0",
    "ann\n": "users/ann%0A",
    "José": "users/José",
    "Jose\u0301": "users/Jose%CC%81",
    "..": "users/%2E%2E",
}
# What the recipe of 0.5.0 made of a memory.
OLD_RECIPE = r"""jq -c '{content: .memory, namespace: @uri "users/\(.user_id)", created_at}' | mneme import -"""
DATE = "2024-03-09T10:00:00+00:00"


def blocks(page, heading):
    """Returns the language and the code of each block between a heading and the next."""
    section = re.split(r"(?m)^##+ ", page.split(f"# {heading}\n")[1])[0]
    return re.findall(r"```(\w+)\n(.*?)```", section, re.DOTALL)


def fact(user, text):
    return {"id": str(uuid.uuid4()), "memory": text, "user_id": user, "created_at": DATE, "updated_at": None}


def sources(facts):
    """Returns the variables that the recipes expect."""
    def get_all(filters, top_k):
        return {"results": copy.deepcopy([item for item in facts if item["user_id"] == filters["user_id"]][:top_k])}

    def get(offset, limit):
        page = facts[offset:offset + limit]
        return {
            "ids": [item["id"] for item in page],
            "documents": [item["memory"] for item in page],
            "metadatas": [{"user_id": item["user_id"]} for item in page],
        }

    return {
        "users": list(dict.fromkeys(item["user_id"] for item in facts)),
        "memory": SimpleNamespace(get_all=get_all),
        "collection": SimpleNamespace(id=uuid.UUID(int=1), count=lambda: len(facts), get=get),
    }


class Recipes(unittest.TestCase):
    def setUp(self):
        self.sandbox = self.enterContext(Sandbox())
        self.enterContext(contextlib.chdir(self.sandbox.home))
        Path("examples").symlink_to(ROOT / "examples")
        self.cluster = Cluster(self.sandbox, [[], [], []])
        self.sandbox.environment["MNEME_ENDPOINTS"] = self.cluster.endpoints
        self.sandbox.environment["PATH"] = f"{Path(self.sandbox.mneme).parent}:{self.sandbox.environment['PATH']}"
        self.sandbox.run("records", "put", "ready", "ready", "1", attempts=60)

    def shell(self, code, status=0, given=""):
        """Runs commands as a reader's shell does, without pipefail, and returns all their output."""
        result = subprocess.run(
            ["bash", "-c", code], env=self.sandbox.environment, input=given, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        self.assertEqual(result.returncode, status, result.stdout)
        return result.stdout

    # The recipes that this test has followed. A recipe can have another command for later imports.
    followed = ()

    def follow(self, heading, facts=(), status=0, damage=lambda: None):
        scope = sources(facts)
        steps = blocks(IMPORTING, "A namespace for each user") + blocks(IMPORTING, heading)
        for code in (code for language, code in steps if language == "python"):
            exec(code, scope)
        damage()
        commands = [code for language, code in steps if language == "sh"]
        command = commands[-1 if heading in self.followed else 0]
        self.followed += (heading,)
        return self.shell(command, status)

    def memories(self):
        return json.loads(self.sandbox.run("export"))["memories"]

    def stored(self):
        return sorted((row["namespace"], row["content"]) for row in self.memories())

    def texts(self):
        return sorted(row["content"] for row in self.memories())

    def files_with(self, text):
        files = [path for node in self.cluster.nodes for path in Path(node.data).rglob("*") if path.is_file()]
        found = []
        for path in files:
            with contextlib.suppress(FileNotFoundError):
                found += [path] if text.encode() in path.read_bytes() else []
        return found

    def erase(self, namespace):
        """Follows the guide, and runs the commands of the warnings."""
        [(_, command)] = blocks(HISTORY, "Erase one person's data")
        output = self.shell(command.strip().replace("users/ann", shlex.quote(namespace)) + " --yes")
        for offered in re.findall(r"not erased: .* run: (.*)", output):
            self.shell(offered + " --yes")


class Source:
    """The tests that mem0 and Chroma share."""

    def test_each_id_has_its_own_namespace(self):
        self.follow(self.heading, [fact(user, f"Fact of {user!a}") for user in NAMESPACES])
        self.assertEqual(self.stored(), sorted((name, f"Fact of {user!a}") for user, name in NAMESPACES.items()))

    def test_a_damaged_line_is_named_and_skipped(self):
        def damage():
            path = Path(f"{self.heading.lower()}.jsonl")
            path.write_text(path.read_text().replace('Second"', "Sec"))

        facts = [fact("ann", text) for text in ["First", "Second", None, "Last"]]
        output = self.follow(self.heading, facts, status=1, damage=damage)
        self.assertIn("line 2", output)
        self.assertIn("line 3", output)
        self.assertEqual(self.texts(), ["First", "Last"])

    def test_a_second_run_updates_and_brings_nothing_back(self):
        texts = ["Likes tea", "Likes cats", "Same", "erase", "forget", "delete"]
        facts = [fact("ann@example.com", text) for text in texts]
        self.follow(self.heading, facts)
        for row in self.memories():
            if row["content"] in texts[3:]:
                self.sandbox.run(row["content"], row["id"], *["--yes"] * (row["content"] == "erase"))
        for place, text in [(0, "Likes coffee"), (1, "Likes dogs"), (3, "Erased and changed")]:
            facts[place].update(memory=text, updated_at="2024-04-01T10:00:00+00:00")
        self.follow(self.heading, facts)
        self.assertEqual(self.texts(), ["Likes coffee", "Likes dogs", "Same"])

    def test_an_erased_person_is_in_no_file(self):
        people = ["ann@example.com", "auth0|42", "Ann Lee", "ann/b", "José"]
        others = ["ann", "ann@example.com.au", "auth0|421", "Ann Leeds", "Josée"]
        secrets = {user: f"secret{uuid.uuid4().hex}" for user in people + others}
        facts = [fact(user, f"Present {secret}") for user, secret in secrets.items()]
        old = [json.dumps(fact(user, f"Earlier {secret}")) for user, secret in secrets.items()]
        self.shell(OLD_RECIPE, given="\n".join(old))
        self.follow(self.heading, facts)
        spaces = {user: json.dumps(["langgraph", "store", "users", user]) for user in secrets}
        for user, secret in secrets.items():
            self.sandbox.run("records", "put", spaces[user], "food", json.dumps({"note": secret}))
        kept = [row for row in self.memories() if any(secrets[user] in row["content"] for user in others)]
        self.assertEqual(len(kept), 2 * len(others))
        for user in people:
            self.assertTrue(self.files_with(secrets[user]), user)
            self.erase(NAMESPACES[user])
            self.assertEqual(self.files_with(secrets[user]), [], user)
        self.follow(self.heading, facts)
        self.assertEqual(self.memories(), kept)
        for user in people:
            self.assertEqual(self.files_with(secrets[user]), [], user)
        for user in others:
            self.assertIn(secrets[user], self.sandbox.run("records", "get", spaces[user], "food"))

    def test_the_steps_after_the_old_recipe(self):
        facts = [fact("ann@example.com", "Likes tea")]
        self.shell(OLD_RECIPE, given=json.dumps(facts[0]))
        added = json.loads(self.sandbox.run("remember", "Likes cats", "-n", "users/ann%40example.com", "--json"))
        listing, move, erase = re.findall(r"`(mneme .*?)`", UPGRADING.split("with `@uri`\n")[1].split("\n#")[0])
        self.assertIn("users/ann%40example.com", self.shell(listing))
        self.follow(self.heading, facts)
        self.shell(move.replace("ID", added["id"]))
        self.shell(erase + " --yes")
        self.assertEqual(self.stored(), [("users/ann@example.com", text) for text in ["Likes cats", "Likes tea"]])


class Mem0(Source, Recipes):
    heading = "mem0"


class Chroma(Source, Recipes):
    heading = "Chroma"

    def test_a_copy_does_not_bring_back_an_erased_document(self):
        facts = [fact("ann", "Twice"), fact("ann", "Twice")]
        self.follow(self.heading, facts)
        self.erase("users/ann")
        self.follow(self.heading, facts)
        self.assertEqual(self.texts(), [])


class Files(Recipes):
    def test_damaged_lines_of_the_memory_server(self):
        Path("memory.jsonl").write_text(
            '{"type":"entity","name":"Sh\n'
            '{"type":"entity","name":"Shop","entityType":"service","observations":["Runs on port 80"]}\n'
            '\n'
            '{"type":"relation","from":"Shop"}\n'
            '{"type":"relation","from":"Shop","to":"Valkey","relationType":"uses"}\n'
            '{"type":"rel')
        output = self.follow("The reference MCP memory server", status=1)
        self.assertEqual(re.findall(r"<stdin>:(\d+)", output), ["1", "4", "6"])
        self.assertEqual(self.texts(), ["Shop uses Valkey", "Shop: Runs on port 80", "Shop: service"])

    def test_csv_as_spreadsheets_save_it(self):
        long = "word " * 10_000 + "end"
        forms = [
            (b"", "utf-8", ",", "\n", ""),
            (codecs.BOM_UTF8, "utf-8", ",", "\r\n", ""),
            (b"", "cp1252", ";", "\r\n", "sep=;\r\n"),
            (b"", "utf-8", ";", "\r", "My memories;;\r\r"),
            (codecs.BOM_UTF16_LE, "utf-16-le", "\t", "\r\n", ""),
            (codecs.BOM_UTF16_BE, "utf-16-be", "\t", "\r\n", ""),
        ]
        for number, (mark, encoding, separator, end, start) in enumerate(forms):
            with self.subTest(encoding=encoding, separator=separator):
                table = (
                    "Date|Content|Namespace|Tags|Mood|Mood|\n"
                    f'2024-03-09|"Café, ""groß“; 5 €\nand more"|form{number}|"a, b"|good|calm|\n'
                    "||||||\n"
                    "\n"
                    f"|{long}|form{number}\n")
                text = start + table.replace("|", separator).replace("\n", end)
                Path("memories.csv").write_bytes(mark + text.encode(encoding))
                if encoding == "utf-8":
                    self.follow("CSV")
                else:
                    self.assertIn("--encoding", self.follow("CSV", status=1))
                    option = "--encoding " + ("utf-16" if mark else encoding)
                    self.shell(f"python3 examples/csv_to_jsonl.py {option} memories.csv | mneme import -")
                rows = {row["content"]: row for row in self.memories() if row["namespace"] == f"form{number}"}
                self.assertEqual(sorted(rows), ['Café, "groß“; 5 €\nand more', long])
                row = rows[min(rows)]
                self.assertEqual(row["created_at"][:10], "2024-03-09")
                self.assertEqual(row["tags"], ["a", "b"])
                self.assertEqual(row["metadata"]["Mood"], "good")
                self.assertEqual(row["metadata"]["column 6"], "calm")

    def test_damaged_rows_of_csv(self):
        Path("memories.csv").write_bytes(
            b'content,date\n"Two\nlines",\n"Unclosed,\nCaf\xc3\xa9,\n"Tea, green",\nToo,many,cells\n'
            b'Bad date,soon\n' + b"x" * 200_000 + b',\nLast,\n"Cut off')
        output = self.follow("CSV", status=1)
        self.assertEqual(re.findall(r"line (\d+) has", output), ["4", "7", "11"])
        self.assertIn("line 8: date", output)
        self.assertIn("line 9: content", output)
        self.assertEqual(self.texts(), ["Café", "Last", "Tea, green", "Two\nlines"])

    def test_only_invalid_bytes_are_errors_of_encoding_in_csv(self):
        Path("memories.csv").write_bytes(b"content\nTea\nCaf\xe9\n")
        self.assertIn("is not UTF-8", self.follow("CSV", status=1))
        self.assertEqual(self.texts(), [])
        Path("memories.csv").write_bytes('content\nCaf\ufffd\n"Tea, \ufffd"\n'.encode())
        self.follow("CSV")
        self.assertEqual(self.texts(), ["Caf\ufffd", "Tea, \ufffd"])

    def test_csv_with_one_column(self):
        Path("memories.csv").write_text('```csv\nContent\nTea, green\n"Milk; cold"\n```\n')
        self.follow("CSV")
        self.assertEqual(self.texts(), ["Milk; cold", "Tea, green"])

    def test_csv_without_content(self):
        Path("memories.csv").write_text("text,date\nTea,\n")
        self.assertIn("no column is named content", self.follow("CSV", status=1))


if __name__ == "__main__":
    unittest.main()
