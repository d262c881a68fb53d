#!/usr/bin/env python3
"""Converts a CSV file, as a spreadsheet saves it, to the JSON Lines that `mneme import` reads.

usage: csv_to_jsonl.py FILE | mneme import -

Each row is printed on the line that it has in the file, so that the import's errors name the right line.
"""

import codecs
import csv
import io
import json
import sys
from pathlib import Path

UNREADABLE = "\ufffd"
SEPARATORS = "\t;,"


def decode(data: bytes) -> str:
    """Reads UTF-16 if it has its mark, and otherwise UTF-8, unless most special characters are invalid in that."""
    has_mark = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    text = data.decode("utf-16" if has_mark else "utf-8", "replace")
    special = sum(not character.isascii() for character in text)
    if text.count(UNREADABLE) > special / 2:
        text = data.decode("cp1252", "replace")
    return text.lstrip("\ufeff")


def read_row(lines: list[str], start: int, separator: str) -> tuple[list[str] | None, int]:
    """Returns the cells of the row that begins on a line, or None if it is damaged, and its number of lines."""
    rest = (lines[number] for number in range(start, len(lines)))
    reader = csv.reader(rest, delimiter=separator, skipinitialspace=True, strict=True)
    try:
        return [cell.strip() for cell in next(reader)], reader.line_num
    except csv.Error:
        return None, 1


def find_header(lines: list[str]) -> tuple[list[str], str, int]:
    """Returns the names of the columns, the separator and the index of the first line after the header."""
    for start in range(len(lines)):
        for separator in SEPARATORS:
            cells, size = read_row(lines, start, separator)
            if cells and "content" in map(str.lower, cells):
                return unique_names(cells), separator, start + size
    sys.exit("error: no column is named content")


def unique_names(header: list[str]) -> list[str]:
    return [name if name and name not in header[:place] else f"column {place + 1}" for place, name in enumerate(header)]


def convert(row: dict[str, str]) -> dict[str, object]:
    """Every cell is text. Adapt this to your columns, for example with `"score": float(row["score"])`."""
    return {**row}


def main() -> None:
    csv.field_size_limit(2**31 - 1)
    lines = io.StringIO(decode(Path(sys.argv[1]).read_bytes()), newline=None).readlines()
    names, separator, start = find_header(lines)
    sys.stdout.write("\n" * start)
    while start < len(lines):
        cells, size = read_row(lines, start, separator)
        if cells is None or any(cells[len(names):]) or UNREADABLE in "".join(cells):
            problem = "a stray quote, too many cells or an unreadable character"
            print(f"error: line {start + 1} has {problem}", file=sys.stderr)
            # The import counts an empty row as an error.
            sys.stdout.write("{}")
        elif "".join(cells).strip("`"):  # A copy from a chat can end with a code fence.
            sys.stdout.write(json.dumps(convert(dict(zip(names, cells)))))
        sys.stdout.write("\n" * size)
        start += size


if __name__ == "__main__":
    main()
