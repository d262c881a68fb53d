"""Reads and scores LoCoMo, by Maharana, Lee, Tulyakov, Bansal, Barbieri and Fang (ACL 2024).

Its licence is CC BY-NC 4.0, so it is downloaded and never shipped. LOCOMO names a copy of locomo10.json.
"""
import hashlib
import itertools
import json
import os
import re
import sys
import time
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean, quantiles

COMMIT = "3eb6f2c585f5e1699204e3c3bdf7adc5c28cb376"
URL = f"https://raw.githubusercontent.com/snap-research/locomo/{COMMIT}/data/locomo10.json"
SHA256 = "79fa87e90f04081343b8c8debecb80a9a6842b76a7aa537dc9fdf651ea698ff4"
DOWNLOAD = Path(__file__).resolve().parents[2] / ".build/locomo/locomo10.json"
RESULTS = 20
# The questions of this category have no answer.
ADVERSARIAL = 5
COLUMNS = ["R@5", "R@10", "MRR", "p50 / p95 ms"]


@dataclass
class Turn:
    id: str
    speaker: str
    date: str
    text: str
    # The description of the turn's photo, or empty.
    caption: str

    @property
    def content(self) -> str:
        return f"{self.speaker}: {self.text} {self.caption}".strip()

    @property
    def dated(self) -> str:
        """The text for a store without titles. Search by vectors finds more if the caption is marked."""
        photo = f"[shares {self.caption}]" if self.caption else ""
        return f"{self.date} {self.speaker}: {self.text} {photo}".strip()


@dataclass
class Question:
    conversation: str
    text: str
    evidence: set[str]


@dataclass
class Answer:
    question: Question
    turns: list[str]
    milliseconds: float

    def recall(self, depth: int) -> float:
        return len(self.question.evidence.intersection(self.turns[:depth])) / len(self.question.evidence)

    def reciprocal_rank(self) -> float:
        return next((1 / rank for rank, turn in enumerate(self.turns, 1) if turn in self.question.evidence), 0)


Conversations = dict[str, list[Turn]]
Search = Callable[[Question], list[str]]


def checked_file() -> bytes:
    source = os.environ.get("LOCOMO") or (str(DOWNLOAD) if DOWNLOAD.exists() else URL)
    try:
        data: bytes = urllib.request.urlopen(URL, timeout=60).read() if source == URL else Path(source).read_bytes()
    except OSError as error:
        sys.exit(f"locomo: cannot read {source}: {error}. Set LOCOMO to the path of a copy of locomo10.json.")
    if hashlib.sha256(data).hexdigest() != SHA256:
        sys.exit(f"locomo: {source} does not have the SHA-256 {SHA256}")
    if source == URL:
        DOWNLOAD.parent.mkdir(parents=True, exist_ok=True)
        DOWNLOAD.write_bytes(data)
    return data


def read() -> tuple[Conversations, list[Question]]:
    conversations: Conversations = {}
    questions = []
    for sample in json.loads(checked_file()):
        sessions = sample["conversation"]
        turns = conversations.setdefault(sample["sample_id"], [])
        for session in itertools.takewhile(sessions.__contains__, (f"session_{n}" for n in itertools.count(1))):
            date = sessions[f"{session}_date_time"]
            for turn in sessions[session]:
                turns.append(Turn(turn["dia_id"], turn["speaker"], date, turn["text"], turn.get("blip_caption", "")))
        for asked in sample["qa"]:
            # Some fields hold several ids, a stray colon or a leading zero.
            named = {f"D{one}:{other}" for one, other in re.findall(r"D:?(\d+):0*(\d+)", " ".join(asked["evidence"]))}
            evidence = named.intersection(turn.id for turn in turns)
            if evidence and asked["category"] != ADVERSARIAL:
                questions.append(Question(sample["sample_id"], asked["question"], evidence))
    return conversations, questions


def warm_up(search: Search, conversations: Conversations) -> None:
    for name in conversations:
        search(Question(name, "What happened last week?", set()))


def ask(search: Search, question: Question) -> Answer:
    start = time.monotonic()
    turns = search(question)
    return Answer(question, turns, 1000 * (time.monotonic() - start))


def figures(answers: list[Answer]) -> list[str]:
    """Returns the cells of `COLUMNS`."""
    quality = [fmean(answer.recall(depth) for answer in answers) for depth in (5, 10)]
    quality.append(fmean(answer.reciprocal_rank() for answer in answers))
    percentiles = quantiles([answer.milliseconds for answer in answers], n=100)
    return [*(f"{value:.3f}" for value in quality), f"{percentiles[49]:.1f} / {percentiles[94]:.1f}"]


def print_row(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def print_heading(*cells: str) -> None:
    print_row(*cells)
    print("|---|" + "---:|" * (len(cells) - 1))


if __name__ == "__main__":
    checked_file()
