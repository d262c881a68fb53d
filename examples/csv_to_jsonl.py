#!/usr/bin/env python3
"""Converts a CSV file, as a spreadsheet saves it, to the JSON Lines that `mneme import` reads.

usage: csv_to_jsonl.py [--encoding NAME] FILE | mneme import -

Each row is printed on the line that it has in the file, so that the import's errors name the right line.
"""

import argparse
import csv
import json
import sys
from pathlib import Path

SEPARATORS = "\t;,"


def read_lines(file: Path, encoding: str) -> list[str]:
    try:
        with file.open(encoding=encoding) as text:
            return text.readlines()
    except UnicodeError:
        advice = "save it as UTF-8, or name its encoding, such as --encoding cp1252 or --encoding utf-16"
        sys.exit(f"error: {file} is not {encoding.upper().removesuffix('-SIG')}: {advice}")
    except (LookupError, OSError) as error:
        sys.exit(f"error: {error}")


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
    sys.exit("error: no column is named content; if one is, name the file's encoding with --encoding")


def unique_names(header: list[str]) -> list[str]:
    return [name if name and name not in header[:place] else f"column {place + 1}" for place, name in enumerate(header)]


def convert(row: dict[str, str]) -> dict[str, object]:
    """Every cell is text. Adapt this to your columns, for example with `"score": float(row["score"])`."""
    return {**row}


def main() -> None:
    parser = argparse.ArgumentParser(description="Converts a CSV file to the JSON Lines that `mneme import` reads.")
    parser.add_argument("file", type=Path)
    parser.add_argument("--encoding", default="utf-8-sig", help="such as cp1252 or utf-16 (default: UTF-8)")
    arguments = parser.parse_args()
    csv.field_size_limit(2**31 - 1)
    lines = read_lines(arguments.file, arguments.encoding)
    names, separator, start = find_header(lines)
    sys.stdout.write("\n" * start)
    while start < len(lines):
        cells, size = read_row(lines, start, separator)
        if cells is None or any(cells[len(names):]):
            print(f"error: line {start + 1} has a stray quote or too many cells", file=sys.stderr)
            # The import counts an empty row as an error.
            sys.stdout.write("{}")
        elif "".join(cells).strip("`"):  # A copy from a chat can end with a code fence.
            sys.stdout.write(json.dumps(convert(dict(zip(names, cells)))))
        sys.stdout.write("\n" * size)
        start += size


if __name__ == "__main__":
    main()
