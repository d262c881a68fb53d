"""With default settings, what was erased stays erased. MNEME names the executable."""

import hashlib
import json
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Node, Sandbox  # noqa: E402

SECRET = "the door code is 4711"
TOKEN = "ghp_" + "aB3dE6gH9" * 4


class Store(unittest.TestCase):
    def setUp(self):
        self.sandbox = Sandbox()
        self.addCleanup(self.sandbox.close)
        self.node = Node(self.sandbox)
        self.sandbox.environment["MNEME_ENDPOINTS"] = self.node.endpoint
        self.sandbox.run("list", attempts=20)

    def said(self, *words):
        done = self.sandbox.attempt(*words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def export(self):
        return self.node.call("GET", "/api/v1/export")

    def contents(self):
        return sorted(row["content"] for row in self.export()["memories"])

    def write(self, name, text):
        path = self.sandbox.home / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return str(path)

    def erase_all_with(self, text):
        ids = [row["id"] for row in self.export()["memories"] if text in row["content"]]
        self.assertTrue(ids)
        self.said("erase", *ids, "--yes")

    def assert_in_no_file(self, text):
        files = [path for path in Path(self.node.data).rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if text.encode() in path.read_bytes()], [])


class Imports(Store):
    def test_no_import_stores_an_erased_id(self):
        erased, deleted, kept = (
            self.node.store(title, text) for title, text in [("a", SECRET), ("b", "b"), ("c", "c")]
        )
        forgotten = self.node.store("d", SECRET + "!")
        self.node.link(kept, erased)
        self.said("forget", forgotten)
        export = self.export()
        path = self.write("export.json", json.dumps(export))
        self.said("erase", erased, forgotten, "--yes")
        self.said("delete", deleted)
        self.assertIn(f"({erased}): it was erased here", self.said("import", path))
        self.said("import", path, "--on-conflict=replace")
        self.said("import", self.write("rows.jsonl", json.dumps({"id": erased, "content": SECRET})), "-n", "global")
        for route in "/api/v1/import", "/cluster/v1/import":
            self.assertEqual(self.node.call("POST", route, export)["errors"], [])
        self.assertEqual(self.contents(), ["b", "c"])
        self.assertEqual(self.export()["archived"], [])
        self.assert_in_no_file(SECRET)
        self.said("import", self.write("new.jsonl", '{"content": "new"}'), "-n", "global")
        self.assertEqual(self.contents(), ["b", "c", "new"])

    def test_records_that_may_have_been_erased_need_a_flag(self):
        self.said("records", "put", "users/ann", "door", json.dumps(SECRET))
        self.said("records", "put", "users/bob", "door", "1")
        path = self.write("export.json", self.sandbox.run("export"))
        self.said("records", "erase", "users/ann", "door", "--yes")
        self.said("records", "delete", "users/bob", "door")
        said = self.said("import", path)
        self.assertIn("the record 'door' in users/ann", said)
        self.assertIn("--all-records", said)
        self.assertEqual([row["space"] for row in self.export()["records"]], [["users", "bob"]])
        self.said("import", path, "--all-records")
        self.assertEqual(len(self.export()["records"]), 2)

    def test_subscriptions_are_named_and_left_out(self):
        team = Node(self.sandbox)
        self.sandbox.run("remember", "We deploy on Tuesdays", f"--endpoints={team.endpoint}", attempts=20)
        team.call("POST", "/api/v1/subscriptions", {"url": "http://127.0.0.1:1/hook", "secret": "s"})
        export = team.call("GET", "/api/v1/export")
        self.assertIn("not imported: 1 subscriptions", self.said("import", self.write("team.json", json.dumps(export))))
        for route in "/api/v1/import", "/cluster/v1/import":
            self.assertIn(export["subscriptions"][0]["id"], self.node.call("POST", route, export)["warnings"][0])
        self.assertEqual(self.export()["subscriptions"], [])


class Copies(Store):
    def promote(self, id, namespace):
        self.said("promote", id, "--to-namespace", namespace)
        return self.node.call("GET", f"/api/v1/memories?namespace={namespace}")["memories"][0]["id"]

    def test_identical_copies_are_erased_with_their_source(self):
        source = self.node.store("door", SECRET, namespace="acme/ops/night/ann")
        copy = self.promote(source, "acme/ops/night")
        second = self.promote(copy, "acme/ops")
        edited = self.promote(source, "acme")
        self.said("update", edited, "-c", "ask the porter")
        self.said("correct", source, "there is no code")
        said = self.said("erase", source, "--yes")
        self.assertEqual([f"erased with it: {id}" in said for id in (copy, second, edited)], [True, True, False])
        self.assertEqual(self.contents(), ["ask the porter", "there is no code"])

    def test_the_copy_of_a_deleted_memory_or_of_an_earlier_text_is_found(self):
        source = self.node.store("door", SECRET, namespace="acme/ops")
        copy = self.promote(source, "acme")
        self.said("update", source, "-c", "ask the porter")
        self.said("delete", source)
        self.assertEqual(
            self.node.call("POST", f"/api/v2/memories/{source}/erase", {"wait_ms": 30_000})["copies"], [copy]
        )
        self.assert_in_no_file(SECRET)

    def test_the_erasure_of_a_namespace_reaches_its_copies(self):
        self.promote(self.node.store("door", SECRET, namespace="users/ann"), "users")
        self.said("erase", "--namespace=users/ann", "--yes")
        self.assertEqual(self.contents(), [])

    def test_erasing_a_copy_leaves_its_source(self):
        self.said("erase", self.promote(self.node.store("door", SECRET, namespace="acme/ops"), "acme"), "--yes")
        self.assertEqual(self.contents(), [SECRET])


class Mining(Store):
    # Two messages fill a part.
    TEXTS = [f"{word} " * (4_000 // (len(word) + 1)) for word in ("one", "two", SECRET, "four", "five", "six")]

    def mine(self, texts, *flags, id="chat", title="Doors", times={}):
        mapping = {
            str(n): {
                "parent": str(n - 1) if n else None,
                "message": {
                    "author": {"role": "assistant" if n % 2 else "user"},
                    "create_time": times.get(n, 1.7e9 + n),
                    "content": {"parts": [text]},
                },
            }
            for n, text in enumerate(texts)
        }
        chat = {"id": id, "title": title, "create_time": 1.7e9, "update_time": 1.7e9 + len(texts), "mapping": mapping}
        return self.said("mine", self.write("conversations.json", json.dumps([chat])), *flags)

    def stored(self):
        text = "".join(self.contents())
        return [word for word in ("one", "two", SECRET, "four", "five", "six", "seven") if word in text]

    def test_erased_messages_stay_out_of_the_next_export(self):
        for id in "chat", "":
            self.mine(self.TEXTS[:4], "-n", f"of-{id}", id=id)
            self.erase_all_with(SECRET)
            for _ in range(2):
                self.assertIn("removed", self.mine([*self.TEXTS[:4], "seven"], "-n", f"of-{id}", id=id))
                self.assertEqual(self.stored(), ["one", "two", "seven"])
                self.assertEqual(len(self.contents()), 2)
            self.assert_in_no_file(SECRET)
            self.said("erase", f"--namespace=of-{id}", "--yes")

    def test_the_messages_of_an_erased_namespace_stay_out_and_later_ones_are_stored(self):
        self.mine(self.TEXTS, "-n", "users/ann/chats")
        self.said("erase", "--namespace=users/ann", "--yes")
        times = {len(self.TEXTS): time.time() + 2}
        for _ in range(2):
            said = self.mine([*self.TEXTS, "seven"], "-n", "users/ann/chats", times=times)
            self.assertIn("users/ann/chats was erased", said)
            self.assertEqual(self.stored(), ["seven"])
        self.assert_in_no_file(SECRET)
        self.assertNotIn("was erased", self.mine(self.TEXTS, "-n", "users/anna"))
        self.assertIn(SECRET, self.stored())

    def test_the_notes_of_an_erased_namespace_stay_out_until_their_files_change(self):
        self.write("notes/door.md", SECRET)
        self.write("notes/lift.md", "one lift works")
        self.said("mine", "notes", "-n", "house")
        self.said("erase", "--namespace=house", "--yes")
        time.sleep(0.05)
        self.write("notes/lift.md", "two lifts work")
        for is_first in True, False:
            said = self.said("mine", "notes", "-n", "house")
            self.assertIn("house was erased", said)
            self.assertEqual("lift.md" in said, is_first, said)
            self.assertEqual(self.contents(), ["two lifts work"])
        self.assert_in_no_file(SECRET)

    def test_an_undated_chat_stays_out_of_an_erased_namespace(self):
        turns = [{"sender": sender, "text": SECRET} for sender in ("human", "assistant", "human")]
        export = self.write("conversations.json", json.dumps([{"uuid": "chat", "chat_messages": turns}]))
        self.said("mine", export, "-n", "house")
        self.assertEqual(self.stored(), [SECRET])
        self.said("erase", "--namespace=house", "--yes")
        self.assertIn("house was erased", self.said("mine", export, "-n", "house"))
        self.assert_in_no_file(SECRET)

    def test_a_forgotten_namespace_is_mined_afresh_without_them(self):
        self.mine(self.TEXTS)
        self.erase_all_with(SECRET)
        self.said("forget", "--namespace=chatgpt-export")
        self.mine(self.TEXTS)
        self.assertEqual(self.stored(), ["one", "two", "five", "six"])
        self.mine(self.TEXTS, "-n", "elsewhere")
        self.assertIn(SECRET, self.stored())

    def test_no_other_part_quotes_the_first_message(self):
        self.mine([SECRET, *self.TEXTS[3:]], title="")
        self.erase_all_with(SECRET)
        self.assertNotEqual(self.contents(), [])
        self.assert_in_no_file(SECRET)

    def test_a_part_stays_out_of_the_namespace_that_it_has_left(self):
        self.mine(self.TEXTS)
        [id] = [row["id"] for row in self.export()["memories"] if SECRET in row["content"]]
        self.node.call("PUT", f"/api/v1/memories/{id}", {"namespace": "other", "metadata": {"seen": True}})
        self.erase_all_with(SECRET)
        self.mine(self.TEXTS)
        self.assertNotIn(SECRET, self.stored())

    def test_a_renamed_speaker_brings_nothing_back(self):
        posts = [{"type": "message", "user": "U1", "ts": f"170000000{n}.0", "text": SECRET} for n in range(3)]
        for name in "Ann", "Ann Lee":
            self.write("slack/users.json", json.dumps([{"id": "U1", "profile": {"real_name": name}}]))
            self.write("slack/doors/2023-11-14.json", json.dumps(posts))
            self.said("mine", "slack")
            if name == "Ann":
                self.erase_all_with(SECRET)
        self.assertEqual(self.contents(), [])

    def test_a_credential_in_the_first_message_is_replaced_in_place(self):
        for flags in ["--no-redact"], []:
            self.mine([f"{TOKEN} is mine", "two", "three"], *flags, title="")
        [row] = self.export()["memories"]
        self.assertNotIn(TOKEN, row["title"] + row["content"])

    def test_a_part_without_keys_stays_out(self):
        self.mine(self.TEXTS)
        for row in self.export()["memories"]:
            metadata = {name: value for name, value in row["metadata"].items() if name != "mined_keys"}
            self.node.call("PUT", f"/api/v1/memories/{row['id']}", {"metadata": metadata})
        self.erase_all_with(SECRET)
        self.mine([*self.TEXTS, "six", "six", "seven"])
        self.assertEqual(self.stored(), ["one", "two", "five", "six", "seven"])

    def test_an_erased_note_returns_only_when_its_file_has_changed(self):
        self.write("notes/door.md", SECRET)
        self.said("mine", "notes")
        self.erase_all_with(SECRET)
        for _ in range(2):
            self.said("mine", "notes")
            self.assertEqual(self.contents(), [])
            self.write("notes/door.md", SECRET)
        records = json.dumps(self.export()["records"])
        self.assertNotIn("door", records)
        self.assertNotIn(hashlib.sha256(SECRET.encode()).hexdigest()[:16], records)
        time.sleep(0.05)
        self.write("notes/door.md", "ask the porter")
        self.said("mine", "notes")
        self.assertEqual(self.contents(), ["ask the porter"])

    def test_conversations_are_redacted_and_notes_are_not(self):
        commit = hashlib.sha1(b"").hexdigest()
        texts = [f"use {TOKEN}", "postgres://ann:hunter2pass@db/shop", f"fixed in {commit}"]
        self.mine(texts)
        [content] = self.contents()
        self.assertEqual([text in content for text in (TOKEN, "hunter2pass", commit)], [False, False, True])
        self.mine(texts, "--no-redact")
        self.said("mine", self.write("notes/key.md", TOKEN))
        self.assertEqual([TOKEN in content for content in self.contents()], [True, True])


if __name__ == "__main__":
    unittest.main()
