"""Runs the guide with two executables, alone and in a team, and prints what differs as JSON for scripts/test-release.

usage: compare.py OLDER NEWER
"""

import concurrent.futures
import dataclasses
import itertools
import json
import os
import re
import sys
from pathlib import Path

sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("", "Manual")]
from observations import Observation, changed_rows, parsed, unordered  # noqa: E402
from settings import Alone, Team, filled  # noqa: E402
from steps import all_steps  # noqa: E402

AS_ADMINISTRATOR = " (as administrator)"
AGAIN = " (again)"


class Run:
    """All steps with one executable, on a copy of the setting's store. Ada reads through pipes, Bob on a terminal."""

    def __init__(self, setting, executable):
        self.setting = setting
        self.executable = executable
        # The observation and the step of each name.
        self.observations = {}
        self.steps = {}

    def perform(self, rounds):
        self.setting.restore()
        self.setting.use(self.executable)
        self.setting.start()
        self.rows = self.setting.rows()
        self.request_count = self.setting.request_count()
        for steps, author in itertools.product(rounds, self.setting.authors):
            for previous, step in zip([None, *steps], steps):
                if not previous or previous.page != step.page:
                    author.shell.ids = {}
                self.attempt(step, author)
        self.setting.stop()
        return self

    def attempt(self, step, author):
        name = f"{author.name}, {step.page}: {' '.join(step.command.split())[:120]}"
        while name in self.observations:
            name += " (next)"
        failed = self.repeat(name, step, author).exit_code
        if failed and step.roles and self.setting.administrator_key:
            self.repeat(name + AS_ADMINISTRATOR, step, author, self.setting.administrator_key)

    def repeat(self, name, step, author, key=""):
        """Runs a step, and once more if it has changed the store."""
        first = self.observe(name, step, author, key)
        if first.rows:
            self.observe(name + AGAIN, step, author, key)
        return first

    def observe(self, name, step, author, key):
        result = author.shell.run(
            step.command, on_terminal=step.asks or author.name == "bob", typed="y\n" * step.asks,
            prefix=f"MNEME_API_KEY={key}")
        try:
            requests = self.setting.request_count() - self.request_count
            self.setting.wait_after(requests)
        except ConnectionError:
            # The step has stopped the personal node.
            self.setting.start()
            requests = None
        if result.returncode == 0:
            author.shell.match_ids(step.shown, result.stdout)
        before, self.rows = self.rows, self.setting.rows()
        # That export was one more request.
        self.request_count = self.setting.request_count() if requests is None else self.request_count + requests + 1
        output, errors = (
            parsed(re.sub(r"(?m)^y\n", "", text).replace(self.executable, str(self.setting.executable)))
            for text in (result.stdout, result.stderr))
        if step.is_ranked:
            output, errors = unordered(output), unordered(errors)
        self.steps[name] = step
        self.observations[name] = Observation(
            result.returncode, output, errors, changed_rows(before, self.rows), requests)
        return self.observations[name]


@dataclasses.dataclass
class Result:
    differences: dict
    # Those of the newer executable.
    observations: dict
    steps: dict

    def failures(self):
        """Returns the output of each step that has failed."""
        return {
            name: json.dumps([seen.output, seen.error_output], indent=1, ensure_ascii=False)
            for name, seen in self.observations.items() if seen.exit_code}


def compare(kind, *executables):
    rounds = all_steps()
    with filled(kind, executables[0]) as setting:
        older, newer = (Run(setting, executable).perform(rounds) for executable in executables)
    # A step that only one of them has repeated already differs in its rows or its exit code.
    differences = {
        f"{kind.name}, {name}: {aspect}": diff
        for name, seen in newer.observations.items() if name in older.observations
        for aspect, diff in seen.differences(older.observations[name]).items()}
    return Result(differences, newer.observations, newer.steps)


def failures(alone, team):
    """Finds the steps that fail alone, which would compare only an error, and those that fail only in the team."""
    failed_alone = alone.failures()
    failed_in_team = team.failures()
    found = {
        f"fails alone: {name}": output for name, output in failed_alone.items()
        if name.startswith("ada") and not name.endswith(AGAIN) and not alone.steps[name].may_fail}
    for name, output in failed_in_team.items():
        if name in failed_alone or name not in alone.steps:
            continue
        if not team.steps[name].is_excused(output):
            found[f"fails in the team, and its section does not name the role: {name}"] = output
        elif output := failed_in_team.get(name + AS_ADMINISTRATOR):
            found[f"fails in the team, even for an administrator: {name}"] = output
    return found


def main():
    older, newer = map(os.path.realpath, sys.argv[1:])
    with concurrent.futures.ProcessPoolExecutor() as pool:
        alone, team = pool.map(compare, [Alone, Team], [older] * 2, [newer] * 2)
    json.dump({"differences": alone.differences | team.differences, "failures": failures(alone, team)}, sys.stdout)


if __name__ == "__main__":
    main()
