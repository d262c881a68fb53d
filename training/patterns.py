"""Makes pairs of facts from the templates of patterns.txt."""
import re
from dataclasses import asdict, dataclass
from pathlib import Path
from random import Random
from typing import NamedTuple


class Pair(NamedTuple):
    earlier: str
    later: str
    is_change: bool


@dataclass
class Slots:
    """What a template can name."""

    noun: str
    part: str
    old: str
    new: str
    # Two sentences that give the old value, and one that gives the new value.
    fact: str
    still: str
    said: str
    why: str
    day: str

    def fill(self, template: str) -> str:
        return template.format(**asdict(self))


class Patterns:
    def __init__(self, path: Path, names: list[str], chance: Random) -> None:
        """`names` stand in for some tools, so that the judge cannot learn the tools by heart."""
        parts = re.split(r"^\[(.*)\]\n", path.read_text(encoding="utf-8"), flags=re.MULTILINE)
        self.sections = {name: text.splitlines() for name, text in zip(parts[1::2], parts[2::2])}
        self.names = names
        self.chance = chance

    def pair(self) -> Pair:
        earlier, later, is_change = self.tool_pair() if self.chance.random() < 2 / 3 else self.setting_pair()
        return Pair(self.sentence(earlier), self.sentence(later), is_change)

    def tool_pair(self) -> Pair:
        line, other_line = self.chance.sample(self.sections["tools"], 2)
        part, other_part = self.chance.sample(self.alternatives("part"), 2)
        tool = self.tool(line, part)
        template = self.pick("tool changes")
        change = tool.fill(template)
        cases = [
            (32, Pair(tool.fact, change, True)),
            (28, Pair(tool.fact, tool.fill(self.pick("tool others")), False)),
            (14, Pair(tool.fact, self.tool(other_line, part).fill(template), False)),
            (12, Pair(f"{tool.fact} for the {part}", f"{part}: {change}", True)),
            (14, Pair(f"{tool.fact} for the {part}", f"{other_part}: {change}", False)),
        ]
        return self.one_of(cases)

    def setting_pair(self) -> Pair:
        line, other_line = self.chance.sample(self.sections["settings"], 2)
        part, other_part = self.chance.sample(self.alternatives("part"), 2)
        setting = self.setting(line, part)
        template = self.pick("setting changes")
        cases = [
            (40, Pair(setting.fact, setting.fill(template), True)),
            (28, Pair(setting.fact, setting.fill(self.pick("setting others")), False)),
            (14, Pair(setting.fact, self.setting(other_line, part).fill(template), False)),
            (18, Pair(setting.fact, self.setting(line, other_part).fill(template), False)),
        ]
        return self.one_of(cases)

    def tool(self, line: str, part: str) -> Slots:
        noun, sentences, tools = line.split(";")
        old, new = self.chance.sample(tools.split("|") if self.chance.random() < 0.7 else self.names, 2)
        return self.slots(noun, sentences, part, old, new)

    def setting(self, line: str, part: str) -> Slots:
        noun, sentences, units = line.split(";")
        unit = self.chance.choice(units.split("|"))
        limit = 9999 if noun == "port" else self.chance.choice([9, 60, 900])
        numbers = self.chance.sample(range(2, limit), 2)
        old, new = (f"{number / 10 if noun == 'version' else number} {unit}".strip() for number in numbers)
        return self.slots(noun, sentences, part, old, new)

    def slots(self, noun: str, sentences: str, part: str, old: str, new: str) -> Slots:
        def stating(value: str) -> str:
            return self.chance.choice(sentences.split("|")).format(value, part=part)

        return Slots(noun, part, old, new, stating(old), stating(old), stating(new), self.pick("why"), self.pick("day"))

    def sentence(self, text: str) -> str:
        """Tidies a filled template, and sometimes adds a remark."""
        text = " ".join(text.split()).replace(" .", ".")
        text = f"{text[0].upper()}{text[1:]}."
        return f"{text} {self.pick('tail')}" if self.chance.random() < 0.15 else text

    def alternatives(self, section: str) -> list[str]:
        return self.sections[section][0].split("|")

    def pick(self, section: str) -> str:
        return self.chance.choice(self.alternatives(section))

    def one_of(self, cases: list[tuple[int, Pair]]) -> Pair:
        """Draws one of the pairs, each with its weight."""
        return self.chance.choices([pair for _, pair in cases], [weight for weight, _ in cases])[0]
