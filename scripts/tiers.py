"""Assigns each test to one of three tiers. A test that is not named here runs for every commit."""

import re

# Each tier, and the first command that runs it.
TIERS = {"commit": "make test", "push": ".ci/run", "release": "make check-all"}

# Targets that `make test` does not compile: the end-to-end tests, and the tests of the tools in jepsen-like.
PUSH_TARGETS = [
    "EndToEndTests", "FuzzersTests", "HarnessTests", "HistoryCheckersTests", "LegacyPeerTests", "ReportTests",
    "SimulatorTests", "StoreSimulationTests",
]

# Slow Swift tests, as patterns for the start of `Target.Suite/test`. The first that matches decides.
SLOW_TESTS = {
    "RaftCoreTests.ChaosTests/(membership|leases)": "push",
    "RaftTests.SimulationTests/`bugs 42 and 59": "push",
    "StateMachineTests.ApplyLimitTests/`a command that overflows the text buffer": "push",
    "ClusterToolsTests.FleetCheckTests/`a shard that contradicts": "release",
    "StateMachineTests.TextCacheTests/`small caches": "release",
    "EndToEndTests.ProjectEndToEndTests/`(origin can|the clone of a|an old project|old worktrees|with keys,)":
        "release",
    "EndToEndTests.ProjectEndToEndTests/`(a hook ignores a key file|an entry.s key file)": "release",
    "EndToEndTests.KeysEndToEndTests/`cluster up passes flags": "release",
    "EndToEndTests.OutageFederationTests/`a thousand mixed changes": "release",
    "EndToEndTests.VolumeFederationTests/`(10,000 rows|large rows are pulled from a peer`)": "release",
    "EndToEndTests.HookMemoryTests/`(an erasure without|a removed part stays out if|a copy with|ai-memory)": "release",
    "EndToEndTests.HookMemoryTests/`(an erased part stays out when|a project does not move|a hook )": "release",
}

# The tests of the Python adapters. They need the frameworks, which are slow to install and to import.
ADAPTERS = [
    "test_langgraph_checkpointer", "test_langgraph_store", "test_openai_agents", "test_pydantic_ai", "test_anthropic",
    "test_adapter_arguments", "test_large_records", "test_large_chats", "test_lifetime", "test_histories"]
ADAPTER_FILES = [f"clients/python/tests/{name}.py" for name in ADAPTERS]
# It makes thousands of calls.
ARGUMENTS_FILE = "clients/python/tests/test_arguments.py"

# Suites that are not written in Swift: the tier and the shell command of each.
SCRIPTS = {
    "python-client": (
        "commit",
        "scripts/python-environment client && .build/python-client/bin/pytest --quiet clients/python "
        + " ".join(f"--ignore {file}" for file in [*ADAPTER_FILES, ARGUMENTS_FILE])),
    "python-arguments": (
        "release", "scripts/python-environment client && .build/python-client/bin/pytest --quiet " + ARGUMENTS_FILE),
    "demo": ("commit", '"$MNEME_EXECUTABLE" demo'),
    "test-runners": ("commit", "cd Tests/Integration/Runners && python3 -m unittest *.py"),
    "openapi": ("commit", 'python3 Tests/Integration/ExternalTools/openapi.py "$MNEME_EXECUTABLE"'),
    "command-line": ("push", 'Tests/Integration/CommandLine/run "$MNEME_EXECUTABLE"'),
    "mcp-session": ("push", 'python3 Tests/Integration/MCPSession/session.py "$MNEME_EXECUTABLE" plain'),
    "metrics": (
        "push", 'python3 Tests/Integration/ExternalTools/monitoring.py "$MNEME_EXECUTABLE" --without-prometheus'),
    "typescript-client": ("push", "scripts/test-typescript"),
    "shims": ("push", "jepsen-like/Shims/tests/run"),
    "gossip": ("push", 'python3 Tests/Integration/Recovery/sites.py "$MNEME_EXECUTABLE" gossip'),
    "python-adapters": (
        "release", "scripts/python-environment && .build/python/bin/pytest --quiet " + " ".join(ADAPTER_FILES)),
    "deployments": ("release", 'python3 Tests/Integration/Recovery/deployments.py "$MNEME_EXECUTABLE"'),
    "recovery-recipes": ("release", 'python3 Tests/Integration/Recovery/machines.py "$MNEME_EXECUTABLE"'),
    "fleet-rehearsal": ("release", 'python3 Tests/Integration/Recovery/rehearsal.py "$MNEME_EXECUTABLE"'),
    "fleet-moved-subtrees": ("release", 'python3 Tests/Integration/Recovery/moved_subtrees.py "$MNEME_EXECUTABLE"'),
    "typescript-package": ("release", "scripts/test-typescript slow"),
    "regions": ("release", 'python3 Tests/Integration/Recovery/sites.py "$MNEME_EXECUTABLE" regions'),
    "shared-index": ("release", "scripts/packages debian postgresql && python3 Tests/Integration/SharedIndex/rows.py"),
    "managed-postgres": (
        "release", "scripts/packages debian postgresql pgbouncer && python3 Tests/Integration/SharedIndex/managed.py"),
    "model-gateway": ("release", 'python3 Tests/Integration/ExternalModel/gateway.py "$MNEME_EXECUTABLE"'),
}


def tier_of(test: str) -> str:
    """Returns the tier of the Swift test with this identifier."""
    for pattern, tier in SLOW_TESTS.items():
        if re.match(pattern, test):
            return tier
    return "push" if test.partition(".")[0] in PUSH_TARGETS else "commit"
