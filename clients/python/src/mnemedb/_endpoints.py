"""The addresses of nodes, and the TLS settings and proxies with which they are reached."""

import os
import re
import ssl
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

import httpx

from ._credentials import read_utf8
from ._proxies import proxy_for

FilePath = str | os.PathLike[str]
TLSFiles = tuple[FilePath | None, FilePath | tuple[FilePath, FilePath] | None, FilePath | None]
"""The arguments of `tls_context`."""

_DEFAULT_PORT = 9077
# An API key or a token would pass for a host name or a path, which errors quote.
_SECRET = re.compile(r"mneme_[0-9a-f]{64}|eyJ[\w.-]{32,}")
_FORMS = "use HOST:PORT, http://HOST:PORT, https://HOST:PORT or unix:/PATH, or mnemedb.open() for a directory"


@dataclass(frozen=True)
class Endpoint:
    """One node. `name` is its URL, or `unix:` and the path of its socket."""

    name: str
    proxy: httpx.Proxy | None = field(default=None, repr=False, compare=False)

    @property
    def socket(self) -> str | None:
        return self.name.removeprefix("unix:") if self.name.startswith("unix:") else None

    @property
    def base_url(self) -> str:
        return "http://localhost" if self.socket else self.name


def parse_endpoints(urls: str | Iterable[str], *, prefers_tls: bool) -> list[Endpoint]:
    """Parses a list of addresses, or one text with commas between them."""
    if isinstance(urls, str):
        urls = [urls] if urls.startswith("unix:") else urls.split(",")
    endpoints = [_parse(url.strip(), prefers_tls) for url in urls if url.strip()]
    if not endpoints:
        raise ValueError(f"no address of a node was given; {_FORMS}")
    return endpoints


def _parse(text: str, prefers_tls: bool) -> Endpoint:
    # The errors do not quote the address, because it may contain a key, or be one that was passed by mistake.
    if text.startswith("unix:/"):
        return Endpoint(text)
    if re.search("[@?#]", text) or _SECRET.search(text):
        raise ValueError("the address of a node must not contain credentials or a query; pass a key as key=")
    has_scheme = "://" in text
    try:
        url = httpx.URL(text if has_scheme else f"{'https' if prefers_tls else 'http'}://{text}")
        is_valid = url.scheme in ("http", "https") and 0 <= (url.port or 0) < 65536
    except httpx.InvalidURL:
        is_valid = False
    if not is_valid or not re.fullmatch(r"[\w:-]{1,63}(\.[\w:-]{1,63})*\.?", url.raw_host.decode()):
        raise ValueError(f"the address of a node is invalid; {_FORMS}")
    if not has_scheme and not re.search(r":\d+$", text.partition("/")[0]):
        url = url.copy_with(port=_DEFAULT_PORT)
    return Endpoint(str(url).rstrip("/"), proxy_for(url))


def tls_context(
    ca: FilePath | None, cert: FilePath | tuple[FilePath, FilePath] | None, certs: FilePath | None
) -> ssl.SSLContext:
    """Returns the TLS settings. `ca` and `cert` take precedence over the files in the directory `certs`."""
    # The errors do not quote a path, which may be the text of a private key.
    if certs:
        directory = Path(certs)
        ca = ca or directory / "ca.crt"
        if not cert and os.path.exists(directory / "tls.crt"):
            cert = (directory / "tls.crt", directory / "tls.key")
    try:
        context = ssl.create_default_context(cafile=ca) if ca else httpx.create_ssl_context()
    except OSError as error:
        _check_encoding(ca)
        source = "ca or certs" if ca else "SSL_CERT_FILE"
        raise ValueError(f"cannot read CA certificates from the PEM file of {source}: {error.strerror}") from None
    if cert:
        chain, key = (cert, None) if isinstance(cert, str | os.PathLike) else cert
        try:
            context.load_cert_chain(chain, key)
        except OSError as error:
            _check_encoding(chain, key)
            advice = "cert must be the path of a PEM file, or two paths"
            raise ValueError(f"cannot read the client certificate and its key: {error.strerror}; {advice}") from None
    return context


def _check_encoding(*files: FilePath | None) -> None:
    """Raises if a file that OpenSSL has refused is not UTF-8, which OpenSSL's error does not say."""
    for file in files:
        if file and os.path.isfile(file) and os.access(file, os.R_OK):
            read_utf8(Path(file))
