"""Conversions between Python's values and those of the API."""

import base64
import json
import math
import re
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import date, datetime
from datetime import time as time_of_day
from typing import Any, TypeVar
from urllib.parse import quote
from uuid import UUID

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


class Result:
    """The base of the dataclasses that calls return."""

    def to_dict(self) -> dict[str, Any]:
        """Returns the fields as JSON values. Times are in RFC 3339, and a binary value is `bytes`, in base64."""
        fields = dict(vars(self))
        if isinstance(fields.get("value"), bytes):
            fields["bytes"] = base64.b64encode(fields.pop("value")).decode()
        return dict(json.loads(encode(fields)))


@dataclass(frozen=True)
class Erasure(Result):
    """An erasure that has begun. No request returns the erased text any more."""

    number: int
    complete: bool
    """Whether every node has removed the text from its files. If not, they continue by themselves."""
    derived: list[str]
    """The ids of the corrections and changed copies of a memory, which are not erased."""
    records: int | None
    """How many live records were selected."""
    warning: str | None
    copies: list[str]
    """The ids of the identical copies of a memory, which are erased with it."""


def parse_erasure(fields: Mapping[str, Any]) -> Erasure:
    return Erasure(
        number=fields["erasure"],
        complete=fields["complete"],
        derived=fields.get("derived", []),
        records=fields.get("records"),
        warning=fields.get("warning"),
        copies=fields.get("copies", []),
    )


def given(**fields: Any) -> dict[str, Any]:
    """Returns the fields that are not None."""
    return {name: value for name, value in fields.items() if value is not None}


def _json_value(value: Any) -> Any:
    if isinstance(value, date | time_of_day):
        # The missing time of pandas is a date that differs from itself.
        return value.isoformat() if value == value else None
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Result):
        return value.to_dict()
    if hasattr(value, "dtype") and hasattr(value, "tolist"):
        # NumPy turns a time in nanoseconds into a number.
        return (value.astype("datetime64[us]") if str(value.dtype) == "datetime64[ns]" else value).tolist()
    raise TypeError(f"a value of type {type(value).__name__} is not JSON serializable; convert it first")


_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_json_value)


def encode(value: Any) -> bytes:
    """Returns JSON in UTF-8. A lone surrogate has no UTF-8 form, and its backslash escape is also valid JSON."""
    return _ENCODER.encode(value).encode("utf-8", "backslashreplace")


def well_formed(text: str) -> str:
    """Replaces each half of a character, as cutting a text in UTF-16 leaves it, with U+FFFD."""
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def segment(name: str) -> str:
    """Returns a name as one segment of a path. Dots are escaped too, because `..` would remove a segment."""
    if not name:
        raise ValueError("an id or a name must not be empty")
    return quote(name, safe="").replace(".", "%2E")


def parse_time(text: str) -> datetime:
    """Parses RFC 3339. Python 3.10 accepts neither `Z` nor nine digits in a fraction."""
    if sys.version_info >= (3, 11):
        return datetime.fromisoformat(text.upper())
    text = _FRACTION.sub(lambda match: "." + match[1][:6].ljust(6, "0"), text.upper())
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def optional_time(text: str | None) -> datetime | None:
    return None if text is None else parse_time(text)


def time_text(time: date | str | None, *, is_end: bool = False) -> str | None:
    """Returns a time for a request. Without a zone it is local time. A date stands for its start, or its end."""
    if isinstance(time, datetime):
        # This also converts a timestamp of pandas, whose `astimezone` needs a zone.
        return datetime.combine(time.date(), time.timetz()).astimezone().isoformat()
    if isinstance(time, date):
        return time_text(datetime.combine(time, (datetime.max if is_end else datetime.min).time()))
    return time


def whole(seconds: float | None) -> float | None:
    """Rounds a float, such as that of `timedelta.total_seconds`, up to an integer."""
    return math.ceil(seconds) if isinstance(seconds, float) and math.isfinite(seconds) else seconds


def text_list(texts: str | Iterable[str] | None) -> list[str] | None:
    """Returns tags or labels as a list. A single text is one of them, and not a sequence of characters."""
    return None if texts is None else [texts] if isinstance(texts, str) else list(texts)
