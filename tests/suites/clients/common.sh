# shellcheck shell=bash
# Assertions for the scripts that run on a node.

# prints PATTERN COMMAND...: the command succeeds, and a line of its output matches.
prints() {
  local output
  output=$("${@:2}" 2>&1) && grep -qE -- "$1" <<< "$output"
}

fails() { ! "$@"; }

eventually() {
  local end=$((SECONDS + 90))
  until "$@"; do
    [ $SECONDS -lt $end ] || return 1
    sleep 0.5
  done
}

# runs_on RESOURCE NODE
runs_on() { eventually prints "running on: $2" crm_resource --locate --resource "$1"; }
