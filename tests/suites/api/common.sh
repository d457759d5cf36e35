# shellcheck shell=bash
# Shared by the scripts beside it, whose first argument is the directory of the programs.
# shellcheck source=../../lab.sh
. "$(dirname "$(realpath "$0")")/../../lab.sh"
use_lab "$1" "api-${0##*/}"
cd "$(dirname "$0")/../../.." || exit
tree=$PWD
venv=${VENV:-$tree/target/api-venv}
work=$tree/target/$lab_name
rm -rf "$work"
mkdir -p "$work"
cd "$work" || exit

# python_tool NAME VERSION
python_tool() {
  [ -x "$venv/bin/$1" ] || { python3 -m venv "$venv" && "$venv/bin/pip" install --quiet "$1~=$2"; }
}

# Takes the options of `lab up`, and leaves n1's certificate in $work/pcsd.crt.
start_cluster() {
  trap 'lab down' EXIT
  remove_lab
  lab up --cluster "$@"
  on n1 cat /var/lib/rhapsody/pcsd/pcsd.crt > pcsd.crt
}
