"""The steps of `make check-all`, in the order in which they start. A new campaign adds a line here."""

import enum
import platform
from dataclasses import dataclass


class Load(enum.Enum):
    """How a step shares the machine."""

    # Has no deadlines, and runs on the CPU time that the other steps leave idle.
    BACKGROUND = enum.auto()
    # Runs real nodes and mostly waits for them, so one more such step runs than there are cores.
    SHARED = enum.auto()
    # Has deadlines and needs every core. Only background steps run beside it.
    EXCLUSIVE = enum.auto()
    # Saturates the machine on purpose, so nothing runs beside it. The idle priority would not protect it, because it
    # holds only within a session, and each node has its own.
    ALONE = enum.auto()


class Reads(enum.Flag):
    """What a step's result depends on, besides the files outside the manual."""

    NOTHING_ELSE = 0
    # docs/, and the Markdown files at the top.
    MANUAL = enum.auto()
    # The last commit, besides the working tree.
    COMMIT = enum.auto()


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
    reads: Reads = Reads.NOTHING_ELSE
    # Whether it runs only when it is named.
    is_optional: bool = False
    # The command of `--direct`, which builds what it needs and takes its arguments from "$@".
    direct_command: str | None = None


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
# The last release, whose programs must keep working and whose nodes can share a cluster with this tree's.
RELEASE_COMMITS = {"0.7.0": "6a23fe50"}
[PREVIOUS_RELEASE] = RELEASE_COMMITS.values()
# Release 0.3.0, with which the step `agent-clients` stores the conversations that `mneme doctor` repairs.
CLIENT_TEXT_RELEASE = "6da3845d"
MUTANTS = ("build", "build-mutants")
RELEASES = ("build", "build-releases")
MNEME = ".build/release/mneme"
VENV = "python3 python3-venv"
WITH_PGVECTOR = "MNEME_BUILD=.build/release Tests/Integration/SharedIndex/with-pgvector"
# For clean systems and for containers without an engine. Debian 12 has neither Helm nor Docker Compose 2.
TRYING_PACKAGES = "debootstrap systemd-container skopeo umoci procps dnsmasq-base iproute2 python3-yaml"
# For cross-compiling C. Clang and lld come with Swift, and an arm64 machine already has the libraries.
ARM64_PACKAGES = "qemu-user" + (
    "" if platform.machine() == "aarch64" else " libc6-dev-arm64-cross libgcc-12-dev-arm64-cross")


def make(target: str, arguments: str = "") -> str:
    """Runs a target without SwiftPM, which would wait for the lock of a build that is still running."""
    return f"make --old-file=debug --old-file=fetch BUILD=: BUILD_MUTANT=: {target} ARGUMENTS='{arguments}'"


def campaign(
    target: str, arguments: str = "", load: Load = Load.SHARED, builds: tuple[str, ...] = ("build",),
    requires: Requirement | None = None, reads: Reads = Reads.NOTHING_ELSE,
) -> Step:
    return Step(target, make(target, arguments), load, builds, requires, reads)


def recipe(
    name: str, *commands: str, target: str = "build", packages: str = "", arguments: str = "", variables: str = "",
    load: Load = Load.SHARED, builds: tuple[str, ...] = ("build",), requires: Requirement | None = None,
    reads: Reads = Reads.NOTHING_ELSE,
) -> Step:
    """A step that makes `target`, installs the Debian `packages` and runs the commands.

    `arguments`, which replace "$@", and the environment `variables` do not apply under `--direct`.
    """
    script = " && ".join([f"scripts/packages debian {packages}", *commands] if packages else commands)
    command, direct_command = script.replace('"$@"', arguments), script
    if target:
        command = f"{make(target)} && {command}"
        direct_command = f"make --no-print-directory {target} && {direct_command}"
    if variables:
        command = f"export {variables} && {command}"
    return Step(name, command, load, builds, requires, reads, direct_command=direct_command)


STEPS = [
    Step(
        "build",
        "make setup-all && scripts/swift build -c release && "
        + make("harness model test-models DEBUG=.build/release/mneme"), Load.BACKGROUND, ()),
    # Three nodes get the largest writes.
    Step(
        "overload", f"for nodes in 3 5; do {HARNESS} run --faults overload,narrow-load --workload counter "
        "--nodes $nodes --seconds 10 || exit; done", Load.ALONE),
    Step("build-mutants", "scripts/mutants build mneme,mneme-index,mneme-sim", Load.BACKGROUND),
    Step(
        "build-releases", f"scripts/build-commit {PREVIOUS_RELEASE} && scripts/build-commit {CLIENT_TEXT_RELEASE}",
        Load.BACKGROUND, requires=HISTORY),

    # The steps `overload`, `cases` and `fleet-chaos` have the rest of `make chaos`.
    Step("chaos", f"{HARNESS} chaos --seconds 10 --without overload", Load.EXCLUSIVE),
    campaign("cases"),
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
    Step(
        "small-disks-full", "unshare --mount python3 Tests/Integration/Recovery/full_disks.py", Load.EXCLUSIVE,
        requires=NAMESPACES),
    Step(
        "voters", "unshare --mount python3 -B Tests/Integration/Recovery/voters.py", Load.EXCLUSIVE,
        requires=NAMESPACES),
    Step(
        "sqlite-versions", "python3 -B Tests/Integration/Recovery/sqlite_versions.py .build/release/mneme",
        requires=MICROMAMBA),
    Step("first-start", "python3 -B Tests/Integration/Recovery/first_start.py .build/release/mneme $(date +%s)"),
    Step("all-stored-data", f"MNEME={MNEME} python3 -B Tests/Integration/Releases/stored_data.py"),
    Step("sabotage", f"scripts/packages debian etcd-server && {HARNESS} sabotage --only bugs"),
    Step("lies", f"{HARNESS} sabotage --only lies --attempts 3"),
    Step("chaos-tls", f"{HARNESS} run --tls --seconds 10"),
    Step("chaos-namespaces", f"{HARNESS} run --namespaces --seconds 10", requires=NAMESPACES),
    campaign("agents", "--memories 200"),
    campaign("failover", "--repetitions 3"),
    campaign("membership"),
    campaign("freshness", "--rounds 200"),
    Step(
        "upgrade", make("upgrade") + f" && {HARNESS} run --workload memories --nodes 3 "
        f'--rate 40 --faults kill,partition --other-mneme "$(scripts/build-commit {PREVIOUS_RELEASE})"',
        Load.EXCLUSIVE, RELEASES, HISTORY),
    Step("upgrade-fleet", make("upgrade", "--fleet"), Load.EXCLUSIVE, RELEASES, HISTORY),

    # Checks that private memory levels off while memories pass through a small store, five million at full length.
    # Example arguments: `--removal expiry --vectors`.
    recipe("churn", f'python3 -B Tests/Integration/Load/churn.py {MNEME} "$@"', arguments="--memories 1200000"),
    # Checks every MCP tool, with the official Python client.
    recipe("mcp-clients", "Tests/Integration/MCPSession/official", packages=VENV),
    # Checks that the README's TypeScript example runs from the tarball under Node, Bun and Deno.
    Step(
        "javascript", "MNEME_EXECUTABLE=.build/release/mneme scripts/test-typescript runtimes", requires=CONTAINERS,
        reads=Reads.MANUAL),
    Step("agent-clients", "Tests/Integration/AgentClients/run", Load.EXCLUSIVE, RELEASES, AGENT_CLIENTS),
    # Checks that the commands and programs of the README and the tutorial give the results shown there.
    Step(
        "first-steps", "scripts/python-environment && unshare --net --pid --fork --mount-proc "
        "python3 -B Tests/Integration/Manual/first_steps.py", Load.EXCLUSIVE, requires=NAMESPACES, reads=Reads.MANUAL),
    # Checks signing in to three nodes with Glewlwyd and the official Python MCP client.
    recipe("try-sign-in", "Tests/Integration/SignIn/run", requires=DEBIAN),
    # Checks the CrewAI adapter with CrewAI, in a virtual environment of 700 MB. It takes the arguments of pytest.
    recipe(
        "test-crewai", 'scripts/test-crewai "$@"', target="debug", packages=VENV,
        variables=f"MNEME_EXECUTABLE={MNEME}"),
    # Checks that a chat with 30 photos survives a killed leader, and that the threads of a released client continue. It
    # needs 12 GB of disk.
    Step(
        "python-threads", "scripts/python-environment && MNEME_EXECUTABLE=.build/release/mneme "
        ".build/python/bin/pytest --quiet clients/python/tests/long_threads.py", Load.EXCLUSIVE, requires=HISTORY),
    Step("python-oldest", f"MNEME_EXECUTABLE={MNEME} scripts/test-oldest-python", requires=MICROMAMBA),
    Step("released-programs", f"MNEME_EXECUTABLE={MNEME} scripts/test-release", requires=HISTORY, reads=Reads.MANUAL),
    Step(
        "comparison", f"MNEME_EXECUTABLE={MNEME} scripts/test-release --compare", builds=RELEASES, requires=HISTORY,
        reads=Reads.MANUAL),
    # Checks that `docs/openapi.json` is valid, and that a client generated from it works.
    recipe("try-openapi", f"scripts/try-openapi {MNEME}", packages=VENV, reads=Reads.MANUAL),
    # Checks every query of the dashboard, and that the alerts fire when two nodes die, with Prometheus.
    recipe(
        "try-monitoring", f"python3 Tests/Integration/ExternalTools/monitoring.py {MNEME}",
        packages="python3 prometheus", reads=Reads.MANUAL),
    # Checks that every write is applied once while three nodes restart behind HAProxy.
    recipe(
        "try-rolling", f"python3 Tests/Integration/ExternalTools/rolling.py {MNEME}", packages="python3 haproxy",
        reads=Reads.MANUAL),
    # Checks the chart, and the recipes for Helm and Docker Compose. Example arguments: `chart`.
    recipe(
        "try-recovery", f'Tests/Integration/Recovery/run {MNEME} "$@"', packages=VENV, requires=MICROMAMBA,
        reads=Reads.MANUAL),
    # Checks the recipe for off-site backups, with rclone and SeaweedFS: retention, failed uploads, a lost disk and a
    # restore.
    recipe(
        "try-offsite", f"python3 -B Tests/Integration/Recovery/offsite.py {MNEME}", packages="python3",
        requires=MICROMAMBA, reads=Reads.MANUAL),
    # Checks the packages in clean systems, as root. Example arguments: `deb`.
    recipe(
        "try-packages", 'packaging/try/run dist "$@"', target="packages", packages=TRYING_PACKAGES,
        requires=CONTAINERS, reads=Reads.MANUAL),
    # Checks the shared index's recipe with PostgreSQL and pgvector. At full length, it kills each part 20 times.
    # Example arguments: `--rounds 7`.
    recipe(
        "try-index", f'XDG_CACHE_HOME="$PWD/.build/test-models" {MNEME} model fetch',
        f"{WITH_PGVECTOR} python3 -B Tests/Integration/SharedIndex/vectors.py",
        f"{WITH_PGVECTOR} python3 -B Tests/Integration/SharedIndex/fleet.py",
        f'{WITH_PGVECTOR} python3 -B Tests/Integration/SharedIndex/faults.py --models "$PWD/.build/test-models" "$@"',
        target="index", packages="python3", arguments="--rounds 7", requires=PGVECTOR, reads=Reads.MANUAL),
    campaign("mutants-index", builds=MUTANTS, reads=Reads.MANUAL),
    # A sample of every group in BlackBoxMutant.swift. `chaos` and `matrix` run the same workloads without a bug.
    campaign(
        "mutants-real", "--minutes 3 --only M13,M15,M12,M30,M32,M43,M68,M69,M86,M104,M120,M124,M128,M131,M134",
        builds=MUTANTS),

    Step(
        "script-tests", "MNEME_BUILD=.build/release scripts/test --tier release --skip-build", Load.EXCLUSIVE,
        reads=Reads.MANUAL),
    campaign("console", load=Load.EXCLUSIVE),
    # Checks the README's Python example, with each wheel and with the last commit installed by git.
    # This step and the next write to dist/, as try-packages does.
    recipe(
        "try-wheel", "packaging/try/wheel dist", target="wheel", packages="git", load=Load.EXCLUSIVE,
        reads=Reads.MANUAL | Reads.COMMIT),
    # Checks the search and the layout of the manual's site, in Chromium.
    recipe(
        "try-site", "Tests/Integration/Console/run ../Manual/browse_site.py", target="site", packages="chromium",
        load=Load.EXCLUSIVE, builds=(), reads=Reads.MANUAL),
    # Checks agents with tokens in two regions that are 150 ms apart, 100,000 at full length. Example arguments:
    # `--agents 1000`.
    recipe(
        "try-regions", "scripts/python-environment",
        '"$PWD/.build/python/bin/python" Tests/Integration/Fleet/regions.py "$@"', arguments="--agents 1000",
        load=Load.EXCLUSIVE),
    # Checks a change of three nodes to a model in llama.cpp and back, under writes and a killed leader.
    recipe(
        "try-external-model", f'Tests/Integration/ExternalModel/run {MNEME} "$@"', packages=VENV,
        load=Load.EXCLUSIVE, requires=MICROMAMBA),
    campaign("eval-index", load=Load.EXCLUSIVE, requires=PGVECTOR, reads=Reads.MANUAL),

    # Checks the GitHub workflows, with actionlint from conda-forge.
    recipe(
        "lint-workflows",
        '{ [ -x .build/actionlint/bin/actionlint ] || micromamba create --quiet --yes '
        '--prefix "$PWD/.build/actionlint" --override-channels --channel conda-forge actionlint; }',
        ".build/actionlint/bin/actionlint .github/workflows/*.yml", target="", packages="shellcheck",
        load=Load.BACKGROUND, builds=(), requires=MICROMAMBA),
    # Checks that the NEON and portable C kernels agree, cross-compiled for arm64 under qemu-user.
    recipe(
        "test-neon", "Tests/Integration/Kernels/run", target="", packages=ARM64_PACKAGES, load=Load.BACKGROUND,
        builds=()),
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
    # Checks another package that uses `MnemeClient`, with and without TLS.
    recipe("try-client", f"scripts/try-client {MNEME}", load=Load.BACKGROUND, reads=Reads.COMMIT),

    # CI runs these tests on an optimised build. Here they run with the assertions of a debug build.
    Step("build-tests", "scripts/swift build --build-tests", Load.BACKGROUND, is_optional=True),
    Step(
        "swift-tests", "scripts/test --tier push --only swift --skip-build", Load.EXCLUSIVE, ("build-tests",),
        is_optional=True),
    # `make check-platforms` runs these two, which compile everything again.
    Step(
        "fresh-machine", f"make fetch && {PLATFORMS}/fresh-machine", Load.EXCLUSIVE, (), CHROOT,
        Reads.MANUAL | Reads.COMMIT, is_optional=True),
    Step(
        "arm64", f"{PLATFORMS}/arm64 .build/release/mneme .build/test-models", Load.EXCLUSIVE, requires=OLDEST_SWIFT,
        reads=Reads.COMMIT, is_optional=True),
]
