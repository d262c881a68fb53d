#!/usr/bin/env bash
# Two builds in one cluster: an earlier commit is built beside this tree, three nodes of it are brought to this tree's
# build one by one under load, and every acknowledged write and every read is checked.
#
# usage: jepsen-like/mixed-versions.sh [COMMIT] [options of `mneme drill upgrade`]
#        jepsen-like/mixed-versions.sh [COMMIT] --fleet
#
# COMMIT is the last release when none is given. It needs the repository's history.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
commit=$(cd "$root/scripts" && python3 -Bc 'import steps; print(steps.PREVIOUS_RELEASE)')
if [[ $# -gt 0 && $1 != -* ]]; then
    commit=$1
    shift
fi
mneme=${MNEME:-$root/.build/release/mneme}
if ! [[ -x $mneme ]]; then
    echo "mixed-versions.sh: $mneme is not there; run 'make build' first, or set MNEME to an executable" >&2
    exit 2
fi
earlier=$("$root/scripts/build-commit" "$commit")
if [[ $* == --fleet ]]; then
    python3 -B "$root/Tests/Integration/Recovery/fleet_upgrade.py" "$earlier" "$mneme"
else
    "$mneme" drill upgrade --from "$earlier" "$@"
fi
