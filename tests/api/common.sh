# shellcheck shell=bash
# Shared by the scripts beside it, whose first argument is the directory of the programs.
rhapsody=$(realpath "$1")/rhapsody
cd "$(dirname "$0")/../.." || exit
tree=$PWD
lab=api-${0##*/}
venv=${VENV:-$tree/target/api-venv}
work=$tree/target/$lab
rm -rf "$work"
mkdir -p "$work"
cd "$work" || exit

on() { "$rhapsody" lab exec --name "$lab" "$1" -- "${@:2}"; }

# python_tool NAME VERSION
python_tool() {
  "$tree/tests/setup/packages" --only iproute2 nftables curl systemd dbus resource-agents python3-venv
  [ -x "$venv/bin/$1" ] || { python3 -m venv "$venv" && "$venv/bin/pip" install --quiet "$1~=$2"; }
}

# Takes the options of `lab up`, and leaves n1's certificate in $work/pcsd.crt.
start_cluster() {
  trap '"$rhapsody" lab down --name "$lab"' EXIT
  "$rhapsody" lab down --name "$lab" > /dev/null 2>&1 || true
  "$rhapsody" lab up --name "$lab" --cluster "$@"
  on n1 cat /var/lib/rhapsody/pcsd/pcsd.crt > pcsd.crt
}
