"""The steps of `make check-all`, in the order in which they start. A new campaign adds a line here."""

import enum
from dataclasses import dataclass


class Load(enum.Enum):
    """How a step shares the machine."""

    # Has no deadlines, and runs on the CPU time that the other steps leave idle.
    BACKGROUND = enum.auto()
    # Runs real nodes and mostly waits for them, so one more such step runs than there are cores.
    SHARED = enum.auto()
    # Has deadlines and needs every core. Only background steps run beside it.
    EXCLUSIVE = enum.auto()


@dataclass(frozen=True)
class Requirement:
    """Something that a machine may lack, and the shell command that succeeds if it is there."""

    description: str
    probe: str


@dataclass(frozen=True)
class Step:
    name: str
    command: str
    load: Load = Load.SHARED
    # The build steps whose products it uses. They come earlier in the list.
    builds: tuple[str, ...] = ("build",)
    requires: Requirement | None = None


NAMESPACES = Requirement("root and network namespaces", "unshare --net --mount --pid --fork true")
MICROMAMBA = Requirement("micromamba", "command -v micromamba")
CONTAINERS = Requirement("root, namespaces and micromamba", f"{NAMESPACES.probe} && {MICROMAMBA.probe}")
PGVECTOR = Requirement("micromamba, or pgvector in POSTGRES_BIN", f'[ -n "$POSTGRES_BIN" ] || {MICROMAMBA.probe}')
DEBIAN = Requirement("Debian's packages", "command -v dpkg-query")
HISTORY = Requirement("the repository's history", "git cat-file -e 'ddd25f7^{commit}'")
AGENT_CLIENTS = Requirement(
    f"{NAMESPACES.description}, and {HISTORY.description}", f"{NAMESPACES.probe} && {HISTORY.probe}")
PLATFORMS = "Tests/Integration/Platforms"
CHROOT = Requirement("root and namespaces on Debian", f"{NAMESPACES.probe} && {DEBIAN.probe}")
OLDEST_SWIFT = Requirement(
    f"{CHROOT.description} for x86-64, and that Debian unstable still offers the oldest supported Swift",
    f'{CHROOT.probe} && [ "$(uname -m)" = x86_64 ] && ! {PLATFORMS}/arm64 --withdrawn')
HARNESS = ".build/release/mneme-jepsen"
MODEL = ".build/test-models/mneme/model"
PREVIOUS_RELEASE = "33e81ee9"
MUTANTS = ("build", "build-mutants")


def make(target: str, arguments: str = "") -> str:
    """Runs a target without SwiftPM, which would wait for the lock of a build that is still running."""
    return f"make --old-file=debug --old-file=fetch BUILD=: BUILD_MUTANT=: {target} ARGUMENTS='{arguments}'"


def campaign(
    target: str, arguments: str = "", load: Load = Load.SHARED, builds: tuple[str, ...] = ("build",),
    requires: Requirement | None = None,
) -> Step:
    return Step(target, make(target, arguments), load, builds, requires)


STEPS = [
    Step(
        "build",
        "make setup-all && scripts/swift build -c release && "
        + make("harness model test-models DEBUG=.build/release/mneme"), Load.BACKGROUND, ()),
    Step("build-mutants", "scripts/mutants build mneme,mneme-index,mneme-sim", Load.BACKGROUND),
    # Swift tests use `@testable import`, so they need the debug build. These options reuse that of .ci/run.
    Step("build-tests", "MNEME_WHOLE_MODULES=1 scripts/swift build --build-tests", Load.BACKGROUND),

    # Under the fault `overload`, five nodes need all cores to meet their deadlines.
    campaign("chaos", "--seconds 10", Load.EXCLUSIVE),
    # Three nodes get the largest writes.
    Step(
        "overload", f"{HARNESS} run --faults overload,narrow-load --workload counter --nodes 3 --seconds 10",
        Load.EXCLUSIVE),
    # `chaos` runs some of the same cases, in the default directory.
    campaign("cases", "--results .build/jepsen-cases"),
    campaign("power", "--cycles 10"),
    campaign("fleet-chaos", "--seconds 40"),
    campaign("mesh-chaos", "--seconds 15"),
    campaign("mesh-titles", "--seconds 10"),
    # The workloads that no other step runs.
    campaign(
        "matrix", "--nodes 3 --seconds 8 --mixes processes --workloads "
        "approvals,backup,claims,expiry,keys,leased-reads,lives,policies,rights,rules,sessions,signatures"),
    Step("meaning", f"{HARNESS} run --workload meaning --nodes 3 --rate 30 --seconds 10 --model {MODEL}"),
    Step("small-disks", f"{HARNESS} matrix --small-disks 96 --nodes 3 --rate 40 --workloads set --mixes disks"),
    Step("small-disks-full", "unshare --mount python3 Tests/Integration/Recovery/full_disks.py", requires=NAMESPACES),
    Step("sabotage", f"scripts/packages debian etcd-server && {HARNESS} sabotage"),
    Step("chaos-tls", f"{HARNESS} run --tls --seconds 10"),
    Step("chaos-namespaces", f"{HARNESS} run --namespaces --seconds 10", requires=NAMESPACES),
    campaign("agents", "--memories 200"),
    campaign("failover", "--repetitions 3"),
    campaign("membership"),
    campaign("freshness", "--rounds 200"),
    campaign("upgrade", load=Load.EXCLUSIVE, requires=HISTORY),
    Step(
        "upgrade-previous", make("upgrade", PREVIOUS_RELEASE) + f" && {HARNESS} run --workload memories --nodes 3 "
        f'--rate 40 --faults kill,partition --other-mneme "$(scripts/build-commit {PREVIOUS_RELEASE})"',
        Load.EXCLUSIVE, requires=HISTORY),
    Step("upgrade-fleet", make("upgrade", "9b9748a9 --fleet"), Load.EXCLUSIVE, requires=HISTORY),

    campaign("mcp-clients"),
    Step("javascript", "MNEME_EXECUTABLE=.build/release/mneme scripts/test-typescript runtimes", requires=CONTAINERS),
    Step("agent-clients", "Tests/Integration/AgentClients/run", Load.EXCLUSIVE, requires=AGENT_CLIENTS),
    Step(
        "first-steps", "scripts/python-environment && unshare --net --pid --fork --mount-proc "
        "python3 -B Tests/Integration/Manual/first_steps.py", Load.EXCLUSIVE, requires=NAMESPACES),
    campaign("try-sign-in", requires=DEBIAN),
    Step("test-crewai", "MNEME_EXECUTABLE=.build/release/mneme " + make("test-crewai")),
    Step(
        "python-threads", "scripts/python-environment && MNEME_EXECUTABLE=.build/release/mneme "
        ".build/python/bin/pytest --quiet clients/python/tests/long_threads.py", Load.EXCLUSIVE, requires=HISTORY),
    campaign("try-openapi"),
    campaign("try-monitoring"),
    campaign("try-rolling"),
    campaign("try-recovery", requires=MICROMAMBA),
    campaign("try-offsite", requires=MICROMAMBA),
    campaign("try-packages", requires=CONTAINERS),
    campaign("try-index", "--rounds 7", requires=PGVECTOR),
    campaign("mutants-index", builds=MUTANTS),
    # A sample of every group in BlackBoxMutant.swift. `chaos` and `matrix` run the same workloads without a bug.
    campaign(
        "mutants-real", "--minutes 3 --only M13,M15,M12,M30,M32,M43,M68,M69,M86,M104,M120,M124,M128,M131,M134",
        builds=MUTANTS),

    Step("script-tests", "MNEME_BUILD=.build/release scripts/test --tier release --only scripts --skip-build",
         Load.EXCLUSIVE),
    Step("swift-tests", "scripts/test --tier release --only swift --skip-build", Load.EXCLUSIVE, ("build-tests",)),
    campaign("console", load=Load.EXCLUSIVE),
    # These two write to dist/, as try-packages does.
    campaign("try-wheel", load=Load.EXCLUSIVE),
    campaign("try-site", load=Load.EXCLUSIVE, builds=()),
    campaign("try-regions", "--agents 1000", Load.EXCLUSIVE),
    campaign("try-external-model", load=Load.EXCLUSIVE, requires=MICROMAMBA),
    campaign("eval-index", load=Load.EXCLUSIVE, requires=PGVECTOR),
    Step("fresh-machine", f"make fetch && {PLATFORMS}/fresh-machine", Load.EXCLUSIVE, (), CHROOT),
    Step("arm64", f"{PLATFORMS}/arm64 .build/release/mneme .build/test-models", Load.EXCLUSIVE, requires=OLDEST_SWIFT),

    campaign("lint-workflows", load=Load.BACKGROUND, builds=(), requires=MICROMAMBA),
    campaign("test-neon", load=Load.BACKGROUND, builds=()),
    campaign("sim", "--seeds 1..400", Load.BACKGROUND),
    campaign("fleet-sim", "--count 5", Load.BACKGROUND),
    Step("fleet-operators", make("fleet-sim", "--workload operators --count 300"), Load.BACKGROUND),
    campaign("mesh-sim", "--count 50", Load.BACKGROUND),
    campaign("fuzz", "--count 50000", Load.BACKGROUND),
    campaign("combinations", load=Load.BACKGROUND),
    Step("combinations-fleet", make("combinations", "--fleet --seeds 1..500"), Load.BACKGROUND, ("build",)),
    campaign("explore", load=Load.BACKGROUND),
    Step("mutants", make("mutants MUTANT_ARGUMENTS='--trials 1'"), Load.BACKGROUND, MUTANTS),
    campaign("mutants-fleet", load=Load.BACKGROUND, builds=MUTANTS),
    campaign("try-client", load=Load.BACKGROUND),
]
