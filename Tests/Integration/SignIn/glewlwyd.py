"""Runs Debian's Glewlwyd, an OpenID Connect provider, on loopback with a database of its own."""
import contextlib
import sqlite3
from pathlib import Path

import httpx2
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from processes import Process, Sandbox, free_port, request, until

SCHEMA = Path("/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3")
# The schema gives this password to the administrator of a new database.
PASSWORD = "password"
SCOPE = "mneme"


class Glewlwyd(Process):
    """Issues tokens for `resource` to clients that register themselves."""

    def __init__(self, sandbox: Sandbox, resource: str, users: list[str]) -> None:
        port, database, settings = free_port(), sandbox.home / "glewlwyd.db", sandbox.home / "glewlwyd.conf"
        self.origin, self.resource = f"http://127.0.0.1:{port}", resource
        self.issuer = f"{self.origin}/api/oidc"
        with contextlib.closing(sqlite3.connect(database)) as connection:
            connection.executescript("PRAGMA synchronous = OFF;" + SCHEMA.read_text())
        settings.write_text(f"""
            port={port}
            bind_address="127.0.0.1"
            external_url="{self.origin}"
            login_url="login.html"
            api_prefix="api"
            log_mode="console"
            log_level="INFO"
            cookie_secure=0
            user_module_path="/usr/lib/glewlwyd/user"
            client_module_path="/usr/lib/glewlwyd/client"
            user_auth_scheme_module_path="/usr/lib/glewlwyd/scheme"
            plugin_module_path="/usr/lib/glewlwyd/plugin"
            database={{ type="sqlite3"; path="{database}"; }}
            """)
        super().__init__(sandbox, "glewlwyd", f"--config-file={settings}")
        until("Glewlwyd listens", lambda: request(port, "GET", "/config"))
        self.admin = self.session("admin")
        self.admin.post("scope/", json={"name": SCOPE, "password_required": True}).raise_for_status()
        for name in users:
            user = {"username": name, "password": PASSWORD, "scope": [SCOPE, "g_profile"]}
            self.admin.post("user/", json=user).raise_for_status()
        self.admin.post("mod/plugin/", json=self.plugin("rsa")).raise_for_status()

    def session(self, user: str) -> httpx2.Client:
        client = httpx2.Client(base_url=f"{self.origin}/api/", trust_env=False, timeout=60)
        client.post("auth/", json={"username": user, "password": PASSWORD}).raise_for_status()
        return client

    def plugin(self, algorithm: str) -> dict[str, object]:
        key = rsa.generate_private_key(65537, 2048) if algorithm == "rsa" else ec.generate_private_key(ec.SECP256R1())
        pem = serialization.Encoding.PEM
        parameters = {
            "iss": self.issuer,
            "jwt-type": algorithm,
            "jwt-key-size": "256",
            "key": key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode(),
            "cert": key.public_key().public_bytes(pem, serialization.PublicFormat.SubjectPublicKeyInfo).decode(),
            "allow-non-oidc": True,
            "auth-type-code-enabled": True,
            "auth-type-client-enabled": True,
            "auth-type-refresh-enabled": True,
            "pkce-allowed": True,
            "allowed-scope": ["openid", SCOPE],
            "register-client-allowed": True,
            "register-client-credentials-scope": [SCOPE],
            "resource-allowed": True,
            "resource-scope": {SCOPE: [self.resource]},
            "additional-parameters": [{"user-parameter": "username", "token-parameter": "username"}],
        }
        return {"module": "oidc", "name": "oidc", "display_name": "oidc", "parameters": parameters}

    def add_service(self, name: str) -> str:
        """Registers a client that needs no user, and returns its secret."""
        client = {
            "client_id": name, "confidential": True, "password": PASSWORD, "scope": [SCOPE], "enabled": True,
            "authorization_type": ["client_credentials"],
            "token_endpoint_auth_method": ["client_secret_basic", "client_secret_post"],
        }
        self.admin.post("client/", json=client).raise_for_status()
        return PASSWORD

    def replace_signing_key(self) -> None:
        self.admin.put("mod/plugin/oidc", json=self.plugin("ecdsa")).raise_for_status()
        self.admin.put("mod/plugin/oidc/reset").raise_for_status()

    def consent(self, user: str, start: str) -> None:
        """Does what a user does in the browser that the client has opened at `start`."""
        with contextlib.closing(self.session(user)) as browser:
            url = browser.get(start).headers["location"]
            browser.put(f"auth/grant/{httpx2.URL(url).params['client_id']}", json={"scope": SCOPE}).raise_for_status()
            browser.get(url + "&g_continue", follow_redirects=True).raise_for_status()
