# shellcheck shell=bash disable=SC2154
# Events in which the primary loses its power while the survivors cannot store the configuration.

# Only daemons that start after this can be stalled.
preload_stall() {
  local node
  cc -shared -fPIC -o "$work/stall.so" "$here/stall.c" || fail "stall.c does not compile"
  for node in $(members); do
    ok "$node" install /dev/stdin /etc/stall.so <"$work/stall.so"
    ok "$node" sh -c 'echo /etc/stall.so >/etc/ld.so.preload'
  done
}

on_survivors() {
  local node
  for node in $(members | grep -vx "$old"); do ok "$node" "$@"; done
}

fail_over_unstored() {
  crash "$old" && await has_moved
  # The client of Redis waits for a replica, and there is none.
  if [ "$client" = redis ]; then
    redis "$ahead" sadd orders "alone-$SECONDS" | grep -qx 1 || fail "the new primary takes no write"
    redis "$ahead" smembers orders | grep '^alone-' >>"$work/direct"
  else
    await_writes "while the disks fail"
  fi
  [ "${ENGINE:-}" = pacemaker ] || await says 'configuration is not stored' "$ahead" rhapsody status
}

event_state_stalls() {
  # That is longer than any change waits for the disks.
  local end=$((SECONDS + 70))
  on_survivors touch /run/state-stalls
  fail_over_unstored
  sleep $((end > SECONDS ? end - SECONDS : 0))
  on_survivors rm /run/state-stalls
}

event_state_read_only() {
  local state=/var/lib/rhapsody
  [ "${ENGINE:-}" != pacemaker ] || state=/var/lib/pacemaker
  on_survivors mount -o bind,ro $state $state
  fail_over_unstored
  # The old primary returns with the only disk that works.
  boot "$old" && rejoin "$old" && await is_member "$old"
  on_survivors umount --lazy $state
}
