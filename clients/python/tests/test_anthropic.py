"""The backend of Anthropic's memory tool, compared with the SDK's file-based one."""

import asyncio
import random
import re

import pytest
from anthropic.lib.tools import ToolError
from anthropic.tools.memory import BetaLocalFilesystemMemoryTool

from mnemedb.anthropic import AsyncMemoryTool, MemoryTool

TEXTS = ["", "\n", "one", "one\ntwo\n", "two two", "é\r\n\0😀\n\n", "1\n2\n3\n4\none\n5\n6\n7", "x" * 1500]
ODD_PATHS = ["/memories", "/memories/", "", "/", "a", "/memories/..", "/memories//a", "/memories/./b", "/memories/a/"]


def call(tool, command, **arguments):
    try:
        answer = tool.call({"command": command, **arguments})
    except ToolError:
        return ToolError
    # The size of a directory depends on the file system.
    return re.sub(r"(?m)(?<=items:\n)\S+|^\S+(?=\t.*/$)", "", answer)


def random_command(chance, existing):
    def path():
        if existing and chance.random() < 0.5:
            return chance.choice(existing)
        names = chance.choices(["a", "b", "a.md", ".h", "É %2e"], [4, 2, 2, 1, 1], k=chance.choice([1, 1, 2, 3]))
        return chance.choice(ODD_PATHS) if chance.random() < 0.15 else "/memories/" + "/".join(names)

    text, line = chance.choice(TEXTS), chance.randint(-1, 3)
    return chance.choice(
        [
            dict(command="view", path=path(), view_range=chance.choice([None, [line, chance.randint(-2, 5)]])),
            dict(command="create", path=path(), file_text=text),
            dict(command="str_replace", path=path(), old_str=chance.choice(["one", "two", "\n", ""]), new_str=text),
            dict(command="insert", path=path(), insert_line=line, insert_text=text),
            dict(command="delete", path=path()),
            dict(command="rename", old_path=path(), new_path=path()),
        ]
    )


@pytest.mark.parametrize("seed", range(3))
def test_random_commands_give_the_results_of_the_file_based_tool(client, name, tmp_path, seed):
    ours, theirs = MemoryTool("ann", client, root=name), BetaLocalFilesystemMemoryTool(str(tmp_path))
    chance, succeeded = random.Random(seed), set()
    for _ in range(300):
        before = set(tmp_path.glob("memories/**/*"))
        command = random_command(chance, sorted(f"/{it.relative_to(tmp_path)}" for it in before))
        answer = call(ours, **command)
        assert answer == call(theirs, **command), command
        if answer is ToolError and command["command"] == "rename":
            # The file-based tool keeps the directories that it created for a failed rename.
            for directory in sorted(set(tmp_path.glob("memories/**/*")) - before, reverse=True):
                directory.rmdir()
        elif answer is not ToolError:
            succeeded.add(command["command"])
            for path in ("/memories", command.get("new_path") or command["path"]):
                assert call(ours, "view", path=path) == call(theirs, "view", path=path), command
    assert len(succeeded) == 6 and ours.to_dict() == theirs.to_dict()
    assert ours.clear_all_memory() == theirs.clear_all_memory() and client.records.find(prefix=name) == []


def test_a_path_cannot_leave_the_space_of_its_user(client, name):
    ann, bob = (MemoryTool(user, client, root=name) for user in ("ann", "ann/bob"))
    for tool in (ann, bob):
        call(tool, "create", path="/memories/a", file_text="text")
    before = client.records.find(prefix=name)
    for path in ("/memories/../ann/bob/a", "/memories/b/../../a", "/memoriesa", "/memories/\0", "/memories/\ud800"):
        for command in ("view", "create", "delete", "rename"):
            assert call(ann, command, path=path, file_text="", old_path="/memories/a", new_path=path) is ToolError
    for wrong in (None, 1, [], {}, True):
        assert call(ann, "delete", path=wrong) is ToolError
        assert call(ann, "str_replace", path="/memories/a", old_str="text", new_str=wrong) is ToolError
    assert client.records.find(prefix=name) == before
    ann.clear_all_memory()
    assert call(bob, "view", path="/memories/a").endswith("text")


def test_concurrent_edits_all_take_effect(client, name):
    async def run():
        tool, file = AsyncMemoryTool("ann", client, root=name), {"path": "/memories/a"}
        await tool.call(dict(file, command="create", file_text=""))
        await asyncio.gather(
            *(tool.call(dict(file, command="insert", insert_line=0, insert_text=it)) for it in "ABCDE")
        )
        assert set("ABCDE") < set(await tool.call(dict(file, command="view")))

    asyncio.run(run())


def test_a_large_file_moves_and_is_deleted_with_its_directory(client, name):
    tool = MemoryTool("ann", client, root=name)
    call(tool, "create", path="/memories/a/f", file_text="x" * (9 << 20) + "\nend")
    call(tool, "rename", old_path="/memories/a", new_path="/memories/b")
    assert call(tool, "view", path="/memories/b/f", view_range=[2, 2]).endswith("2\tend")
    call(tool, "delete", path="/memories/b")
    assert [record.key for record in client.records.find(prefix=name)] == ["revision"]


def test_a_replacement_without_a_new_text_deletes_the_passage(client, name):
    tool = MemoryTool("ann", client, root=name)
    call(tool, "create", path="/memories/a", file_text="green tea")
    assert call(tool, "str_replace", path="/memories/a", old_str="green ") is not ToolError
    assert call(tool, "view", path="/memories/a").endswith("\ttea")


@pytest.mark.parametrize("wrong", ["new_string", "new_text", "replacement", "file_text", "insert_text"])
def test_a_misnamed_replacement_deletes_nothing(client, name, wrong):
    tool, file = MemoryTool("ann", client, root=name), {"path": "/memories/a"}
    call(tool, "create", file_text="Allergy: penicillin", **file)
    with pytest.raises(ToolError, match=f"`new_str`, not in `{wrong}`"):
        tool.call({"command": "str_replace", "old_str": "penicillin", wrong: "penicillin, latex", **file})
    assert call(tool, "str_replace", old_str="penicillin", new_str="", **{wrong: "latex"}, **file) is ToolError
    assert call(tool, "delete", old_str="penicillin", **file) is ToolError
    assert call(tool, "view", **file).endswith("Allergy: penicillin")
    call(tool, "str_replace", old_str=" penicillin", **{wrong: None}, **file)
    assert call(tool, "view", **file).endswith("Allergy:")
