# shellcheck shell=sh
# Finds the originals' daemons. It is part of the spec file, so it must have no percent sign.

# has_process PROGRAM: the processes of containers do not count, and neither do the host's in a chroot.
has_process() {
  # shellcheck disable=SC2013 # the paths have no blanks
  for process in $(grep -lsxF "$(echo "$1" | cut -c -15)" /proc/[0-9]*/comm | cut -d / -f -3); do
    [ "$(readlink "$process/ns/pid")" = "$(readlink /proc/self/ns/pid)" ] || continue
    # shellcheck disable=SC3013 # dash and Bash have it
    if [ "$process/root" -ef / ]; then return 0; fi
  done
  return 1
}

# is_running UNIT: whether the original runs, even if its files are gone, or systemd has not started it.
is_running() {
  case $1 in
    pacemaker) set -- "$1" pacemakerd pacemaker-controld ;;
    pacemaker_remote) set -- "$1" pacemaker-remoted ;;
    pcsd-ruby) set -- "$1" pcsd ;;
    *) set -- "$1" "$1" ;;
  esac
  # Our units and their placeholders have the same names.
  [ ! -L "/usr/sbin/$2" ] || return 1
  case $(systemctl is-active "$1.service" 2> /dev/null) in active | activating | deactivating | reloading) return 0 ;; esac
  has_process "$2" || { [ -n "${3:-}" ] && has_process "$3"; }
}
