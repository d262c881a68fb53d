"""What fails or differs today from the last release, with the words of CHANGELOG.md that announce the change.

Add an entry only where users gain from the change, and the changelog gives the upgrade step.
"""

NODES = "Clients and commands need nodes of 0.7.0 or later"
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
}

# The words for each group of differences of `scripts/test-release --compare`, with regular expressions for their names.
DIFFERENCES: dict[str, list[str]] = {}
