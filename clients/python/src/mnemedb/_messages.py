"""Finds what was said in the messages of chat SDKs, whether they are dicts or objects."""

import logging
import re
from collections import Counter
from collections.abc import Iterable, Mapping
from datetime import date, datetime, timedelta, timezone
from typing import Any, NamedTuple

from ._arguments import WrongType
from ._errors import InvalidRequest
from ._values import given, parse_time, time_text, well_formed

# The node's rules for a text. A tool's result that breaks them is skipped. The node refuses any other text in its turn.
_TEXT_BYTES_MAX = 65_536
_CONTROL = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]|\r(?!\n)")

# LangChain has the role in `type`, and Pydantic AI in `kind`.
_ROLES = {
    "human": "user", "ai": "assistant", "AIMessageChunk": "assistant", "system": "system", "tool": "tool",
    "request": "user", "response": "assistant",
}  # fmt: skip
_NOT_SPEECH = re.compile(
    r"(\w+[_-])?tool[_-](use|call|result|return|search)\w*|tool-.+|dynamic-tool|(mcp_|source-|data-).+"
    r"|(function|computer|\w+_search|code_interpreter|image_generation|(local_)?shell|apply_patch)"
    r"_call(_output|_result)?|(redacted[_-])?(thinking|reasoning)(_\w+)?"
    r"|compaction|item_reference|step-start|cache-point|(system|retry)-prompt"
)
_TOOL_FIELDS = ("thought", "function_call", "function_response", "functionCall", "functionResponse")
# A smaller number is a position in a recording. A larger one counts milliseconds.
_SECONDS_MIN = 1e8
_SECONDS_MAX = 1e11
_CLOCK_SKEW_MAX = timedelta(minutes=1)
_TEXT_KINDS = ("text", "text-content", "user-prompt")


class Message(NamedTuple):
    text: str
    metadata: dict[str, Any]
    time: str | None


def _value(item: Any, name: str) -> Any:
    return item.get(name) if isinstance(item, Mapping) else getattr(item, name, None)


def _has(item: Any, name: str) -> bool:
    return name in item if isinstance(item, Mapping) else hasattr(item, name)


def _field(item: Any, *names: str) -> Any:
    """Returns the first of these fields that is neither missing nor an empty text."""
    values = (_value(item, name) for name in names)
    return next((value for value in values if value not in (None, "")), None)


def _texts(content: Any, number: int) -> list[str]:
    if isinstance(content, str):
        return [content]
    if isinstance(content, list | tuple):
        return [text for part in content for text in _texts(part, number)]
    kind = _field(content, "type", "part_kind", "kind")
    if _NOT_SPEECH.fullmatch(str(kind)) or _field(content, *_TOOL_FIELDS):
        return []
    names = ["text", "refusal", *(["content"] if kind in _TEXT_KINDS else [])]
    if not any(isinstance(_value(content, name), str | list | tuple) for name in names):
        found = f"item {number} has a part of type {kind or type(content).__name__}"
        raise WrongType(f"a memory holds only text, but {found}; remove it, or store the message as a record", 400)
    return _texts(_field(content, *names) or "", number)


def _check(text: str, number: int) -> None:
    if len(text.strip().encode()) > _TEXT_BYTES_MAX:
        raise InvalidRequest(f"item {number} exceeds {_TEXT_BYTES_MAX} bytes", 400)
    if control := _CONTROL.search(text.strip()):
        raise InvalidRequest(f"item {number} contains the control character U+{ord(control[0]):04X}", 400)


def _read(item: Any, number: int) -> tuple[str, dict[str, Any]] | None:
    """Returns the text and the metadata of an item of `remember_many`, or None if it is to be skipped."""
    if isinstance(item, str) and item.strip():
        return item, {}
    role = _field(item, "role") or _ROLES.get(str(_field(item, "type", "kind")))
    if role in ("system", "developer"):
        return None
    if role and isinstance(item, Mapping) and item.keys() == {"type", "data"}:
        # This is how LangChain saves a message.
        item = item["data"]
    names = ("content", "parts", "tool_calls", "function_call")
    has_role = role or (_has(item, "role") and _field(item, "type") in (None, "message"))
    if has_role and any(_has(item, name) for name in names):
        content = _field(item, "content", "parts", "refusal")
    elif _field(item, "type"):
        content = item
    else:
        raise WrongType(f"item {number} must be a text that is not blank, or a message with role and content", 400)
    is_tool = role in ("tool", "function")
    try:
        text = well_formed("\n".join([] if content is None else _texts(content, number)))
        if is_tool:
            _check(text, number)
    except InvalidRequest as error:
        if not is_tool:
            raise
        logging.getLogger("mnemedb").warning("skipped a tool's result: %s", error)
        return None
    name = _value(item, "name")
    return (text, given(role=role, name=well_formed(name) if isinstance(name, str) else name)) if text.strip() else None


def _stated_time(item: Any) -> Any:
    """A request of Pydantic AI may have its time only in its parts."""
    parts = _value(item, "parts")
    holders = [item, *(parts if isinstance(parts, list | tuple) else [])]
    times = (_field(holder, "created_at", "createdAt", "timestamp") for holder in holders)
    return next((time for time in times if time is not None), None)


def _past_time(time: Any) -> str | None:
    """Returns a date, RFC 3339, or seconds or milliseconds since 1970 for a request. Returns None for anything else."""
    try:
        if re.fullmatch(r"\d+(\.\d*)?", str(time)):
            seconds = float(time) / (1000 if float(time) > _SECONDS_MAX else 1)
            time = datetime.fromtimestamp(seconds, timezone.utc) if seconds >= _SECONDS_MIN else None
        elif isinstance(time, str):
            time = parse_time(time)
        text = time_text(time) if isinstance(time, date) else None
    except (ValueError, OverflowError, OSError):
        return None
    return text if text and parse_time(text) < datetime.now(timezone.utc) + _CLOCK_SKEW_MAX else None


def read_messages(items: Iterable[object]) -> list[Message | None]:
    """Returns a message for each item of `remember_many`, or None for one that is to be skipped."""
    messages: list[Message | None] = []
    counts: Counter[tuple[str, str, str | None]] = Counter()
    undated = []
    for number, item in enumerate(items):
        said = _read(item, number)
        if said is None:
            messages.append(None)
            continue
        text, metadata = said
        stated = _stated_time(item)
        time = _past_time(stated)
        if stated is not None and time is None:
            undated.append(number)
        # A second "no" answers another question, so it must be another memory.
        identity = (text.strip().casefold().rstrip(".!"), repr(metadata), time)
        counts[identity] += 1
        if "role" in metadata and counts[identity] > 1:
            metadata["message"] = number
        messages.append(Message(text, metadata, time))
    if undated:
        logging.getLogger("mnemedb").warning(
            "the time of item %d is not a past date, so %d items are dated now", undated[0], len(undated)
        )
    return messages
