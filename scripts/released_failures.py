"""The client tests of each release that fail today, with the words of CHANGELOG.md that announce the change.

For 0.4.0 and later, only the correction of a wrong result may be added.
"""

SHORT_IDS = "a prefix of an id needs 6 characters instead of 8. A shorter one that matches raises `InvalidRequest`"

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
