# shellcheck shell=bash
# What the scripts of a node share. The files below $dir are the same on all nodes; services.py is the other side.
dir=/run/rhapsody-lab/twin
read -r node </etc/hostname

# log FILE RESOURCE ACTION ROLE-BEFORE MODE
log() {
  local now
  read -r now _ </proc/uptime
  echo "$now $node ${*:2}" >>"$dir/$1"
}

# A lock ends with its process, also in a power cut.
is_held() { [ -e "$1" ] && ! flock -sn "$1" true; }

# begin_call SUBJECT ACTION: holds descriptor 9 for as long as the call runs. Fails if another call for SUBJECT is running.
# The call of a paused node does not count, since nobody could wait for it.
begin_call() {
  local own=$dir/running-calls/$1.$node.$2.$$ file other action alone=0
  log all-calls "$1" "$2"
  exec 9>"$own"
  flock 9
  # shellcheck disable=SC2064
  trap "rm -f $own" EXIT
  for file in "$dir/running-calls/$1".*; do
    IFS=. read -r _ other action _ <<<"${file##*/}"
    if [ "$file" != "$own" ] && [ ! -e "$dir/faults/paused.$other" ] && is_held "$file"; then
      log calls "$1" overlap - "$action+$2"
      alone=1
    fi
  done
  return $alone
}

# power ACTION NODE: the lab's own switch.
power() { /run/host/rhapsody/rhapsody-agent fence_rhapsody_lab -o "$1" -n "$2" >/dev/null; }
