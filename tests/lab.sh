# shellcheck shell=bash
# What the suites' scripts share: the dispatch of a case, a lab, and assertions on its nodes.
# tests/suites/packages/run copies it out of the tree, so only `dispatch` may depend on other files.

# dispatch ARGUMENT...: reads the command line of tests/suites/SUITE/run, and returns only if a case is to run.
#   run --list            prints the cases, by the suite's function `cases`
#   run --packages CASE   prints the Debian packages that a case needs, by its function `packages`
#   run CASE [WORD...]    installs those, and returns; further words are the suite's own
# It sets `test` to the case, `tree` to the top of the source tree, and `bin` to the directory of the programs.
dispatch() {
  local needed=()
  tree=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
  # shellcheck disable=SC2034 # for the suites
  bin=$(realpath -m "${RHAPSODY_BIN_DIR:-$tree/target/debug}")
  case ${1:-} in
    --list) cases; exit ;;
    --packages) test=${2:-} ;;
    *) test=${1:-} ;;
  esac
  if ! grep -qxF -- "$test" <<< "$(cases)"; then
    echo "Error: there is no case '$test'; choose from: $(cases | xargs)" >&2
    exit 2
  fi
  if declare -F packages > /dev/null; then read -ra needed <<< "$(packages | xargs)"; fi
  if [ "$1" = --packages ]; then echo "${needed[*]}" && exit; fi
  # The runner installs them before its first case, because apt cannot run twice at once.
  [ -n "${RHAPSODY_HAS_PACKAGES:-}" ] || "$tree/tests/setup/packages" --only "${needed[@]}"
  # These describe the test's crate. A suite's own cargo would take them for a change, and compile ring again.
  unset "${!CARGO_PKG_@}" "${!CARGO_MANIFEST_@}"
  # A timeout or Ctrl-C must run the trap on EXIT, and a second signal must not cut that short.
  trap 'trap "" INT TERM; exit 1' INT TERM
}

# What a lab with systemd needs.
lab_packages() { echo iproute2 nftables util-linux procps systemd dbus; }

# skip REASON: ends a case that cannot run here. It fails unless a runner collects the reason, and counts it as skipped.
skip() {
  echo "$test: skipped: $1" >&2
  [ -n "${RHAPSODY_SKIPPED:-}" ] || exit 1
  printf '%s\t%s\n' "$1" "${NEXTEST_BINARY_ID:-$0} ${NEXTEST_TEST_NAME:-$test}" >> "$RHAPSODY_SKIPPED"
  exit
}

# use_lab BIN-DIR NAME [PREFIX...]: selects the programs and the lab for the functions below, without starting it.
# `on` puts PREFIX, such as `timeout 400`, before each command.
use_lab() {
  lab_program=$(realpath "$1")/rhapsody
  lab_name=$2
  lab_prefix=("${@:3}")
  # The suites change their nodes' files and network, which in a lab of plain processes are the machine's.
  export RHAPSODY_LAB_KIND=namespaces
}

# lab VERB ARGUMENT...: runs a command of `rhapsody lab` on the selected lab.
lab() { "$lab_program" lab "$1" --name "$lab_name" "${@:2}"; }

# on NODE COMMAND...: runs a command on a node, or on `client`.
on() { lab exec "$1" -- "${lab_prefix[@]}" "${@:2}"; }

# shell NODE SCRIPT: runs a Bash script on a node. The script ends at its first failing command.
shell() { on "$1" bash -ec "$2"; }

# Removes the lab silently, and succeeds even if there is none.
remove_lab() { lab down > /dev/null 2>&1 || true; }

# begin_case: makes the directory $work, which the assertions below need. $work/log gets the commands and their output.
# At the exit, the lab and the directory are removed. Between the two, the suite's function `end_case` runs, if it has one.
begin_case() {
  [ "$(id -u)" = 0 ] || { echo "Error: the labs of this suite need root" >&2 && exit 1; }
  work=$(mktemp -d)
  touch "$work/log" "$work/out"
  # Clients in the background end when they see the file `stop`.
  trap 'touch "$work/stop"; remove_lab; wait; ! declare -F end_case > /dev/null || end_case; rm -rf "$work"' EXIT
}

# fail MESSAGE: ends the case with the end of its log, and with what the suite's function `diagnose` prints.
fail() {
  echo "${test:-$0}: FAILED: $*"
  [ ! -f "${work:-}/log" ] || tail -n 60 "$work/log"
  ! declare -F diagnose > /dev/null || diagnose
  exit 1
}

# try NODE COMMAND...: logs the command and its output. With `ok`, it must succeed.
try() { { echo "[$SECONDS s] $1# ${*:2}" && on "$@"; } >> "$work/log" 2>&1; }
ok() { try "$@" || fail "failed on $1: ${*:2}"; }

# says PATTERN NODE COMMAND...: whether a line of the output matches, whatever the exit code. It is left in $work/out.
says() {
  on "${@:2}" > "$work/out" 2>&1
  grep -qE -- "$1" "$work/out"
}

# expect PATTERN NODE COMMAND...: a line must match.
expect() { says "$@" || { cat "$work/out" >> "$work/log" && fail "no '$1' from ${*:2}"; }; }

# refused PATTERN NODE COMMAND...: the command must fail, and a line must match.
refused() {
  local code=0
  on "${@:2}" > "$work/out" 2>&1 || code=$?
  cat "$work/out" >> "$work/log"
  if [ $code = 0 ] || ! grep -qE -- "$1" "$work/out"; then fail "not refused with '$1': ${*:2}"; fi
}

# A suite can set these after it has read this file.
await_s=120 poll_s=0.5

# within SECONDS COMMAND...: repeats the command until it succeeds, and returns whether it did so in time.
within() {
  local end=$((SECONDS + $1))
  until "${@:2}" > /dev/null 2>&1; do
    [ $SECONDS -lt $end ] || return 1
    sleep $poll_s
  done
}

# await COMMAND... and await_for WHAT COMMAND...: the command must succeed within $await_s.
await() { await_for "$*" "$@"; }
await_for() {
  within $await_s "${@:2}" && return
  [ "$2" != says ] || cat "$work/out" >> "$work/log"
  fail "timed out waiting for: $1"
}
