"""Assigns each test to one of three tiers. A test that is neither named here nor marked runs for every commit."""

import re
from pathlib import Path

# Each tier, and the first command that runs it.
TIERS = {"commit": "make test", "push": ".ci/run", "release": "make check-all"}

# Targets that `make test` does not compile: the end-to-end tests, and the tests of the tools in jepsen-like.
PUSH_TARGETS = [
    "EndToEndTests", "FuzzersTests", "HarnessTests", "HistoryCheckersTests", "LegacyPeerTests", "ReportTests",
    "SimulatorTests", "StoreSimulationTests",
]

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
    "released-clients": ("push", "scripts/test-release --quick"),
    "stored-data": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Releases/stored_data.py --quick'),
    "demo": ("commit", '"$MNEME_EXECUTABLE" demo'),
    "test-runners": ("commit", "cd Tests/Integration/Runners && python3 -m unittest *.py"),
    "openapi": ("commit", 'python3 Tests/Integration/ExternalTools/openapi.py "$MNEME_EXECUTABLE"'),
    "command-line": ("push", 'Tests/Integration/CommandLine/run "$MNEME_EXECUTABLE"'),
    "members": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/CommandLine/members.py'),
    "connections": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/CommandLine/connections.py'),
    "other-users": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Defaults/other_users.py'),
    "lasting-erasures": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Defaults/erasures.py'),
    "default-stores": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Defaults/stores.py'),
    "facts": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Facts/cases.py'),
    "facts-model": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Facts/model.py'),
    "facts-changes": (
        "push", 'make --old-file=debug test-models DEBUG="$MNEME_EXECUTABLE" && '
        'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Facts/changes.py'),
    "users": (
        "push", "scripts/python-environment client && "
        'MNEME="$MNEME_EXECUTABLE" .build/python-client/bin/python -B Tests/Integration/Users/cases.py'),
    "users-application": (
        "push", "scripts/python-environment && "
        'MNEME="$MNEME_EXECUTABLE" .build/python/bin/python -B Tests/Integration/Users/application.py'),
    "facts-interfaces": (
        "push", "scripts/packages debian nodejs node-typescript && scripts/python-environment client && "
        'MNEME="$MNEME_EXECUTABLE" .build/python-client/bin/python -B Tests/Integration/Facts/interfaces.py'),
    "mcp-session": ("push", 'python3 Tests/Integration/MCPSession/session.py "$MNEME_EXECUTABLE" plain'),
    "metrics": (
        "push", 'python3 Tests/Integration/ExternalTools/monitoring.py "$MNEME_EXECUTABLE" --without-prometheus'),
    "typescript-client": ("push", "scripts/test-typescript"),
    "faults": ("push", 'jepsen-like/short-run "$MNEME_BUILD"'),
    "external-cluster": ("release", 'python3 Tests/Integration/Harness/external.py "$MNEME_BUILD"'),
    "harness-reports": ("release", 'python3 Tests/Integration/Harness/reports.py "$MNEME_BUILD"'),
    "slow-start": ("release", 'python3 Tests/Integration/Harness/slow_start.py "$MNEME_BUILD"'),
    "shims": ("release", "jepsen-like/Shims/tests/run"),
    "gossip": ("push", 'python3 Tests/Integration/Fleet/sites.py "$MNEME_EXECUTABLE" gossip'),
    "operations": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Recovery/operations.py'),
    "silent-endpoints": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Recovery/silent_endpoints.py'),
    "moves": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Recovery/moves.py'),
    "wrong-clocks": ("push", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Recovery/wrong_clocks.py'),
    "large-lists": ("push", 'python3 Tests/Integration/Load/large_lists.py "$MNEME_EXECUTABLE"'),
    "erasure-while-embedding": ("push", 'python3 Tests/Integration/ExternalModel/erasure.py "$MNEME_EXECUTABLE"'),
    "python-adapters": (
        "release", "scripts/python-environment && .build/python/bin/pytest --quiet " + " ".join(ADAPTER_FILES)),
    "import-recipes": ("release", 'MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Manual/other_stores.py'),
    "several-machines": (
        "release",
        'SSHD=$(scripts/ssh-server) MNEME="$MNEME_EXECUTABLE" python3 -B Tests/Integration/Manual/several_machines.py'),
    "other-stores": (
        "release",
        "python3 -m venv .build/other-stores && "
        ".build/other-stores/bin/pip install --quiet $(sed -En 's/^(chromadb|mem0ai)[^=]*/\\1/p' "
        "bench/locomo/requirements.txt) && "
        '.build/other-stores/bin/python Tests/Integration/ExternalTools/import_recipes.py "$MNEME_EXECUTABLE"'),
    "deployments": ("release", 'python3 Tests/Integration/Recovery/deployments.py "$MNEME_EXECUTABLE"'),
    "recovery-recipes": ("release", 'python3 Tests/Integration/Recovery/machines.py "$MNEME_EXECUTABLE"'),
    "fleet-rehearsal": ("release", 'python3 Tests/Integration/Recovery/rehearsal.py "$MNEME_EXECUTABLE"'),
    "fleet-moved-subtrees": ("release", 'python3 Tests/Integration/Recovery/moved_subtrees.py "$MNEME_EXECUTABLE"'),
    "typescript-package": ("release", "scripts/test-typescript slow"),
    "regions": ("release", 'python3 Tests/Integration/Fleet/sites.py "$MNEME_EXECUTABLE" regions'),
    "shared-index": ("release", "scripts/packages debian postgresql && python3 Tests/Integration/SharedIndex/rows.py"),
    "managed-postgres": (
        "release", "scripts/packages debian postgresql pgbouncer && python3 Tests/Integration/SharedIndex/managed.py"),
    "model-gateway": ("release", 'python3 Tests/Integration/ExternalModel/gateway.py "$MNEME_EXECUTABLE"'),
}

# What a test target or a script suite runs besides `mneme`.
PROGRAMS = {
    "EndToEndTests": ["DiskShim", "ClockShim"],
    "faults": ["mneme-jepsen", "DiskShim", "ClockShim", "NameShim"],
    "operations": ["ClockShim", "NameShim"],
    "stored-data": ["ClockShim"],
    "wrong-clocks": ["ClockShim"],
    "external-cluster": ["mneme-jepsen"],
    "harness-reports": ["mneme-jepsen", "DiskShim", "ClockShim", "NameShim"],
    "slow-start": ["mneme-jepsen", "DiskShim", "ClockShim", "NameShim"],
    "shared-index": ["mneme-index"],
    "managed-postgres": ["mneme-index"],
}

# A type at the top level of a file, or a test with the comment that may begin its body.
DECLARATION = re.compile(
    r"^(?:[@)][^\n]* )?(?:final |private )*(?:struct|class|extension) (?P<suite>\w+)"
    r"|^ *@Test\b.*?\bfunc (?P<name>`[^`]*`|\w+)\((?P<signature>[^{]*){(?P<push>\n *// Tier: push$)?",
    re.MULTILINE | re.DOTALL)


def labels(signature: str) -> str:
    """Returns `a:_:` for `a: (x: Int, y: Int), _ b: [String: Int]) throws`."""
    while (flat := re.sub(r"[(\[][^()\[\]]*[)\]]", "", signature)) != signature:
        signature = flat
    return "".join(f"{label}:" for label in re.findall(r"(\w+)(?: \w+)?:", signature))


def swift_tests() -> dict[str, str]:
    """Returns the tier of each `Target.Suite/test(labels)`. It reads the sources, to decide what is built."""
    tiers: dict[str, str] = {}
    for path in Path("Tests").glob("*Tests/**/*.swift"):
        target = path.parts[1]
        text = path.read_text()
        suite = ""
        matches = list(DECLARATION.finditer(text))
        if sum(bool(match["push"]) for match in matches) != text.count("// Tier:"):
            raise SystemExit(f"test: {path} has a tier other than push, or not on the first line of a test's body")
        for match in matches:
            suite = match["suite"] or suite
            if name := match["name"]:
                test = f"{target}.{suite}/{name}({labels(match['signature'])})"
                tiers[test] = "push" if match["push"] or target in PUSH_TARGETS else "commit"
    return tiers
