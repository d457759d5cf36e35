# shellcheck shell=bash
# Drives `rhapsody lab` for the suites that are shell scripts. Source this file, and call use_lab first.
# tests/packages/run copies it out of the tree, so it must not depend on other files.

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
