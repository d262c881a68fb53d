"""The API key of a client, which may come from a file that is replaced while the program runs."""

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import httpx


class Credentials:
    """A key, or the file that holds one."""

    def __init__(self, key: str = "", file: str | None = None) -> None:
        self._file = Path(file).absolute() if file else None
        self.headers = _read(self._file) if self._file else _headers(key)
        self.withheld: str | None = None
        """Why the key of the environment is not sent."""

    @classmethod
    def of_environment(cls, endpoints: Iterable[str]) -> "Credentials":
        """A key that `mneme` took from a saved connection goes only to the endpoints of that connection."""
        key = os.environ.get("MNEME_API_KEY", "").strip()
        checksum, _, saved = os.environ.get("MNEME_SAVED_FOR", "").partition(" ")
        file = os.environ.get("MNEME_API_KEY_FILE")
        if checksum == _checksum(key) and not all(_is_among(each, saved.split(",")) for each in endpoints):
            if file:
                return cls(file=file)
            credentials = cls()
            credentials.withheld = f"the key in MNEME_API_KEY was saved for {saved}, and was not sent; pass one as key="
            return credentials
        return cls(key, None if key else file)

    def reload(self, refused: httpx.Headers) -> bool:
        """Reads the file again. Returns whether the key now differs from the one that was refused."""
        if self._file:
            # The file may be missing or empty while it is being replaced.
            with suppress(ValueError):
                self.headers = _read(self._file)
        return any(refused[name] != value for name, value in self.headers.items())


def _checksum(key: str) -> str:
    """The 32-bit FNV-1a, as `mneme` computes it."""
    checksum = 0x811C9DC5
    for byte in os.fsencode(key):
        checksum = (checksum ^ byte) * 0x01000193 % 2**32
    return str(checksum)


def _is_among(endpoint: str, saved: list[str]) -> bool:
    """A key that was saved for TLS is never sent without it."""
    usable = [each for each in saved if endpoint.startswith("https:") or not each.startswith("https:")]
    return _address(endpoint) in map(_address, usable)


def _address(endpoint: str) -> str:
    """Removes the differences of spelling."""
    if endpoint.startswith("unix:"):
        return endpoint
    url = httpx.URL(endpoint if "://" in endpoint else f"http://{endpoint}")
    host = "127.0.0.1" if url.host == "localhost" else url.host
    return f"{host}:{url.port or (443 if url.scheme == 'https' else 80)}{url.path.rstrip('/')}"


def _headers(key: str) -> httpx.Headers:
    if not re.fullmatch("[ -~]*", key := key.strip()):
        raise ValueError("the API key contains a line break or a character that is not ASCII")
    # httpx hides the value of this header in a repr.
    return httpx.Headers({"Authorization": f"Bearer {key}"} if key else {})


def read_utf8(file: Path) -> str:
    """Returns the text of a file. UTF-16 without a mark can be valid UTF-8, but has null bytes."""
    with suppress(UnicodeDecodeError):
        if "\0" not in (text := file.read_text("utf-8-sig")):
            return text
    raise ValueError(f"{file} is not UTF-8: save it as UTF-8")


def _read(file: Path) -> httpx.Headers:
    # These errors do not quote the path, which may be a key that was put into the wrong variable.
    try:
        headers = _headers(read_utf8(file))
    except OSError as error:
        raise ValueError(f"cannot read the file that MNEME_API_KEY_FILE names: {error.strerror}") from None
    if not headers:
        raise ValueError("the file that MNEME_API_KEY_FILE names is empty")
    return headers
