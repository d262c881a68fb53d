"""Reads the training data, and draws labelled pairs of facts from it."""
# mypy: disable-error-code=import
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from random import Random

import torch

from bert import Encoder, Judge
from patterns import Pair, Patterns

HERE = Path(__file__).parent
NEIGHBOURS = 4
# The styles of lines that need special treatment. The top of training.txt describes all of them.
PARTIAL = "p"
RESTATED = "r"


@dataclass
class Line:
    """A fact, the later fact that replaces it (or an empty text), and later facts that leave it true."""

    style: str
    fact: str
    change: str
    others: list[str]

    @property
    def texts(self) -> list[str]:
        return [text for text in (self.fact, self.change, *self.others) if text]


@dataclass
class Project:
    lines: list[Line]
    # For each text, the most similar texts of the other lines.
    nearest: dict[str, list[str]]


def read_projects(path: Path) -> Iterator[list[Line]]:
    """Yields each project's lines. It omits partial changes, which cannot be judged without the question."""
    for project in re.split(r"^in .*\n", path.read_text(encoding="utf-8"), flags=re.MULTILINE)[1:]:
        rows = [row.split("|") for row in project.splitlines() if row and not row.startswith("#")]
        yield [Line(style, fact, change, others) for style, _, fact, change, *others in rows if style != PARTIAL]


def nearest_texts(groups: list[list[str]], embedder: Encoder) -> dict[str, list[str]]:
    """Returns for each text the most similar ones of the other groups."""
    texts = [text for group in groups for text in group]
    numbers = torch.tensor([number for number, group in enumerate(groups) for _ in group])
    vectors = embedder.infer([(text,) for text in texts])
    cosines = (vectors @ vectors.T).masked_fill(numbers[:, None] == numbers, -1)
    return {text: [texts[n] for n in row] for text, row in zip(texts, cosines.topk(NEIGHBOURS).indices)}


class Corpus:
    """All training data. Each call draws other pairs."""

    def __init__(self, line_files: list[str], embedder: Encoder, chance: Random) -> None:
        self.chance = chance
        self.projects = [
            Project(lines, nearest_texts([line.texts for line in lines], embedder))
            for name in line_files
            for lines in read_projects(HERE / name)
        ]
        statements = (HERE / "statements.txt").read_text(encoding="utf-8").splitlines()[1:]
        self.statements = nearest_texts([[text] for text in statements], embedder)
        texts = "\n".join(text for project in self.projects for text in project.nearest)
        names = sorted(set(re.findall(r"(?<=[a-z] )[A-Z]\w+", texts)))
        self.patterns = Patterns(HERE / "patterns.txt", names, chance)

    def from_lines(self) -> list[Pair]:
        return [pair for project in self.projects for line in project.lines for pair in self.from_line(line, project)]

    def from_line(self, line: Line, project: Project) -> Iterator[Pair]:
        chance = self.chance
        for other in line.others:
            yield Pair(line.fact, other, False)
        text = chance.choice([line.fact, *line.others])
        yield Pair(text, chance.choice(project.nearest[text]), False)
        if chance.random() < 0.3:
            yield Pair(chance.choice(line.others), line.fact, False)
        if not line.change:
            return
        yield Pair(line.fact, line.change, True)
        # Without these, the wording of a change would be enough.
        unaffected = chance.choice(project.nearest[line.change]) if chance.random() < 0.7 else line.others[0]
        yield Pair(unaffected, line.change, False)
        if chance.random() < 0.2:
            yield Pair(line.change, line.others[0], False)
        if line.style == RESTATED and chance.random() < 0.5:
            yield Pair(line.change, line.fact, True)

    def from_patterns(self, count: int) -> list[Pair]:
        return [self.patterns.pair() for _ in range(count)]

    def from_statements(self, count: int) -> list[Pair]:
        texts = self.chance.sample(list(self.statements), count)
        return [Pair(self.chance.choice(self.statements[text]), text, False) for text in texts]

    def unrelated(self) -> Pair:
        """Returns two facts from different lines of a project."""
        chance = self.chance
        project = chance.choice(self.projects)
        first, second = chance.sample(project.lines, 2)
        is_reworded = second.change and chance.random() < 0.5
        later = second.change if is_reworded else chance.choice([second.fact, *second.others])
        earlier = chance.choice(project.nearest[later]) if chance.random() < 0.4 else first.fact
        return Pair(earlier, later, False)

    def hardest(self, count: int, pool_size: int, judge: Judge) -> list[Pair]:
        """Returns those of a pool of unrelated pairs that the judge comes closest to taking for changes."""
        pool = sorted({self.unrelated() for _ in range(pool_size)})
        logits = judge.infer([(pair.earlier, pair.later) for pair in pool])
        return [pool[n] for n in logits.argsort(descending=True)[:count]]
