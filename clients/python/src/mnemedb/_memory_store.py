"""The memory files of pydantic-ai-harness as records. The spaces below the root are:

    files/DIRECTORY...  a file, by its name
    paths               the path of every file, because spaces do not sort as paths do
    operations          the outcome of a write or deletion, by the id of its operation

A file's version is a token of its own, because the outcome that contains it is stored by the same write.
"""

import json
import re
import uuid
from collections.abc import Mapping
from typing import Any

from ._adapters import needs_extra, require, root_space
from ._client import Target, client_for
from ._errors import Conflict
from ._large import LargeRecords
from ._records import Check, Delete, Find, Get, Labels, Put, Record, Step

with needs_extra("pydantic-ai-harness"):
    from pydantic_ai_harness.memory import (
        MemoryConflictError,
        MemoryFile,
        MemoryMutation,
        MemoryOperation,
        MemoryOperationConflictError,
        MemorySearchMatch,
        MemorySearchResult,
    )

# At four bytes each, these characters and a name fit into the text of a record.
_INDEXED_CHARS_MAX = 250_000
# The limit of the harness's own stores, so that a program can change between them and this one.
_METADATA_CHARS_MAX = 4096


class MemoryStore:
    """Keeps the files of the `Memory` capability in Mneme, and searches them by words and by meaning.

    Args:
        url: The addresses of nodes, a directory, or a client.
        root: The space below which the records are kept.
        operation_ttl_secs: How long a repeated operation gets its first outcome. None is for ever.
    """

    def __init__(
        self,
        url: Target,
        *,
        root: Labels | None = ("pydantic_ai", "memory"),
        operation_ttl_secs: float | None = 30 * 86_400,
    ) -> None:
        self._records = LargeRecords(client_for(url).aio, root_space(root))
        self._files, self._paths, self._operations = (
            [*root_space(root), label] for label in ("files", "paths", "operations")
        )
        self._operation_ttl_secs = operation_ttl_secs

    async def read(self, path: str, *, max_chars: int) -> MemoryFile | None:
        """Returns the start of a file, or None if there is no such file."""
        _check_path(path)
        _check_positive("max_chars", max_chars)
        if not (row := await self._records.get(*self._locate(path))):
            return None
        file, content = row.value, row.value["content"]
        is_cut = len(content) > max_chars
        return MemoryFile(content[:max_chars], file["version"], file["operation_id"], is_cut, file["metadata"])

    async def get_operation(self, operation: MemoryOperation) -> MemoryMutation | None:
        """Returns the outcome of an operation, or None if it has not taken effect."""
        row = await self._records.get(self._operations, operation.id)
        return _replay(operation, row) if row else None

    async def write(
        self, path: str, content: str, *, expected_version: str | None, operation: MemoryOperation | None = None
    ) -> MemoryMutation:
        """Stores a file if it has the expected version. None expects that it does not exist."""
        return await self.write_with_metadata(
            path, content, expected_version=expected_version, metadata=None, operation=operation
        )

    async def write_with_metadata(
        self,
        path: str,
        content: str,
        *,
        expected_version: str | None,
        metadata: Mapping[str, str] | None,
        operation: MemoryOperation | None = None,
    ) -> MemoryMutation:
        """Like `write`, with metadata that lasts until the next write."""
        _check_path(path)
        require(str, content=content)
        require(Mapping | None, metadata=metadata)
        file = {
            "content": content,
            "version": uuid.uuid4().hex,
            "operation_id": operation.id if operation else None,
            "metadata": _checked_metadata(metadata) if metadata else None,
        }
        return await self._change(path, file, expected_version, operation)

    async def delete(
        self, path: str, *, expected_version: str | None, operation: MemoryOperation | None = None
    ) -> MemoryMutation:
        """Deletes a file if it has the expected version."""
        _check_path(path)
        return await self._change(path, None, expected_version, operation)

    async def list_paths(self, prefix: str = "", *, limit: int) -> list[str]:
        """Returns the first paths that start with `prefix`, in order."""
        _check_prefix(prefix)
        _check_positive("limit", limit)
        return [row.key for row in await self._records.find(self._paths, key_prefix=prefix, limit=limit, values=False)]

    async def list_child_paths(self, prefix: str, *, limit: int) -> list[str]:
        """Like `list_paths`, without the paths that have a slash after `prefix`."""
        _check_prefix(prefix)
        _check_positive("limit", limit)
        space, start = self._locate(prefix)
        return [self._path(row) for row in await self._records.find(space, key_prefix=start, limit=limit, values=False)]

    async def search(
        self, prefix: str, query: str, *, limit: int, max_files: int, max_chars: int, max_file_chars: int
    ) -> MemorySearchResult:
        """Ranks the first `max_files` files of `list_child_paths` by their names and contents."""
        _check_prefix(prefix)
        if not query.strip() or min(limit, max_files, max_chars, max_file_chars) <= 0:
            return MemorySearchResult([], scanned=0, truncated=False)
        space, start = self._locate(prefix)
        files = await self._records.find(space, key_prefix=start, limit=max_files + 1, values=False)
        end = files.pop().key if len(files) > max_files else None
        [ranked] = await self._records.read(
            [Find(space, key_prefix=start, key_before=end, query=_as_text(query), limit=limit + 1)]
        )
        hits = [row for row in ranked if row.score]
        matches: list[MemorySearchMatch] = []
        left = max_chars
        for count, row in zip(range(min(limit, len(hits)), 0, -1), hits, strict=False):
            if (left := left - len(row.key.removeprefix(start))) <= 0:
                break
            # A long file leaves room for the matches after it.
            length = max(left // count, min(left, 200))
            snippet = _snippet(row.value["content"][:max_file_chars], query, length)
            matches.append(MemorySearchMatch(self._path(row), snippet, row.score or 0))
            left -= len(snippet)
        is_cut = any(len(row.value["content"]) > max_file_chars for row in hits)
        is_cut |= any((row.size or 0) > _INDEXED_CHARS_MAX for row in files)
        # The size of a split file is that of its head.
        is_cut = is_cut or await self._records.has_split(files)
        return MemorySearchResult(matches, len(files), truncated=is_cut or end is not None or len(matches) < len(hits))

    def _locate(self, path: str) -> tuple[list[str], str]:
        *directories, name = path.split("/")
        return [*self._files, *directories], name

    def _path(self, row: Record) -> str:
        return "/".join((*row.space[len(self._files) :], row.key))

    async def _change(
        self, path: str, file: dict[str, Any] | None, expected_version: str | None, operation: MemoryOperation | None
    ) -> MemoryMutation:
        """Stores or deletes a file, together with the outcome of the operation."""
        require(MemoryOperation | None, operation=operation)
        space, name = self._locate(path)
        version, existed = file["version"] if file else None, expected_version is not None
        steps: list[Step] = [Delete(space, name), Delete(self._paths, path)]
        if file:
            text = _as_text(f"{name}\n{file['content'][:_INDEXED_CHARS_MAX]}")
            steps = [Put(space, name, file, text=text), Put(self._paths, path, None)]
        reads = [Get(space, name)]
        if operation:
            outcome = {"fingerprint": operation.fingerprint, "version": version, "existed": existed}
            steps.append(
                Put(self._operations, operation.id, outcome, ttl_secs=self._operation_ttl_secs, if_absent=True)
            )
            reads.append(Get(self._operations, operation.id))
        while True:
            current, *outcomes = await self._records.read(reads)
            if operation and outcomes[0]:
                return _replay(operation, outcomes[0][0])
            if (current[0].value["version"] if current else None) != expected_version:
                raise MemoryConflictError(f"the memory file {path!r} has changed since it was read; read it again")
            check = Check(space, name, if_version=current[0].version if current else None, if_absent=not current)
            try:
                await self._records.write([check, *steps])
            except Conflict:
                continue  # The next read tells a repeat of this operation from another writer.
            return MemoryMutation(version, replayed=False, existed=existed)


def _replay(operation: MemoryOperation, row: Record) -> MemoryMutation:
    if row.value["fingerprint"] != operation.fingerprint:
        raise MemoryOperationConflictError(f"the operation id {operation.id!r} was reused with other arguments")
    return MemoryMutation(row.value["version"], replayed=True, existed=row.value["existed"])


def _check_path(path: str) -> None:
    require(str, path=path)
    if ".." in path or any(name == "." or not re.fullmatch(r"[\w.-]{1,200}", name, re.A) for name in path.split("/")):
        raise ValueError(
            f"invalid memory path {path!r}: use names of 1 to 200 ASCII letters, digits, '_', '-' and single dots, "
            "with one slash between them"
        )


def _check_prefix(prefix: str) -> None:
    require(str, prefix=prefix)
    if prefix:
        _check_path(prefix.removesuffix("/"))


def _check_positive(name: str, number: int) -> None:
    if number <= 0:
        raise ValueError(f"{name} must be positive")


def _checked_metadata(metadata: Mapping[str, str]) -> dict[str, str]:
    for text in (*metadata, *metadata.values()):
        if not isinstance(text, str):
            raise TypeError(f"the names and values of metadata must be strings, not {type(text).__name__}")
        if "\0" in text:
            raise ValueError("metadata must not contain NUL")
    if len(json.dumps(dict(metadata), ensure_ascii=False, separators=(",", ":"))) > _METADATA_CHARS_MAX:
        raise ValueError(f"metadata is over the limit of {_METADATA_CHARS_MAX} characters as JSON; shorten it")
    return dict(metadata)


def _as_text(text: str) -> str:
    """Replaces lone surrogates, which a value may contain but a text or a query may not."""
    return text.encode(errors="replace").decode()


def _snippet(content: str, query: str, length: int) -> str:
    """Returns the part around the longest word of the query that occurs, or else the start."""
    words = sorted(re.findall(r"\w+", query), key=len, reverse=True)
    found = (re.search(re.escape(word), content, re.IGNORECASE) for word in words)
    position = next((match.start() for match in found if match), 0)
    start = max(0, min(position - length // 4, len(content) - length))
    return content[start : start + length]
