"""Chooses the proxy that the environment names for a node."""

import ipaddress
import re
import urllib.request

import httpx

# A proxy could not reach these, which stand for this machine.
_LOCAL = ["localhost", "127.0.0.0/8", "0.0.0.0", "::1", "::"]


def proxy_for(url: httpx.URL) -> httpx.Proxy | None:
    proxies = urllib.request.getproxies()
    address = proxies.get(url.scheme) or proxies.get("all")
    exceptions = _LOCAL + re.findall(r"[^,\s]+", proxies.get("no", ""))
    if not address or any(_matches(pattern, url) for pattern in exceptions):
        return None
    # On macOS and Windows, the proxy and its exceptions may come from the system's settings.
    if "no" not in proxies and urllib.request.proxy_bypass(url.netloc.decode()):
        return None
    try:
        return httpx.Proxy(address if "://" in address else f"http://{address}")
    except (ValueError, httpx.InvalidURL):
        raise ValueError(f"the proxy in {url.scheme.upper()}_PROXY or ALL_PROXY is not a valid URL") from None


def _matches(pattern: str, url: httpx.URL) -> bool:
    """Reads an entry of `NO_PROXY` as a node does. `urllib` knows no networks."""
    if with_port := re.fullmatch(r"(\[.*\]|[^:]*):(\d{1,5})", pattern):
        pattern = with_port[1]
        if int(with_port[2]) != (url.port or (443 if url.scheme == "https" else 80)):
            return False
    if pattern == "*":
        return True
    try:
        address = ipaddress.ip_address(url.host)
    except ValueError:
        return f".{url.raw_host.decode().rstrip('.')}".endswith("." + pattern.lower().strip("*."))
    try:
        network = ipaddress.ip_network(re.sub(r"[\[\]]", "", pattern), strict=False)
    except ValueError:
        return False
    return address in network or (getattr(address, "ipv4_mapped", None) or address) in network
