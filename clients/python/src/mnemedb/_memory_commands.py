"""The commands of Anthropic's memory tool. A path is only ever part of a key, so it cannot name another user's space.

    entry/PATH   the size of a file, or null for a directory
    text/PATH    the text of a file
    revision     rewritten by every change. A command starts again if this changes while it runs

Successful commands answer in the format of the SDK's file-based tool, which is what the models expect.
"""

import re
from typing import Any

from anthropic.lib.tools import ToolError

from ._adapters import Space
from ._client import AsyncClient
from ._errors import Conflict, InvalidRequest
from ._large import LargeRecords, unchanged
from ._records import Delete, DeletePrefix, Find, Get, Put, Step

_TOP = "/memories"
_ENTRY, _TEXT = "entry", "text"
_PATH_BYTES_MAX = 4096
_LINES_MAX = 999_999
_DIRECTORY_BYTES = 4096
_ARGUMENTS: dict[str, dict[str, tuple[type, ...]]] = {
    "view": {"path": (str,), "view_range": (list, type(None))},
    "create": {"path": (str,), "file_text": (str,)},
    "str_replace": {"path": (str,), "old_str": (str,), "new_str": (str,)},
    "insert": {"path": (str,), "insert_line": (int,), "insert_text": (str,)},
    "delete": {"path": (str,)},
    "rename": {"old_path": (str,), "new_path": (str,)},
}


async def run_command(client: AsyncClient, space: Space, name: str, command: object) -> str:
    """Returns the answer to a command, or raises `ToolError` with a message for the model."""
    arguments = _arguments(name, command)
    records, revision = LargeRecords(client, space[:-1]), Get(space, "revision")
    while True:
        [before], files = await records.read([revision]), _Files(records, space)
        try:
            answer: str = await getattr(files, name)(**arguments)
            if files.steps:
                await records.write([unchanged(revision, before), Put(space, revision.key, None), *files.steps])
            if files.steps or await records.read([revision]) == [before]:
                return answer
        except ToolError:
            if await records.read([revision]) == [before]:
                raise
        except InvalidRequest as error:
            raise ToolError(f"Nothing was changed: {error}") from error
        except Conflict as error:
            if error.step is None:
                raise


def _arguments(name: str, command: object) -> dict[str, Any]:
    """Returns the arguments of a command. The SDK passes on whatever the model wrote."""
    arguments = {argument: getattr(command, argument, None) for argument in _ARGUMENTS[name]}
    given = {*getattr(command, "model_fields_set", arguments), *(getattr(command, "model_extra", None) or ())}
    if name == "str_replace" and "new_str" not in given:
        arguments["new_str"] = ""
    # Deleted text cannot be restored, and another argument suggests that the model meant to keep some.
    stray = sorted(other for other in given - {"command", *arguments} if getattr(command, other, None) is not None)
    if stray and name == "delete":
        raise ToolError(f"Nothing was changed: delete removes a whole file or directory, and takes no `{stray[0]}`.")
    if stray and arguments.get("new_str") == "":
        raise ToolError(
            f"Nothing was changed: the replacement must be in `new_str`, not in `{stray[0]}`. "
            "To delete the passage, send only `path` and `old_str`."
        )
    for argument, value in arguments.items():
        if type(value) not in (kinds := _ARGUMENTS[name][argument]):
            raise ToolError(f"The command {name} needs `{argument}` of type {kinds[0].__name__}.")
        if isinstance(value, str) and re.search("[\ud800-\udfff]", value):
            raise ToolError(f"`{argument}` is not valid Unicode.")
    return arguments


def _resolve(path: str) -> str:
    """Returns the normal form of a path, without `/memories`. It is empty for that directory itself."""
    if not f"{path}/".startswith(f"{_TOP}/"):
        raise ToolError(f"Path must start with {_TOP}, got: {path}")
    if "\0" in path or len(path.encode()) > _PATH_BYTES_MAX:
        raise ToolError(f"A path has at most {_PATH_BYTES_MAX} bytes, and no NUL.")
    names: list[str] = []
    for name in path.removeprefix(_TOP).split("/"):
        if name == "..":
            if not names:
                raise ToolError(f"The path {path} leaves {_TOP}.")
            names.pop()
        elif name not in ("", "."):
            names.append(name)
    return "".join(f"/{name}" for name in names)


def _numbered(lines: list[str], start: int, end: int | None) -> str:
    return "\n".join(f"{number:6}\t{line}" for number, line in enumerate(lines[start:end], start + 1))


def _listed(size: int | None, name: str) -> str:
    amount, units = float(_DIRECTORY_BYTES if size is None else size), "BKM"
    while amount >= 1024:
        amount, units = amount / 1024, units[1:]
    return f"{amount:.{0 if amount.is_integer() else 1}f}{units[0]}\t{name}"


class _Files:
    """One attempt at a command. It reads the store, and collects its changes in `steps`."""

    def __init__(self, records: LargeRecords, space: Space) -> None:
        self._records = records
        self._space = space
        self.steps: list[Step] = []

    async def view(self, path: str, view_range: list[int] | None) -> str:
        own, tree = _resolve(path), await self._tree(path)
        if tree.pop(own) is None:
            lines = [f"Here're the files and directories up to 2 levels deep in {path}, excluding hidden items:"]
            lines.append(_listed(None, path))
            for name in sorted(tree, key=lambda name: name.split("/")):
                if (below := name.removeprefix(own)).count("/") <= 2 and "/." not in below:
                    lines.append(_listed(tree[name], _TOP + name + ("/" if tree[name] is None else "")))
            return "\n".join(lines)
        if view_range and list(map(type, view_range)) != [int, int]:
            raise ToolError("`view_range` must be the numbers of the first and the last line, or -1 for the end.")
        if len(lines := (await self._text(path)).split("\n")) > _LINES_MAX and not view_range:
            raise ToolError(f"The file {path} has more than {_LINES_MAX:,} lines. Give a `view_range`.")
        first, last = view_range or (1, -1)
        shown = _numbered(lines, max(first - 1, 0), None if last == -1 else last)
        return f"Here's the content of {path} with line numbers:\n{shown}"

    async def create(self, path: str, file_text: str) -> str:
        await self._prepare_new(path)
        self._store(path, file_text)
        return f"File created successfully at: {path}"

    async def str_replace(self, path: str, old_str: str, new_str: str) -> str:
        text = await self._text(path)
        if (count := text.count(old_str)) != 1:
            raise ToolError(f"No replacement was performed: `old_str` must occur once in {path}, not {count} times.")
        line, edited = text.count("\n", 0, text.index(old_str)), text.replace(old_str, new_str)
        self._store(path, edited)
        shown = _numbered(edited.split("\n"), max(line - 2, 0), line + 3)
        return f"The memory file has been edited. Here is the snippet showing the change (with line numbers):\n{shown}"

    async def insert(self, path: str, insert_line: int, insert_text: str) -> str:
        text = await self._text(path)
        lines = text.removesuffix("\n").split("\n") if text else []
        if not 0 <= insert_line <= len(lines):
            raise ToolError(f"`insert_line` must be from 0 to {len(lines)}, not {insert_line}.")
        edited = "\n".join([*lines[:insert_line], insert_text.rstrip("\n"), *lines[insert_line:]])
        self._store(path, edited.removesuffix("\n") + "\n")
        return f"The file {path} has been edited."

    async def delete(self, path: str) -> str:
        await self._remove(path)
        return f"Successfully deleted {path}"

    async def rename(self, old_path: str, new_path: str) -> str:
        old, new, tree = _resolve(old_path), _resolve(new_path), await self._remove(old_path)
        if new.startswith(old + "/"):
            raise ToolError(f"{old_path} cannot be moved into itself.")
        await self._prepare_new(new_path)
        texts = await self._records.read(Get(self._space, _TEXT + name) for name in tree)
        for (name, size), page in zip(tree.items(), texts, strict=True):
            moved = _resolve(_TOP + new + name.removeprefix(old))
            self.steps.append(Put(self._space, _ENTRY + moved, size))
            self.steps += (Put(self._space, _TEXT + moved, text.value) for text in page)
        return f"Successfully renamed {old_path} to {new_path}"

    async def _tree(self, path: str) -> dict[str, int | None]:
        """Returns the entries at and below a path, which must exist."""
        key = _ENTRY + _resolve(path)
        own, below = await self._records.read([Get(self._space, key), Find(self._space, key_prefix=key + "/")])
        if not own and key != _ENTRY:
            raise ToolError(f"The path {path} does not exist.")
        return {_resolve(path): None} | {entry.key.removeprefix(_ENTRY): entry.value for entry in (*own, *below)}

    async def _text(self, path: str) -> str:
        if not (record := await self._records.get(self._space, _TEXT + _resolve(path))):
            raise ToolError(f"The path {path} does not exist, or is not a file.")
        return str(record.value)

    def _store(self, path: str, text: str) -> None:
        own = _resolve(path)
        self.steps += (Put(self._space, _ENTRY + own, len(text.encode())), Put(self._space, _TEXT + own, text))

    async def _prepare_new(self, path: str) -> None:
        """Checks that nothing has this path, and creates the directories above it."""
        own = _resolve(path)
        parents = [own[:at] for at in range(1, len(own)) if own[at] == "/"]
        existing, *pages = await self._records.read(Get(self._space, _ENTRY + name) for name in (own, *parents))
        if existing or not own:
            raise ToolError(f"The path {path} already exists.")
        for parent, page in zip(parents, pages, strict=True):
            if not page:
                self.steps.append(Put(self._space, _ENTRY + parent, None))
            elif page[0].value is not None:
                raise ToolError(f"{_TOP}{parent} is a file, not a directory.")

    async def _remove(self, path: str) -> dict[str, int | None]:
        """Removes a file or a directory, and returns its entries."""
        if not (own := _resolve(path)):
            raise ToolError(f"The directory {_TOP} itself cannot be deleted or renamed.")
        tree = await self._tree(path)
        self.steps += (Delete(self._space, _ENTRY + own), DeletePrefix(self._space, key_prefix=f"{_ENTRY}{own}/"))
        self.steps += (Delete(self._space, _TEXT + name) for name, size in tree.items() if size is not None)
        return tree
