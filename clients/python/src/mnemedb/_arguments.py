"""Checks arguments against their annotations. A request without a field, or with an empty one, often selects more."""

import functools
import inspect
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from numbers import Real
from types import NoneType, UnionType
from typing import Any, Literal, TypeVar, Union, cast, get_args, get_origin

from ._errors import InvalidRequest

F = TypeVar("F", bound=Callable[..., Any])

_NEVER_EMPTY = {"agent_id", "id", "namespace", "tag", "tier"}


class WrongType(InvalidRequest, TypeError):
    """An argument has the wrong type."""


class _Omitted:
    def __repr__(self) -> str:
        return "..."


OMITTED: Any = _Omitted()
"""The default of a condition for which None is an error, because the call would then select more."""


def _kinds(annotation: Any) -> tuple[type, ...]:
    origin = get_origin(annotation) or annotation
    if origin in (Union, UnionType):
        return tuple(kind for member in get_args(annotation) for kind in _kinds(member))
    return (object if origin is Any else str if origin is Literal else origin,)


@functools.cache
def _parameters(function: Callable[..., Any]) -> dict[str, tuple[type, ...]]:
    parameters = inspect.signature(function).parameters.values()
    return {each.name: _kinds(Any if each.annotation is each.empty else each.annotation) for each in parameters}


def _fits(value: Any, kind: type) -> bool:
    if kind is bool:
        return value in (None, False, True)
    if kind in (int, float):
        return isinstance(value, Real) and not isinstance(value, bool)
    if kind in (Iterable, Collection, Sequence):
        return isinstance(value, Iterable) and not isinstance(value, str | bytes | bytearray | Mapping)
    return isinstance(value, kind)


def check(function: Callable[..., Any], arguments: Iterable[tuple[str, Any]]) -> None:
    """Checks the named arguments of a function or a dataclass. The node checks the elements of collections."""
    parameters = _parameters(function)
    for name, value in arguments:
        kinds = parameters.get(name, (object,))
        if value is OMITTED:
            continue
        if type(value) not in kinds and not any(_fits(value, kind) for kind in kinds):
            wanted = " or ".join(dict.fromkeys(kind.__name__ for kind in kinds if kind is not NoneType))
            found = "None" if value is None else type(value).__name__
            advice = (
                "; use remember_many()" if (function.__name__, name, found) == ("remember", "content", "list") else ""
            )
            raise WrongType(f"{name} of {function.__name__}() must be {wanted}, not {found}{advice}", 400)
        if name in _NEVER_EMPTY and isinstance(value, str) and not value.strip():
            raise InvalidRequest(f"{name} of {function.__name__}() must not be empty", 400)


def checked(function: F) -> F:
    """Checks the arguments of each call."""
    names = list(_parameters(function))

    def call(*arguments: Any, **options: Any) -> Any:
        check(function, [*zip(names, arguments, strict=False), *options.items()])
        return function(*arguments, **options)

    async def call_async(*arguments: Any, **options: Any) -> Any:
        return await call(*arguments, **options)

    return cast(F, functools.wraps(function)(call_async if inspect.iscoroutinefunction(function) else call))
