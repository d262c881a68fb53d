"""Starts reverse proxies with the settings of docs/operations/proxies.md, on loopback and without TLS.

Each function takes the URL of a node, and returns its URL through the proxy, which runs until the sandbox closes.
"""

import re
import subprocess

from processes import ROOT, Process, Sandbox, free_port, request, until


def caddy(sandbox: Sandbox, node: str) -> str:
    port, file = free_port(), sandbox.home / "Caddyfile"
    site = _settings("caddyfile", node).replace("memory.example.org", f"http://127.0.0.1:{port}")
    file.write_text("{\nadmin off\ndefault_bind 127.0.0.1\n}\n" + site)
    return _start(sandbox, port, "bin/caddy", "run", "--config", str(file))


def nginx(sandbox: Sandbox, node: str) -> str:
    port, file = free_port(), sandbox.home / "nginx.conf"
    folders = "".join(f"{kind}_temp_path {kind};" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    file.write_text(f"""
        daemon off; master_process off; user daemon; pid nginx.pid; events {{}}
        http {{
            access_log off; gzip on; gzip_types application/json; {folders}
            server {{ listen 127.0.0.1:{port}; {_settings("nginx", node)} }}
        }}""")
    return _start(sandbox, port, "sbin/nginx", "-e", "stderr", "-p", str(sandbox.home), "-c", str(file))


def _settings(language: str, node: str) -> str:
    page = (ROOT / "docs/operations/proxies.md").read_text()
    [block] = re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)
    return str(block).replace("127.0.0.1:9077", node.removeprefix("http://"))


def _start(sandbox: Sandbox, port: int, program: str, *arguments: str) -> str:
    installed = subprocess.check_output(ROOT / "scripts/reverse-proxies", text=True).strip()
    Process(sandbox, f"{installed}/{program}", *arguments)
    until(program, lambda: request(port, "GET", "/mneme/livez")[0] == 200)
    return f"http://127.0.0.1:{port}/mneme"
