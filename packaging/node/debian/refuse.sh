# shellcheck shell=sh
# For each preinst: refuses a takeover or an upgrade that would do harm. dpkg goes on with its other packages after a failure, so each
# package judges the whole run, and all come to the same result. It needs all files of ../refusals.
action=$1

# Prints the files that this run of dpkg installs. apt passes a directory if they are many.
files_of_run() {
  tr '\0' '\n' < "/proc/$PPID/cmdline" | while read -r word; do
    if [ -d "$word" ]; then ls "$word"; else echo "${word##*/}"; fi
  done
}

# is_replaced ORIGINAL: whether our package has already taken its place.
is_replaced() { dpkg-query -L "rhapsody-$1" 2> /dev/null | grep -q ^/usr/; }

# replaces ORIGINAL...: whether this run newly replaces one of them.
replaces() {
  for original; do
    case $DPKG_MAINTSCRIPT_PACKAGE in
      "$original" | "rhapsody-$original") ;;
      *) files_of_run | grep -qE "^([0-9]+-)?rhapsody-${original}_.*\.deb$" || continue ;;
    esac
    is_replaced "$original" || return 0
  done
  return 1
}

is_own_upgrade() {
  case $DPKG_MAINTSCRIPT_PACKAGE in
    rhapsody*) [ "$action" != install ] ;;
    *) is_replaced "$DPKG_MAINTSCRIPT_PACKAGE" ;;
  esac
}

# is_denied UNIT ACTION: asks as deb-systemd-invoke or invoke-rc.d would.
is_denied() {
  [ -x /usr/sbin/policy-rc.d ] || return 1
  [ ! -d /run/systemd/system ] || set -- "$1.service" "$2"
  /usr/sbin/policy-rc.d "$@" > /dev/null 2>&1 || [ $? != 101 ] || return 0
  return 1
}

# After a refusal, dpkg runs the original's postinst, which would restart a running cluster, or start a stopped one.
# systemd refuses that until dpkg has ended. A stop still works meanwhile.
hold_original() {
  [ "$action" = upgrade ] && [ -d /run/systemd/system ] || return 0
  case $DPKG_MAINTSCRIPT_PACKAGE in
    corosync | pacemaker) units=$DPKG_MAINTSCRIPT_PACKAGE ;;
    pcs) units='pcsd pcsd-ruby' ;;
    *) return 0 ;;
  esac
  for unit in $units; do
    if is_denied "$unit" start && is_denied "$unit" restart; then continue; fi
    hold=/run/systemd/system/$unit.service.d/rhapsody-refusal-$PPID.conf
    systemd-run --quiet --collect --description="Allow starts of $unit after dpkg" -p ExecStopPost="/bin/rm -f $hold" \
      -p ExecStopPost='/bin/systemctl daemon-reload' tail --pid=$PPID --sleep-interval=0.05 -f /dev/null || continue
    printf '[Unit]\nRefuseManualStart=yes\n' | install -D -m 644 /dev/stdin "$hold"
    systemctl daemon-reload
    echo "$unit stays as it is, so ignore the error about its start below." >&2
  done
}

refuse() {
  printf 'Error: %s\n' "$1" >&2
  is_own_upgrade || hold_original
  exit 1
}

refuse_if_stop_is_denied() {
  running='' denied=''
  for unit; do
    is_running "$unit" || continue
    running="$running $unit"
    ! is_denied "$unit" stop || denied=${denied:-$unit}
  done
  [ -z "$denied" ] || refuse "$denied is running on this node, and /usr/sbin/policy-rc.d denies its stop.
Run 'systemctl stop$running', and install again. Or install only the package rhapsody."
}

# A failed stop may also end with 0, so only the result counts.
stop_or_refuse() {
  for unit; do
    is_running "$unit" || continue
    if [ -d /run/systemd/system ]; then deb-systemd-invoke stop "$unit.service" || true; else invoke-rc.d "$unit" stop || true; fi
    ! is_running "$unit" || refuse "$unit still runs after its stop, so it was not replaced. End it, and install again."
  done
}

if [ "$action" != abort-upgrade ]; then
  reason=$(release_refusal)
  [ -z "$reason" ] || refuse "$reason"
fi
if [ "$action" != abort-upgrade ] && ! is_own_upgrade && replaces pcs crmsh corosync pacemaker pacemaker-cli-utils; then
  if replaces corosync pacemaker pacemaker-cli-utils; then
    reason=$(cib_refusal)
    [ -z "$reason" ] || refuse "$reason"
  fi
  if replaces pcs; then refuse_if_stop_is_denied pacemaker corosync pcsd pcsd-ruby; else refuse_if_stop_is_denied pacemaker corosync; fi
  if [ "$DPKG_MAINTSCRIPT_PACKAGE" != rhapsody ]; then
    # The services stop first, while their agents have all tools.
    ! replaces corosync pacemaker || stop_or_refuse pacemaker
    ! replaces corosync || stop_or_refuse corosync
  fi
fi
