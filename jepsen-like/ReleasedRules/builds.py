"""Builds and runs the recorder (main.swift) with a release, or with a copy of the working tree that has the probe."""

import base64
import json
import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

HERE = Path("jepsen-like/ReleasedRules")
TESTS = Path("Tests/StateMachineTests/Releases")
WORK = Path(".build/released-rules")
# The tests whose commands are captured.
TARGETS = ["StateMachineTests", "APITests", "CombinationsTests"]
# Stores sync their files when they open, which would take most of the time on a disk.
ENVIRONMENT = os.environ | {"TMPDIR": "/dev/shm"}


@dataclass
class Log:
    """See RecordedLog.swift."""

    entries: list[str]
    digests: list[str]


def entry(text: str) -> str:
    """Converts what the Swift programs print. Hexadecimal compresses better than Base64."""
    return text if text.startswith("level ") else base64.b64decode(text).hex()


class Recorder:
    def __init__(self, tree: Path) -> None:
        self.tree = tree
        self.executable = tree / ".build/debug/recorder"
        self.start()

    def start(self) -> None:
        self.child = subprocess.Popen(
            self.executable, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT)

    def workload(self, seed: int, count: int) -> list[str]:
        lines = subprocess.check_output([self.executable, str(seed), str(count)], text=True).split()
        return [entry(line) for line in lines]

    def replay(self, entries: list[str], overrides: dict[str, bool]) -> tuple[Log, list[str]]:
        """Returns the log, without digests if apply failed or crashed, and the overrides that may have mattered."""
        assert self.child.stdin and self.child.stdout
        print(json.dumps({"entries": entries, "overrides": overrides}), file=self.child.stdin, flush=True)
        if not (line := self.child.stdout.readline()):
            self.start()
            return Log(entries, []), sorted(overrides)
        response = json.loads(line)
        return Log(**response["log"]), sorted(response["usedOverrides"])


def extract(command: str, tree: Path) -> None:
    shutil.rmtree(tree, ignore_errors=True)
    tree.mkdir(parents=True)
    subprocess.run(["bash", "-o", "pipefail", "-c", f"{command} | tar -x -C {tree}"], check=True)


def build(tree: Path, condition: str, arguments: list[str]) -> None:
    (tree / "Sources/recorder").mkdir()
    for source in HERE / "main.swift", TESTS / "RecordedLog.swift":
        shutil.copy(source, tree / "Sources/recorder")
    # Releases up to 0.7.0 lack that function, because their `read` works at every level.
    if not any("func readAtAnyLevel" in path.read_text() for path in tree.glob("Sources/StateMachine/**/*.swift")):
        replace(tree / "Sources/recorder/RecordedLog.swift", "readAtAnyLevel", "read")
    modules = ["StateMachine", "StoreSimulation"]
    modules += [name for name in ("Store", "MnemeStore") if f'name: "{name}"' in (tree / "Package.swift").read_text()]
    with open(tree / "Package.swift", "a") as manifest:
        manifest.write(
            'package.targets.append(.executableTarget(name: "recorder", '
            f'dependencies: {json.dumps(modules)}, swiftSettings: [.define("{condition}")]))\n')
    subprocess.run(
        ["scripts/swift", "build", "--package-path", tree, *arguments], check=True,
        env=os.environ | {"MNEME_WHOLE_MODULES": "1", "MNEME_TARGETS": ",".join([*TARGETS, "StoreSimulation"])})


def release(commit: str, level: int) -> Recorder:
    tree = WORK / commit
    if not (tree / ".build/debug/recorder").exists():
        extract(f"git archive {commit}", tree)
        arguments = ["--product", "recorder", "--explicit-target-dependency-import-check", "none"]
        build(tree, "FLEET" if level >= 12 else "NO_FLEET", arguments)
    return Recorder(tree)


def replace(path: Path, old: str, new: str) -> None:
    assert old in path.read_text(), f"{path} no longer has the text to which the probe is added: {old}"
    path.write_text(path.read_text().replace(old, new))


def working_tree() -> Recorder:
    """Builds the working tree with the probe, and runs its tests to capture their commands."""
    tree = WORK / "working-tree"
    extract("tar -c Package.swift CHANGELOG.md Sources Tests bench clients docs jepsen-like packaging", tree)
    sources = tree / "Sources/StateMachine"
    shutil.copy(HERE / "Probe.swift", sources)
    # A copied store would lack the first entry of its log.
    replace(tree / "jepsen-like/LocalStore/EmptyStore.swift", "$0[self] = files", "$0[self] = nil")
    replace(
        sources / "Schema/SchemaStep.swift", "SchemaStep) -> Bool { schemaVersion >= step.rawValue }",
        "SchemaStep, file: String = #fileID, line: Int = #line) -> Bool { "
        "Probe.check(schemaVersion >= step.rawValue, file: file, line: line) }")
    replace(sources / "Schema/SchemaStep.swift", "has)", "{ has($0) })")
    replace(
        sources / "Apply/ApplyContext.swift", "index = next.index\n",
        "index = next.index; Probe.capture(next, store: database.path)\n")
    build(tree, "PROBE", ["--build-tests"])
    (tree / "captured").mkdir()
    command = [".build/debug/mnemePackageTests.xctest", "--testing-library", "swift-testing", "--no-parallel"]
    with open(tree / "tests.log", "w") as output:
        tests = [
            subprocess.Popen(
                [*command, "--filter", rf"^{target}\.", "--skip", "ReleasedRulesTests|TextCacheTests"], cwd=tree,
                stdout=output, stderr=output, env=ENVIRONMENT | {"CAPTURED_LOGS": "captured"})
            for target in TARGETS]
    # The commands of a failed test are as useful as any others.
    for test in tests:
        test.wait()
    return Recorder(tree)


def captured_logs(tree: Path) -> list[list[str]]:
    """Returns the distinct logs of the tests' stores, each up to its first gap, and the shortest first."""
    logs = set()
    for path in (tree / "captured").iterdir():
        entries: list[str] = []
        for line in path.read_text().splitlines():
            index, _, text = line.partition(" ")
            if int(index) == len(entries) + 1:
                entries.append(entry(text))
        logs.add(tuple(entries))
    return sorted((list(log) for log in logs), key=lambda entries: (sum(map(len, entries)), entries))
