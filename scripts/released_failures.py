"""What fails or differs today from the last release, with the words of CHANGELOG.md that announce the change.

Add an entry only where users gain from the change, and the changelog gives the upgrade step.
"""

NODES = "Clients and commands need nodes of 0.8.0 or later"
COPIES = "An erasure also erases the promoted copies that have one of its texts"
DATED = "a dated fact gets approvals, warnings and safe retries like any other"
FIELDS = "A store leaves the fields that it does not name"
OPERATOR = "A filter with an operator that lacks its `$` is refused"
KEY_PREFIX = "An empty `key_prefix` removes no records"
USERS = "Python and TypeScript have `context`, `erase_user`, `export_user`"
UTF8 = "Key files, certificates, settings and request bodies must be UTF-8"

# The client tests that fail, as `FILE::TEST`, each with its words.
EXPECTED: dict[str, str] = {
    "test_connections.py::test_a_key_file_is_read_again_after_a_refusal": UTF8,
    "test_memories.py::test_a_version_that_was_not_sent_is_no_permission_to_overwrite": NODES,
    "test_together.py::test_nested_leases_guard_on_a_node_that_takes_one": NODES,
    "connections.test.js::nested leases guard on a node that takes one": NODES,
    "connections.test.js::what an older node ignores is an error": NODES,
    "connections.test.js::TLS works with a key whose file is read again after a 401": UTF8,
    "people.test.js::an erasure announces all requests but its last, and warns of an older node": NODES,
    "test_erasure.py::test_what_was_left_is_named": COPIES,
    "people.test.js::an erasure names what it left, and takes no memory for its namespace": COPIES,
    "test_memories.py::test_a_dated_fact_is_stored_once_and_replaces_nothing[" + r"\xe9" * 100 + "]": DATED,
    "people.test.js::a dated fact is stored once, and replaces nothing": DATED,
    "test_memories.py::test_a_patch_changes_only_the_given_fields": FIELDS,
    "store.test.js::a store": FIELDS,
    "store.test.js::patches, forgets, reverts, corrects and erases a memory": FIELDS,
    "test_memories.py::test_the_operator_of_another_store_causes_a_warning[count]": OPERATOR,
    "test_memories.py::test_the_operator_of_another_store_causes_a_warning[list]": OPERATOR,
    "test_memories.py::test_the_operator_of_another_store_causes_a_warning[recall]": OPERATOR,
    "people.test.js::the operator of another store causes a warning": OPERATOR,
    "test_released_programs.py::test_an_empty_key_prefix_clears_a_space": KEY_PREFIX,
    "test_released_programs.py::test_an_empty_key_prefix_warns_unless_it_is_allowed[None-1]": KEY_PREFIX,
    "connections.test.js::a partly failed call reports what it did": NODES,
    # These tests fail for any method or option that they do not know.
    "arguments.test.js::a wrong argument is refused before any request": USERS,
    "openapi.test.js::RecallOptions agrees with the OpenAPI document": USERS,
    **{
        f"test_arguments.py::test_a_bad_argument_reaches_nothing_else[Client-{name}]": USERS
        for name in ("approve", "erase_user", "export_user", "reject")},
    "test_released_programs.py::test_a_prompt_marks_a_corrected_memory": "recall only current texts",
    "test_released_programs.py::test_empty_settings_are_passed_on": "Python refuses `None` or an empty value",
}

# The words for each group of differences of `scripts/test-release --compare`, with regular expressions for their names.
DIFFERENCES: dict[str, list[str]] = {
    "A new memory of `mneme store` or the Swift client never expires": [
        r".*concepts\.md: mneme store .*: (output|error output|rows)",
        r".*connections\.md: mneme list.*: output",
        r".*history\.md: .*mneme (store|update|revert|undo|erase) .*: rows",
        r".*history\.md: mneme history .*: output",
        r".*(http-api|recall)\.md: .*recall.*when.do.we.deploy.*: (output|rows)",
        r".*working-together\.md: .*mneme (store|update) .*: rows",
        r".*working-together\.md: mneme lease run .*: (output|error output|rows)",
    ],
    COPIES: [r".*history\.md: mneme erase .*: output"],
    "Capture stays in the store for which it was installed": [r".*hooks\.md: mneme mcp (un)?install .*: output"],
    "`mneme mine` imports every conversation": [r".*importing\.md: mneme mine .* --dry-run.*: output"],
    "`mneme mine` makes one more request, for the erased parts, and warns if its key may not read them": [
        r".*: mneme mine .*: requests",
        r"team, .*: mneme mine ~/Downloads/chatgpt\.zip.*: (output|error output)",
    ],
    "`mneme import` makes one fewer with `--skip-removed`": [r".*: mneme import .* --skip-removed.*: requests"],
    "An export left out the subtree rules": [
        r".*(policies|users)\.md: mneme subtrees (set|remove) .*: rows",
        r".*getting-started\.md: mneme import memories\.json.*: (output|requests)",
        r".*migrating\.md: mneme import export\.json.*: (output|requests)",
    ],
    "`mneme pending list` showed the old text of a requested change": [r".*policies\.md: mneme pending list.*: output"],
    "On a terminal, `mneme pending list` shows short ids": [r".*bob, policies\.md: curl .*/pending/.*/approve .*"],
    "`mneme erase --list` and `--repeat` repeat erasures after a restore": [
        r".*history\.md: mneme erase --(list|repeat) .*",
    ],
    "A member's key imports the links that a store made itself": [
        r"team, .*getting-started\.md: mneme import memories\.json.*: output",
        r"team, .*migrating\.md: mneme import export\.json.*: output",
    ],
}
