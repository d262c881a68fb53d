"""What the adapters for agent frameworks share: names, and checks of arguments."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from types import UnionType

from ._records import Labels

Space = tuple[str, ...]


@contextmanager
def needs_extra(extra: str) -> Iterator[None]:
    """Names the extra to install if a framework is missing or too old."""
    try:
        yield
    except ImportError as error:
        message = f"{error}. This adapter needs a recent release of its framework: pip install 'mnemedb[{extra}]'"
        raise type(error)(message, name=error.name) from error


def require(kind: type | UnionType, /, **arguments: object) -> None:
    """Refuses arguments of another type, which could pass for absent ones and so select more than was meant."""
    for name, value in arguments.items():
        if not isinstance(value, kind):
            raise TypeError(f"{name} must be {getattr(kind, '__name__', kind)}, not {type(value).__name__}")


def root_space(root: Labels | None) -> Space:
    """Returns the labels of an adapter's `root`."""
    require(str | list | tuple | None, root=root)
    labels = (root,) if isinstance(root, str) else tuple(root or ())
    if not all(isinstance(it, str) and it for it in labels):
        raise ValueError(f"the labels of root must be texts that are not empty, not {root!r}")
    return labels


def id_text(name: object) -> str:
    """Returns an id as text. A missing id is refused, because all callers without one would share their data."""
    if isinstance(name, bool | list | dict | set | None):
        raise TypeError(f"an id must be a text, a number or a UUID, not {type(name).__name__}")
    return str(name)


def id_texts(names: Iterable[object]) -> list[str]:
    """Returns ids as texts. A single text is one id."""
    if isinstance(names, bytes | bytearray) or not isinstance(names, Iterable):
        raise TypeError(f"ids must be a list, not {type(names).__name__}")
    return [names] if isinstance(names, str) else [id_text(name) for name in names]


def label(name: object) -> str:
    """Returns the label for a framework's id, which unlike a label may be empty. Different ids stay different."""
    text = id_text(name)
    return "~" + text if text[:1] in ("", "~") else text


def name_of(label: str) -> str:
    """Reverses `label`."""
    return label.removeprefix("~")
