"""Finds what was said in the messages of chat SDKs, whether they are dicts or objects."""

import logging
import re
from collections.abc import Mapping
from datetime import date, datetime, timezone
from typing import Any

from ._arguments import WrongType
from ._errors import InvalidRequest
from ._values import given, time_text, well_formed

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
# Both are in the year 5138.
_SECONDS_MAX = 1e11
_MILLISECONDS_MAX = 1e14
_TEXT_KINDS = ("text", "text-content", "user-prompt")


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


def read_message(item: Any, number: int) -> tuple[str, dict[str, Any]] | None:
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


def time_of(item: Any, number: int) -> str | None:
    """Returns when a message was sent, if it says so. A number counts seconds or milliseconds since 1970."""
    time = _field(item, "created_at", "createdAt", "timestamp")
    if isinstance(time, int | float) and not isinstance(time, bool) and 0 <= time < _MILLISECONDS_MAX:
        time = datetime.fromtimestamp(time / 1000 if time > _SECONDS_MAX else time, timezone.utc)
    if not isinstance(time, date | str | None):
        raise WrongType(f"the time of item {number} must be a date, RFC 3339, or seconds since 1970", 400)
    return time_text(time)
