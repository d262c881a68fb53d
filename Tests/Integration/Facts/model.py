"""Sends seeded random writes, and compares the store with a small model of facts after each.

model.py [SEEDS]
"""

import random
import sys
import unittest
from dataclasses import dataclass

from team import Team

SEEDS = range(int(sys.argv.pop(1)) if sys.argv[1:2] and sys.argv[1].isdigit() else 4)
STEPS = 50
DEFAULTS = {"tags": [], "priority": 5, "confidence": 1.0, "tier": "long"}


@dataclass
class Text:
    content: str
    ticket: int
    successor: str | None = None
    forgotten_at: int | None = None


class Run:
    def __init__(self, test, seed, agent, needs_approval):
        self.test, self.agent, self.needs_approval = test, agent, needs_approval
        self.random = random.Random(seed)
        self.texts, self.notes, self.erased, self.exports, self.sent = {}, {}, set(), [], []
        self.step = 0

    def later(self, id):
        while id := self.texts[id].successor:
            yield id

    def live(self):
        return [id for id, text in self.texts.items() if text.forgotten_at is None]

    def head(self, id):
        return [id, *(later for later in self.later(id) if later in self.live())][-1]

    def current(self):
        return [id for id in self.live() if self.head(id) == id]

    def write(self, method, path, body, agent=None):
        """Returns the id of the written memory."""
        request = (method, path, body, agent or self.agent)
        key = f"{self.test.namespace}-{len(self.sent)}"
        self.sent.append((request, key))
        response = self.test.call(*request, key=key)
        return self.test.approve(response) if "pending_id" in response else response.get("id")

    def say(self, content, ticket, **fields):
        body = {"content": content, "namespace": self.test.namespace, "metadata": {"ticket": ticket}, **fields}
        return self.write("POST", "/api/v2/remember", body)

    def new_content(self):
        return f"lives at street{self.step}x"

    def remember(self):
        self.texts[self.say(self.new_content(), self.step)] = Text(self.new_content(), self.step)

    def repeat_on_another_occasion(self):
        content = self.texts[self.random.choice(self.current())].content
        self.texts[self.say(content, self.step)] = Text(content, self.step)

    def send_the_chat_again(self):
        for id, text in list(self.texts.items()):
            if text.successor and self.random.random() < 0.5:
                self.say(text.content, text.ticket, unless_corrected=True)

    def correct(self):
        old = self.random.choice(self.current())
        copies = [id for id in self.current() if self.texts[id].content == self.texts[old].content]
        if any(self.texts[id].successor for id in copies):
            return
        new = self.write("POST", f"/api/v2/memories/{old}/correct", {"content": self.new_content()})
        self.texts[new] = Text(self.new_content(), self.texts[old].ticket)
        for id in copies:
            self.texts[id].successor = new

    def edit(self):
        id = self.random.choice(self.current())
        self.write("PUT", f"/api/v1/memories/{id}", {"metadata": {"ticket": self.texts[id].ticket}})
        self.write("PUT", f"/api/v1/memories/{id}", {"content": self.new_content()})
        self.texts[id].content = self.new_content()

    def forget(self):
        id = self.random.choice(self.live())
        replaced = [old for old in self.live() if id in self.later(old) and self.head(id) == id]
        if self.needs_approval or self.random.random() < 0.5:
            self.write("POST", f"/api/v2/memories/{id}/forget", {})
        else:
            self.write("POST", "/api/v1/archive", {"ids": [id], "reason": "forget"})
        for each in id, *replaced:
            self.texts[each].forgotten_at = self.step

    def revert(self):
        forgotten = [id for id in self.texts if id not in self.live()]
        if not forgotten:
            return
        id = self.random.choice(forgotten)
        self.test.revert(id, agent="ada" if self.needs_approval else self.agent)
        step = self.texts[id].forgotten_at
        for text in self.texts.values():
            if text.forgotten_at == step:
                text.forgotten_at = None

    def erase_an_outdated_text(self):
        outdated = [id for id in self.live() if self.head(id) != id]
        if not outdated:
            return
        id = self.random.choice(outdated)
        self.write("POST", f"/api/v2/memories/{id}/erase", {"wait_ms": 0}, "ada")
        self.erased.add(id)
        gone = self.texts.pop(id)
        for text in self.texts.values():
            if text.successor == id:
                text.successor = gone.successor

    def retry(self):
        request, key = self.random.choice(self.sent)
        self.test.send(*request, key=key)

    def export(self):
        self.exports.append(self.test.export())

    def import_an_earlier_export(self):
        """An import may bring back what was forgotten, but makes no corrected text current."""
        if not self.exports:
            return
        before = self.current()
        self.test.call(
            "POST", "/api/v1/import", self.random.choice(self.exports), "ada" if self.needs_approval else self.agent
        )
        for id, row in self.test.rows().items():
            if id in self.texts and id not in self.live():
                self.texts[id].content, self.texts[id].forgotten_at = row["content"], None
        self.test.assertEqual([id for id in self.current() if id not in before and self.texts[id].successor], [])

    def store(self):
        title = self.random.choice(["rota", "keys"])
        choices = {"tags": [[], ["a"], ["b"]], "priority": [2, 9], "confidence": [0.25, 0.5], "tier": ["mid", "long"]}
        named = {name: self.random.choice(values) for name, values in choices.items() if self.random.random() < 0.4}
        named["content"] = f"note {self.step}"
        id = self.write("POST", "/api/v1/memories", {"title": title, "namespace": self.test.namespace, **named})
        self.notes[id] = self.notes.get(id, DEFAULTS) | named

    def check(self):
        equal, rows = self.test.assertEqual, self.test.rows()
        equal(sorted(rows), sorted([*self.live(), *self.notes]))
        for id in self.live():
            row, content = rows[id], self.texts[id].content
            equal((row["content"], row["superseded_by"] or id), (content, self.head(id)))
            equal((row["title"][: len(content)], row.get("expires_at")), (content, None))
        for id, note in self.notes.items():
            equal({name: rows[id][name] for name in note}, note)
            equal(rows[id].get("expires_at") is None, note["tier"] == "long")
        if self.live():
            id = self.random.choice(self.live())
            word = self.texts[id].content.split()[-1]
            found = self.test.get(
                "/api/v1/recall",
                context=word,
                namespace=self.test.namespace,
                superseded="false",
                touch="false",
                limit=50,
            )
            hits = {row["id"] for row in found["memories"]}
            self.test.assertIn(self.head(id), hits)
            equal(hits - {*self.current(), *self.notes}, set())

    def play(self):
        weights = {
            self.remember: 2,
            self.repeat_on_another_occasion: 2,
            self.send_the_chat_again: 2,
            self.correct: 6,
            self.edit: 1,
            self.forget: 3,
            self.revert: 2,
            self.erase_an_outdated_text: 0.5,
            self.retry: 2,
            self.export: 2,
            self.import_an_earlier_export: 2,
            self.store: 3,
        }
        done = []
        for self.step in range(STEPS):
            [action] = self.random.choices(list(weights), list(weights.values())) if self.live() else [self.remember]
            done.append(action.__name__)
            try:
                action()
                self.check()
            except AssertionError as error:
                raise AssertionError(f"after {', '.join(done)}: {error}") from None


class Model(Team):
    def play(self, agent, needs_approval=False):
        for seed in SEEDS:
            with self.subTest(seed=seed):
                self.namespace = f"{agent}-{needs_approval}-{seed}".lower()
                if needs_approval:
                    self.require_approval(delete="approve")
                Run(self, self.namespace, agent, needs_approval).play()

    def test_an_administrator(self):
        self.play("ada")

    def test_a_member(self):
        self.play("bob")

    def test_a_member_under_approval(self):
        self.play("bob", needs_approval=True)


if __name__ == "__main__":
    unittest.main()
