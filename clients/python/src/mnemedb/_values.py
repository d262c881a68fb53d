"""Conversions between Python's values and those of the API."""

import json
import re
from collections.abc import Iterable
from datetime import datetime
from typing import Any, TypeVar
from urllib.parse import quote

T = TypeVar("T")

_FRACTION = re.compile(r"\.(\d+)")


class Page(list[T]):
    """A list of results, with what the node said about them."""

    def __init__(
        self, items: Iterable[T] = (), position: str | None = None, cursor: str | None = None, hint: str | None = None
    ) -> None:
        super().__init__(items)
        self.position = position
        """The state that was read. A watch from here misses no later change."""
        self.cursor = cursor
        """Continues the same read if `limit` cut it short."""
        self.hint = hint
        """Why results may be missing."""
        self.missing_shards: list[str] = []
        """The shards of a fleet that did not answer, and whose results are therefore left out."""


def given(**fields: Any) -> dict[str, Any]:
    """Returns the fields that are not None."""
    return {name: value for name, value in fields.items() if value is not None}


def encode(value: Any) -> bytes:
    """Returns JSON in UTF-8. A lone surrogate has no UTF-8 form, and its backslash escape is also valid JSON."""
    text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    return text.encode("utf-8", "backslashreplace")


def segment(name: str) -> str:
    """Returns a name as one segment of a path. Dots are escaped too, because `..` would remove a segment."""
    if not name:
        raise ValueError("an id or a name must not be empty")
    return quote(name, safe="").replace(".", "%2E")


def parse_time(text: str) -> datetime:
    """Parses RFC 3339. Python 3.10 accepts neither `Z` nor nine digits in a fraction."""
    text = _FRACTION.sub(lambda match: "." + match[1][:6].ljust(6, "0"), text.upper())
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def optional_time(text: str | None) -> datetime | None:
    return None if text is None else parse_time(text)


def time_text(time: datetime | str | None) -> str | None:
    """Returns a time for a request. A `datetime` without a zone is local time, as elsewhere in Python."""
    return time.astimezone().isoformat() if isinstance(time, datetime) else time


def text_list(texts: str | Iterable[str] | None) -> list[str] | None:
    """Returns tags or labels as a list. A single text is one of them, and not a sequence of characters."""
    return None if texts is None else [texts] if isinstance(texts, str) else list(texts)
