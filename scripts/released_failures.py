"""What fails or differs today from each release, with the words of CHANGELOG.md that announce the change.

For 0.4.0 and later, only the correction of a wrong result may be added.
"""

SHORT_IDS = "a prefix of an id needs 6 characters instead of 8. A shorter one that matches raises `InvalidRequest`"

# The client tests that fail.
EXPECTED: dict[str, dict[str, str]] = {
    "0.3.0": {
        **{
            f"test_arguments.py::test_a_bad_argument_reaches_nothing_else[Client-{method}]": SHORT_IDS
            for method in ("correct", "delete", "erase", "forget", "get", "history")},
        "test_arguments.py::test_an_empty_guard_or_condition_is_refused":
            '`if_lease=""` means no lease, and `DeletePrefix(space, key_prefix="")` deletes the whole space',
        "test_adapter_arguments.py::test_the_constructors":
            'again accepts `""` for optional arguments, a filter as JSON text, and `root=None`',
        "arguments.test.js::a wrong argument is refused before any request":
            "Metadata that was read can be written back",
        "arguments.test.js::a wrong option or a short id reaches nobody else's data": SHORT_IDS,
    },
}

# The differences of `scripts/test-release --compare`, as regular expressions for their names.
DIFFERENCES: dict[str, dict[str, list[str]]] = {
    "0.6.0": {
        "`mneme mine` updates a colleague's note with a `write` key": [
            r"team, bob, importing.md: mneme mine docs -n shop --prune: (exit code|output|rows|requests)",
            r"team, bob, importing.md: mneme mine docs -n shop --prune --dry-run: output"],
        "`mneme mine` writes nothing if no note has changed": [
            r"alone, ada, importing.md: mneme mine handbook -n shop/handbook: (rows|requests)",
            r"team, .*: mneme mine handbook -n shop/handbook: (exit code|(error )?output|rows|requests)"],
        "`mneme mine` reads a subfolder that you name": [r".*: mneme mine notes -n shop/notes: .*"],
        "`mneme list` and `mneme search` send one request for a page": [r".*: mneme (list|search)\b.*: requests"],
        "`mneme export --namespace` names the similar places that it omits": [
            r".*: mneme export .*(-n|--namespace) .*: requests",
            r"alone, .*: mneme export .*(-n|--namespace) .*: (error )?output"],
        "`mneme import` reports the rows that its key may not import": [
            r"team, .*: mneme import (memories|export).json: ((error )?output|requests)"],
        "say what they do not carry": [r".*: mneme import \S+\.json.*: (error )?output"],
        "The commands that an erasure prints name its store": [r".*: mneme erase --namespace .*: (error )?output"],
        "A missing key, and a server that is not Mneme, give the same message": [
            r"team, .*: mneme subtrees .*: (error )?output"],
        "so a member can import her personal export": [
            r"team, .*: mneme import ~/personal.json: .*",
            r"team, .*: tool recall .*checkout page.*: (exit code|output)"],
    },
}
