"""What a step did, without what differs from run to run, and how two such observations differ."""

import dataclasses
import datetime
import difflib
import json
import re

from shell import ID

# What counts as an id or a time. Versions, tokens and positions are log indexes, which background work also takes.
VARIABLE_TEXT = [
    (r"\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d)?(\.\d+)?(Z|\+00:00)?)?", lambda found: relative_time(found[0])),
    (r"\w{3}, \d\d \w{3} .* GMT|just now|\d+m ago", "TIME"),
    (ID + r"(-…)?|\b[0-9a-f]{12,}\b", "ID"),
    (r"(?i)\b(pid[- ]|process:? +|version |erasure |, now |memory has |counter/)\d+", r"\1N"),
    (r"(?i)(etag: \"|-index: |content-length: )\d+", r"\1N"),
    (r"(?<![.\d])\d+\.\d+\.\d+(?![.\d])", "RELEASE"),
]
COLOUR = r"\x1b\[[\d;]*m"
# The rows of `mneme cluster status` are log positions, and depend on which node leads.
STATUS_ROWS = r"(?<=^ENDPOINT) +NODE .*"
INDEX_FIELDS = {"version", "token", "index", "next", "cursor"}
# A recall writes these after its response.
ACCESS_FIELDS = {"access_count", "last_accessed_at"}
# What identifies a row in each list of an export. Other lists have no names, so a changed row counts as two.
NAME_FIELDS = ["id", "space", "key"]
ORDER_FIELDS = ["change", "namespace", "title", "space", "key", "source_id", "target_id", "action_type", "content"]


def relative_time(text):
    """A time near the run counts only by its distance in days, so a wrong expiry or a lost date still differs."""
    time = datetime.datetime.fromisoformat(text).replace(tzinfo=datetime.UTC)
    days = (time - datetime.datetime.now(datetime.UTC)) / datetime.timedelta(days=1)
    if abs(days) > 100:
        return text
    return "TIME" if abs(days) < 1.5 else f"TIME{round(days):+}d"


def normalized(value):
    if isinstance(value, dict):
        return {
            normalized(key): "N" if key in INDEX_FIELDS and item is not None else normalized(item)
            for key, item in value.items() if key not in ACCESS_FIELDS}
    if isinstance(value, list):
        return [normalized(item) for item in value]
    for pattern, replacement in VARIABLE_TEXT if isinstance(value, str) else []:
        value = re.sub(pattern, replacement, value)
    return value


def unordered(value):
    """Sorts lists and lines. A recall orders equal scores by id, so only its hits and their scores can be compared."""
    if isinstance(value, dict):
        return {key: unordered(item) for key, item in value.items()}
    if isinstance(value, list):
        return sorted(map(unordered, value), key=order)
    return sorted(value.splitlines()) if isinstance(value, str) and "\n" in value else value


def order(value):
    """Begins with fields that every release has, so that a new one does not change the order."""
    known = [value.get(field) for field in ORDER_FIELDS] if isinstance(value, dict) else []
    return json.dumps([known, value])


def parsed(output):
    """Returns a JSON document, or the lines of a text, each of which may be a JSON object."""
    output = re.sub(f"{COLOUR}|{STATUS_ROWS}", "", output, flags=re.MULTILINE | re.DOTALL)
    try:
        if isinstance(document := json.loads(output), dict):
            return normalized(document)
    except ValueError:
        pass
    lines = output.splitlines()
    return [parsed(line) for line in lines] if len(lines) > 1 else normalized(output.rstrip("\n"))


def named_rows(export):
    rows = {}
    titles = {row["id"]: row["title"] for row in export["memories"] + export["archived"]}
    for table in (table for table, value in export.items() if isinstance(value, list)):
        for row in export[table]:
            # A recall also extends the expiry.
            row = {key: value for key, value in row.items() if key not in ACCESS_FIELDS}
            row["expires_at"] = normalized(row.get("expires_at"))
            row |= {key: titles.get(row[key]) for key in ("source_id", "target_id") if key in row}
            rows[table, json.dumps([row[key] for key in NAME_FIELDS if key in row] or row)] = row
    return rows


def changed_rows(before, after):
    """Returns the rows in which two exports differ, in an order that does not depend on their ids."""
    old = named_rows(before)
    new = named_rows(after)
    changes = [{"change": f"removed from {name[0]}", **normalized(row)} for name, row in old.items() if name not in new]
    changes += [
        {"change": f"{'changed in' if name in old else 'added to'} {name[0]}", **normalized(row)}
        for name, row in new.items() if old.get(name) != row]
    return sorted(changes, key=order)


def without_new_fields(newer, older):
    if isinstance(newer, dict) and isinstance(older, dict):
        return {key: without_new_fields(newer[key], older[key]) for key in older if key in newer}
    if isinstance(newer, list) and isinstance(older, list):
        return [without_new_fields(*pair) for pair in zip(newer, older)] + newer[len(older):]
    return newer


@dataclasses.dataclass
class Observation:
    exit_code: int
    output: object
    error_output: object
    rows: list
    # None if the node has restarted.
    requests: int | None

    def differences(self, older):
        """Returns a diff for each aspect that differs."""
        diffs = {}
        for aspect, old in vars(older).items():
            new = without_new_fields(getattr(self, aspect), old)
            if new != old:
                texts = [json.dumps(value, indent=1, ensure_ascii=False).splitlines() for value in (old, new)]
                diffs[aspect.replace("_", " ")] = "\n".join(list(difflib.unified_diff(*texts, n=2, lineterm=""))[3:])
        return diffs
