"""The hooks of MkDocs that make a site of pages which are written to be read in the repository."""
# The linters run without MkDocs.
# mypy: disable-error-code=import

import json
import logging
import os
import re
from pathlib import Path
from typing import Any

import http_pages
from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
OPENAPI = json.loads((DOCS / "openapi.json").read_bytes())
HTTP_PAGES = {f"http-api/{name}": text for name, text in http_pages.pages(OPENAPI).items()}
PYTHON_PAGE = """# Python API

Start with [`open`][mnemedb.open] or [`connect`][mnemedb.connect], or with the [guide](guide/python.md). `Client` and
`Records` have the methods of [`AsyncClient`][mnemedb.AsyncClient] and [`AsyncRecords`][mnemedb.AsyncRecords], with the
same arguments.

::: mnemedb
"""
# The pages outside docs/, by their names in the site.
OUTSIDE = {"changelog.md": ROOT / "CHANGELOG.md", "contributing.md": ROOT / "CONTRIBUTING.md"}
# Someone who searches usually wants to do something, so instructions come before rules and internals.
SEARCH_WEIGHTS = {
    "guide": 2, "operations": 2, "internals": 0.3, "changelog.md": 0.3, "http-api": 0.5, "python-api.md": 0.5}
LINK = re.compile(r"\[([^\]]*)\]\(([^):#]+)(#[^)]*)?\)")


def section(folder: str) -> list[Any]:
    """Returns the navigation of a folder, in the order of the table in its README."""
    entries: list[Any] = [f"{folder}/README.md"]
    first_cells = re.findall(r"^\|(.*?)\|", (DOCS / folder / "README.md").read_text(), re.MULTILINE)
    for title, target, _ in LINK.findall(" ".join(first_cells)):
        path = f"{folder}/{target}"
        if target.endswith("/README.md"):
            entries.append({title: section(os.path.dirname(path))})
        elif target.endswith(".md"):
            entries.append(path)
    return entries


def on_config(config: Any) -> None:
    config.nav = [
        {"Home": ["README.md", "install.md", "glossary.md", *OUTSIDE]},
        {"Guide": section("guide")},
        {"Operations": section("operations")},
        {"Reference": section("reference")},
        {"HTTP API": list(HTTP_PAGES)},
        {"Python API": "python-api.md"},
        {"Internals": section("internals")},
    ]


def search_worker(files: Any) -> str:
    """Returns a script that starts the theme's search from a string, since a `file:` URL cannot be a web worker."""
    [worker] = [file for file in files if re.search(r"workers/search.*\.js$", file.src_uri)]
    return f"""
        window.Worker = class extends Worker {{
          constructor() {{ super(URL.createObjectURL(new Blob([{json.dumps(worker.content_string)}]))); }}
        }};"""


def on_files(files: Any, config: Any) -> None:
    generated = HTTP_PAGES | {name: path.read_text() for name, path in OUTSIDE.items()}
    generated |= {"python-api.md": PYTHON_PAGE, "iframe-worker.js": search_worker(files)}
    for name, text in generated.items():
        files.append(File.generated(config, name, content=text))


def unescape_bars(row: re.Match[str]) -> str:
    """GitHub needs a backslash before a bar in the code of a table, and Python-Markdown would show it."""
    return "`".join(part.replace(r"\|", "|") if index % 2 else part for index, part in enumerate(row[0].split("`")))


def on_page_markdown(markdown: str, page: Any, **_: object) -> str:
    name = page.file.src_uri
    page.meta["search"] = {"boost": SEARCH_WEIGHTS.get(name.partition("/")[0], 1)}
    moved = {path: DOCS / name for name, path in OUTSIDE.items()}

    def relink(link: re.Match[str]) -> str:
        """A link to a file that the site lacks becomes that file's path in the repository."""
        target = (OUTSIDE.get(name, DOCS / name).parent / link[2]).resolve()
        target = DOCS / "http-api/index.md" if link[1] == "OpenAPI document" else moved.get(target, target)
        if target.is_relative_to(DOCS):
            return f"[{link[1]}]({os.path.relpath(target, (DOCS / name).parent)}{link[3] or ''})"
        path = os.path.relpath(target, ROOT)
        if not target.exists():
            logging.getLogger("mkdocs.hooks").warning("%s links to %s, which does not exist", name, path)
        return link[1] if path in link[1] else f"{link[1]} (`{path}`)"

    return LINK.sub(relink, re.sub(r"(?m)^\|.*", unescape_bars, markdown))
