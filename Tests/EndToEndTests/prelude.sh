# The start of every shell script in these tests; see ShellScript.swift. Its argument is the executable.
set -eE -o pipefail
shopt -s inherit_errexit
trap 'echo "failed with status $?: $BASH_COMMAND" >&2' ERR

executable=$1
crashes=$PWD/crashes
unset "${!MNEME_@}" "${!XDG_@}" "${!CLAUDE_@}" "${!CODEX_@}" "${!GEMINI_@}" "${!SSH_@}" "${!WSL_@}" "${!VSCODE_@}"
export HOME=$PWD MNEME_EMBEDDINGS=off MNEME_IDLE_SECONDS=20

# watched COMMAND…: runs a command. If it crashes or cannot be started, the test fails even where the script ignores
# the status, as in a condition or in the argument of another command.
watched() {
  local status=0
  "$@" || status=$?
  [ $status -lt 126 ] || echo "status $status: $*" >> "$crashes"
  return $status
}

mneme() { watched "$executable" "$@"; }

# says PATTERN COMMAND…: the command prints the pattern, whether it succeeds or not. Its output is then in `said`.
says() {
  last_status=0
  watched "${@:2}" > said 2>&1 || last_status=$?
  cat said
  grep -q -- "$1" said
}

# fails PATTERN COMMAND…: the same for a command that must fail.
fails() { says "$@" && [ "$last_status" != 0 ]; }

# lacks PATTERN [PATH…]: the files and directories, or else the standard input, can be read and do not match.
lacks() {
  local status=0
  [ $# -gt 1 ] || set -- "$1" -
  grep --recursive -- "$@" || status=$?
  [ $status = 1 ]
}
