"""The API key of a client, which may come from a file that is replaced while the program runs."""

import codecs
import os
import re
from contextlib import suppress
from pathlib import Path

import httpx


class Credentials:
    """A key, or the file that holds one."""

    def __init__(self, key: str = "", file: str | None = None) -> None:
        self._file = Path(file).absolute() if file else None
        self.headers = _read(self._file) if self._file else _headers(key)

    @classmethod
    def of_environment(cls) -> "Credentials":
        key = os.environ.get("MNEME_API_KEY", "").strip()
        return cls(key, None if key else os.environ.get("MNEME_API_KEY_FILE"))

    def reload(self, refused: httpx.Headers) -> bool:
        """Reads the file again. Returns whether the key now differs from the one that was refused."""
        if self._file:
            # The file may be missing or empty while it is being replaced.
            with suppress(ValueError):
                self.headers = _read(self._file)
        return any(refused[name] != value for name, value in self.headers.items())


def _headers(key: str) -> httpx.Headers:
    if not re.fullmatch("[ -~]*", key := key.strip()):
        raise ValueError("the API key contains a line break or a character that is not ASCII")
    # httpx hides the value of this header in a repr.
    return httpx.Headers({"Authorization": f"Bearer {key}"} if key else {})


def _decoded(content: bytes) -> str:
    """Follows a byte order mark, as a node does. Windows PowerShell saves UTF-16."""
    if content.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        return content.decode("utf-32", "replace")
    is_utf16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return content.decode("utf-16" if is_utf16 else "utf-8-sig", "replace")


def _read(file: Path) -> httpx.Headers:
    # The errors do not quote the path, which may be a key that was put into the wrong variable.
    try:
        headers = _headers(_decoded(file.read_bytes()))
    except OSError as error:
        raise ValueError(f"cannot read the file that MNEME_API_KEY_FILE names: {error.strerror}") from None
    if not headers:
        raise ValueError("the file that MNEME_API_KEY_FILE names is empty")
    return headers
