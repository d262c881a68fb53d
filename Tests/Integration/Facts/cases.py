"""What a write means under default settings, case by case."""

import hashlib
import json
import unittest
import uuid

from team import Team
from processes import until

OLD, NEW = "Her address is 5 Elm Road", "Her address is 9 Oak Lane"


class Corrections(Team):
    def test_an_occasion_does_not_keep_facts_apart(self):
        old = self.remember(OLD, metadata={"ticket_id": 1, "user": "ann"})["id"]
        self.remember(OLD, metadata={"ticket_id": 1, "user": "eve"})
        new = self.remember(OLD.replace("5", "7"), metadata={"ticket_id": 2, "user": "ann"})
        self.assertEqual([row["id"] for row in new["related"]], [old])
        self.assertEqual(self.correct(old, OLD.replace("5", "7"))["id"], new["id"])

    def test_a_correction_reaches_copies_but_not_those_of_others(self):
        for text in OLD, OLD + ", which is behind the old mill" * 3:
            ids = [self.remember(text, metadata={"ticket": number})["id"] for number in range(3)]
            self.remember(text, metadata={"ticket": 3, "user": "eve"})
            self.call("POST", "/api/v1/memories", {"title": "Eve", "content": text, "namespace": self.namespace})
            new = self.correct(ids[1], NEW + text[25:])["id"]
            self.assertEqual([self.rows()[id]["superseded_by"] for id in ids], [new] * 3)
            self.assertEqual(self.current().count(text), 2)

    def test_a_text_that_displaced_a_correction_is_current_whenever_a_revert_brings_it_back(self):
        old = self.remember(OLD)["id"]
        self.correct(old, NEW)
        self.call("PUT", f"/api/v1/memories/{old}", {"content": "Her address is 1 Mill Lane"})
        third, first = (row["version"] for row in self.call("GET", f"/api/v2/memories/{old}/history")["versions"])
        for version, current in [(first, NEW), (third, "Her address is 1 Mill Lane")] * 2:
            self.call("POST", f"/api/v2/memories/{old}/revert", {"version": version})
            self.assertEqual(self.current(), [current])
        self.call("POST", f"/api/v2/memories/{old}/revert", {"version": first})
        self.correct(self.remember(NEW)["id"], "Her address is 2 Quay Road")
        self.call("POST", f"/api/v2/memories/{old}/revert", {"version": third})
        self.assertEqual(self.current(), ["Her address is 2 Quay Road"])

    def test_each_version_that_a_revert_made_comes_back_as_it_was(self):
        old = self.remember(OLD)["id"]
        self.correct(old, NEW)
        self.call("PUT", f"/api/v1/memories/{old}", {"content": "Her address is 1 Mill Lane"})
        third, first = (row["version"] for row in self.call("GET", f"/api/v2/memories/{old}/history")["versions"])
        made = []
        for version in first, third:
            self.call("POST", f"/api/v2/memories/{old}/revert", {"version": version})
            made.append((self.call("GET", f"/api/v2/memories/{old}/history")["versions"][0]["version"], self.current()))
        for version, current in made * 2:
            self.call("POST", f"/api/v2/memories/{old}/revert", {"version": version})
            self.assertEqual(self.current(), current)

    def test_deleting_one_text_of_a_cycle_leaves_the_newest_other_one_current(self):
        for deleted, current in enumerate(["third", "fourth", "fourth"]):
            ids = [self.remember(f"first {deleted}")["id"]]
            for text in "second", "third":
                ids.append(self.correct(ids[-1], f"{text} {deleted}")["id"])
            self.call("PUT", f"/api/v1/memories/{ids[0]}", {"content": f"fourth {deleted}"})
            self.call("DELETE", f"/api/v1/memories/{ids[deleted]}")
            self.assertEqual([text for text in self.current() if str(deleted) in text], [f"{current} {deleted}"])

    def test_only_a_single_remember_says_a_corrected_text_anew(self):
        old = self.remember(OLD)["id"]
        self.correct(old, NEW)
        for fields in {}, {"metadata": {"session": 2}}:
            self.assertEqual(self.remember(OLD.lower() + ".", unless_corrected=True, **fields)["id"], old)
        self.assertTrue(self.remember(OLD)["created"])

    def test_delete_takes_a_correction_back_and_v1_archives_one_row(self):
        old = self.remember(OLD)["id"]
        self.sandbox.run("delete", self.correct(old, NEW)["id"])
        self.assertEqual(self.current(), [OLD])
        self.call("POST", "/api/v1/archive", {"ids": [self.correct(old, NEW)["id"]], "reason": "forget"}, rules=False)
        self.assertEqual(self.current(), [OLD])

    def test_forgetting_by_words_takes_the_chain(self):
        new = self.correct(self.remember(OLD)["id"], NEW)["id"]
        forget = ["forget", "-n", self.namespace, "--pattern=oak"]
        self.assertRegex(self.sandbox.run(*forget, "--dry-run"), f"would forget 2 .*\n.*{NEW}.*\n.*{OLD}")
        self.assertEqual(self.sandbox.run(*forget), "forgot 2 memories")
        self.assertEqual(self.rows(), {})
        self.sandbox.run("archive", "restore", new)
        self.assertEqual((len(self.rows()), self.current()), (2, [NEW]))
        forget.pop()
        self.assertIn("would forget 2 ", self.sandbox.run(*forget, "--dry-run"))
        self.assertEqual(self.sandbox.run(*forget), "forgot 2 memories")

    def test_forgetting_an_expired_replacement_leaves_the_text_that_is_current_again(self):
        old, new = self.remember(OLD)["id"], self.remember(NEW, ttl_secs=2)["id"]
        self.call("POST", "/api/v1/links", {"source_id": new, "target_id": old, "relation": "supersedes"})
        until("the expiry", lambda: self.current() == [OLD])
        self.sandbox.run("forget", "-n", self.namespace, "--pattern=oak")
        self.assertEqual(self.current(), [OLD])

    def test_undo_restores_what_was_there_before_the_agent(self):
        first, second = self.remember(OLD)["id"], self.correct(self.remember("Her cat is Tom")["id"], "Her cat is Tim")
        for id in self.correct(first, NEW, "bob")["id"], second["id"]:
            self.call("POST", "/api/v1/archive", {"ids": [id]}, "bob")
        self.sandbox.run("undo", "--agent=bob", "--since=1h", "-n", self.namespace, "--yes")
        self.assertEqual((len(self.rows()), self.current()), (3, [OLD, "Her cat is Tim"]))

    def test_no_summary_and_no_copy_makes_an_old_text_current(self):
        self.namespace += "/ann"
        old = self.remember(OLD)["id"]
        ids = [self.correct(old, NEW)["id"], self.remember("She has a cat")["id"]]
        copying = self.sandbox.attempt("promote", old, "--to-namespace", self.namespace[:-4])
        self.assertIn("has been corrected", copying.stderr)
        self.sandbox.run("consolidate", ",".join(ids), "-T", "Ann", "-s", "A summary", "-n", "summaries")
        self.assertEqual(self.current(), [])

    def test_an_import_does_not_bring_back_a_deleted_old_text_as_current(self):
        old = self.remember(OLD)["id"]
        export = self.export()
        self.correct(old, NEW)
        self.sandbox.run("delete", old)
        self.call("POST", "/api/v1/import", export)
        self.assertEqual((len(self.rows()), self.current()), (2, [NEW]))


class Approval(Team):
    def test_the_approver_does_not_wait_for_herself(self):
        id = self.remember(OLD, "bob")["id"]
        self.require_approval(delete="owner")
        self.assertIn("pending_id", self.correct(id, NEW, "bob"))
        self.sandbox.run("update", id, "-c", "Her address is 6 Elm Road")
        self.correct(id, NEW)
        self.assertEqual(self.current(), [NEW])
        self.assertEqual(self.send("DELETE", f"/api/v1/memories/{id}")[0], 403)
        note = {"title": "a", "content": "b", "namespace": self.namespace}
        self.assertIn("pending_id", self.call("POST", "/api/v1/memories", note, rules=False))

    def test_naming_the_long_tier_is_a_promotion_of_a_long_memory_that_expires(self):
        self.require_approval(write="any", promote="approve")
        note = {"title": "Rota", "content": "Ann", "namespace": self.namespace}
        id = self.call("POST", "/api/v1/memories", note | {"ttl_secs": 600}, "bob")["id"]
        for request in ("POST", "/api/v1/memories", note), ("PUT", f"/api/v1/memories/{id}", {"content": "Ann"}):
            method, path, body = request
            self.call("POST", "/api/v1/memories", note | {"ttl_secs": 600}, "bob")
            self.assertNotIn("pending_id", self.call(method, path, body, "bob"))
            self.assertNotIn("pending_id", self.call(method, path, body | {"tier": "long"}, "bob", rules=False))
            queued = self.call(method, path, body | {"tier": "long"}, "bob")
            self.assertIn("expires_at", self.rows()[id])
            self.approve(queued)
            self.assertNotIn("expires_at", self.rows()[id])

    def test_she_still_waits_for_any_human(self):
        self.require_approval(approver="human")
        self.assertIn("pending_id", self.remember(OLD))

    def test_a_waiting_store_leaves_what_was_changed_meanwhile(self):
        note = {"title": "Rota", "content": "Ann", "namespace": self.namespace}
        id = self.call("POST", "/api/v1/memories", note | {"tags": ["old"]})["id"]
        self.require_approval()
        queued = self.call("POST", "/api/v1/memories", note | {"content": "Bob"}, "bob")
        self.sandbox.run("update", id, "--tags=new")
        self.approve(queued)
        self.assertEqual([self.rows()[id][name] for name in ("content", "tags")], ["Bob", ["new"]])

    def test_a_member_stores_her_expiring_note_again_at_once(self):
        note = {"title": "Rota", "content": "Ann", "namespace": self.namespace}
        self.call("POST", "/api/v1/memories", note | {"tier": "mid"}, "bob")
        self.require_approval(write="any", promote="approve")
        self.assertEqual(self.call("POST", "/api/v1/memories", note, "bob")["tier"], "mid")


class Titles(Team):
    def found(self, word):
        return self.get("/api/v1/search", q=word, namespace=self.namespace)["count"]

    def test_a_derived_title_follows_its_text(self):
        stored = json.loads(self.sandbox.run("store", "The safe code is 4711", "-n", self.namespace, "--json"))["id"]
        remembered = self.remember("The door code is 4711")["id"]
        self.call("PUT", f"/api/v1/memories/{remembered}", {"metadata": {"reviewed": True}}, rules=False)
        self.remember("Ask the porter")
        for id in stored, remembered:
            self.sandbox.run("update", id, "-c", "Ask the porter")
        self.assertEqual(self.found("4711"), 0)
        # The digits alone may occur in an id or a time.
        self.assertNotIn("is 4711", json.dumps([self.export(), self.tool("list")]))
        self.remember("The safe code is 4711")
        self.sandbox.run("revert", stored)
        self.assertEqual(self.found("4711"), 2)

    def test_repeating_a_chat_or_an_import_does_not_undo_an_edit(self):
        (self.sandbox.home / "codes.jsonl").write_text(json.dumps({"content": "The door code is 4711"}))
        for _ in range(2):
            self.sandbox.run("import", "codes.jsonl", "-n", self.namespace)
            self.remember("The safe code is 4711", unless_corrected=True)
            for id in self.rows():
                self.sandbox.run("update", id, "-c", "Ask the porter")
        self.assertEqual(len(self.rows()), 2)

    def test_a_given_title_stays(self):
        for title in "Door", "4711":
            id = self.call(
                "POST", "/api/v1/memories", {"title": title, "content": "4711", "namespace": self.namespace}
            )["id"]
            self.assertEqual(self.call("PUT", f"/api/v1/memories/{id}", {"content": "none"})["title"], title)

    def test_the_tools_show_who_spoke(self):
        self.remember("I can refund that", metadata={"role": "assistant"})
        self.remember("Please do", metadata={"role": "user", "name": "Ann"})
        self.remember("Eve runs the shop", metadata={"role": "owner"})
        lines = sorted(line.split(" ", 2)[2] for line in self.tool("list")["content"][0]["text"].splitlines())
        self.assertEqual(lines, ["Ann: Please do", "Eve runs the shop", "assistant: I can refund that"])


class DatedFacts(Team):
    def test_a_date_changes_nothing_else(self):
        date = {"created_at": "2024-05-01T10:00:00Z"}
        first = self.remember("I moved to Porto", **date)["id"]
        self.assertEqual(self.remember("i moved to Porto.", **date)["id"], first)
        self.assertNotEqual(self.remember("I moved to Porto", created_at="2020-01-01")["id"], first)
        self.assertEqual(self.rows()[first]["updated_at"], "2024-05-01T10:00:00+00:00")
        self.assertIn("credential", self.remember("use ghp_" + "aB3dE6gH9" * 4, **date)["warning"])
        self.require_approval()
        approved = self.approve(self.remember("I had a dog", "bob", **date))
        self.assertEqual(self.rows()[approved]["created_at"], "2024-05-01T10:00:00+00:00")

    def test_a_retry_after_an_erasure_stores_nothing(self):
        body = {"content": OLD, "namespace": self.namespace, "created_at": "2024-05-01"}
        self.sandbox.run("erase", self.call("POST", "/api/v2/remember", body, key="once")["id"], "--yes")
        self.send("POST", "/api/v2/remember", body, key="once")
        self.assertEqual(self.rows(), {})

    def test_imported_facts_are_known(self):
        # The title that the Python package of 0.7.0 gave a fact with this date.
        date = "2024-05-01T10:00:00.120000+00:00"
        title = f"{OLD} #{hashlib.sha256(json.dumps(date).encode()).hexdigest()[:12]}"
        row = {"id": str(uuid.uuid4()), "namespace": self.namespace, "title": title, "content": OLD, "tier": "long"}
        self.call("POST", "/api/v1/import", {"memories": [row | {"created_at": date, "updated_at": date}]})
        (self.sandbox.home / "facts.jsonl").write_text(json.dumps({"content": NEW, "date": "2024-06-01"}))
        self.sandbox.run("import", "facts.jsonl", "-n", self.namespace)
        self.assertFalse(self.remember(OLD, created_at=date)["created"])
        self.assertFalse(self.remember(NEW, created_at="2024-06-01")["created"])


class Commands(Team):
    def refusal(self, *words):
        done = self.sandbox.attempt(*words)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def test_store_sets_what_it_names_and_prints_what_is_stored(self):
        words = ["store", "-T", "Rota", "-n", self.namespace, "--json"]
        first = json.loads(self.sandbox.run(*words, "-c", "Ann", "-p", "9", "--tags=ops", "--scope=team", "-S", "user"))
        self.assertEqual((first["tier"], first.get("expires_at")), ("long", None))
        second = json.loads(self.sandbox.run(*words, "-c", "Bob", "-p", "2"))
        for row in second, self.rows()[first["id"]]:
            self.assertEqual(
                [row["priority"], row["tags"], row["metadata"]["scope"], row["source"]], [2, ["ops"], "team", "user"]
            )
        self.assertIn("does not lower", self.refusal("update", first["id"], "--tier=short"))

    def test_a_summary_stays_with_its_sources(self):
        ids = [self.remember(text)["id"] for text in (OLD, NEW)]
        other = self.remember("Elsewhere", namespace="elsewhere")["id"]
        self.assertIn(
            "name the summary's namespace", self.refusal("consolidate", f"{ids[0]},{other}", "-T", "a", "-s", "b")
        )
        self.sandbox.run("consolidate", ",".join(ids), "-T", "Ann", "-s", "A summary")
        self.assertEqual(self.current(), ["A summary"])
        self.refusal("auto-consolidate")

    def test_a_chat_of_one_question_is_mined(self):
        messages = [{"sender": "human", "text": "Why?"}, {"sender": "assistant", "text": "Because."}]
        (self.sandbox.home / "chats.json").write_text(
            json.dumps([{"uuid": "a", "name": "A", "chat_messages": messages}])
        )
        self.sandbox.run("mine", "chats.json", "-n", self.namespace)
        self.assertEqual(len(self.rows()), 1)

    def test_a_short_prefix_selects_nothing(self):
        id = "7a" + str(uuid.uuid4())[2:]
        rows = [{"id": each, "title": each, "content": "a", "namespace": self.namespace} for each in (id, "q")]
        (self.sandbox.home / "rows.jsonl").write_text("\n".join(map(json.dumps, rows)))
        self.sandbox.run("import", "rows.jsonl")
        for words in ["erase", "--yes"], ["delete"], ["forget"], ["update", "-p", "2"], ["promote"], ["revert"]:
            self.assertIn("too short", self.refusal(words[0], id[:5], *words[1:]), words)
        self.assertIn("too short", self.refusal("correct", id[:5], "b"))
        self.assertEqual(self.send("POST", f"/api/v2/memories/{id[:5]}/erase", {}, rules=False)[0], 400)
        self.sandbox.run("get", id[:5])
        self.call("PUT", f"/api/v1/memories/{id[:5]}", {"priority": 2}, rules=False)
        for given in id[:6], "q":
            self.sandbox.run("forget", given)
        self.assertEqual(self.rows(), {})

    def test_a_misspelt_tier_or_operator_is_refused(self):
        id = self.remember(OLD, metadata={"year": {"gte": 2}, "in": 1, "or": [1]})["id"]
        for words in ["list"], ["search", "a"], ["recall", "a"], ["update", id], ["forget"], ["store", "a"]:
            self.assertIn("invalid tier: lng", self.refusal(*words, "--tier=lng"), words)
        for filter in {"OR": [{"a": 1}]}, {"year": {"gte": 2}}, {"$or": [{"year": {"$not": {"in": [1]}}}]}:
            self.assertIn("without its $", self.refusal("list", "--filter", json.dumps(filter)))
        for filter in {"year.gte": 2}, {"$and": [{"in": 1}]}, {"or": {"$eq": [1]}}:
            self.assertEqual(self.get("/api/v1/memories", filter=json.dumps(filter))["count"], 1)

    def test_an_empty_key_prefix_removes_nothing(self):
        self.call("POST", "/api/v2/write", {"steps": [{"op": "put", "space": ["a"], "key": "k", "value": 1}]})
        step = {"op": "delete_prefix", "space": ["a"], "key_prefix": ""}
        self.assertIn("must not be empty", self.send("POST", "/api/v2/write", {"steps": [step]})[1].get("error", ""))


class Imports(Team):
    def import_as_member(self, export):
        (self.sandbox.home / "export.json").write_text(json.dumps({"format_version": 5, **export}))
        self.sandbox.run("import", "export.json", "--api-key", self.keys["bob"])

    def test_only_a_row_with_its_id_unpins_a_memory(self):
        id = self.remember("Never push to main", "bob", pin=True)["id"]
        [row] = self.export()["memories"]
        for given, priority in (str(uuid.uuid4()), 10), (id, 5):
            now = self.remember(f"A later write for {priority}", namespace="elsewhere")["id"]
            time = self.get(f"/api/v1/memories/{now}")["updated_at"]
            self.import_as_member({"memories": [row | {"id": given, "priority": 5, "updated_at": time}]})
            self.assertEqual(self.rows()[id]["priority"], priority)

    def test_a_member_imports_the_links_that_a_store_has_made(self):
        first = self.remember(OLD, "bob")["id"]
        middle = self.correct(first, "Her address is unknown", "bob")["id"]
        self.correct(middle, NEW, "bob")
        self.sandbox.run("delete", middle)
        text = json.dumps(self.export())
        for id in self.rows():
            text = text.replace(id, str(uuid.uuid4()))
        text = text.replace(self.namespace, "imported")
        self.namespace = "imported"
        self.import_as_member(json.loads(text))
        self.assertEqual(self.current(), [NEW])

    def test_an_export_may_have_any_number_of_combining_marks(self):
        content = "a" + "\u0301" * 1_200
        self.remember("A text", "bob")
        [row] = self.export()["memories"]
        self.import_as_member({"memories": [row | {"id": str(uuid.uuid4()), "title": "Marks", "content": content}]})
        self.assertIn(content, self.current())
        self.assertEqual(self.send("POST", "/api/v2/remember", {"content": content})[0], 400)


if __name__ == "__main__":
    unittest.main()
