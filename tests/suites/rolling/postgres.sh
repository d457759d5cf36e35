# shellcheck shell=bash disable=SC2154
# The recipe docs/recipes/paf.md, with a client that counts acknowledged writes.

psql() { on "$1" env PGPASSWORD=change-me /usr/lib/postgresql/15/bin/psql -XAt -h 10.77.0.100 -p 5440 -U postgres -c "$2"; }
acknowledged() { wc -l <"$work/acknowledged"; }
more_than() { [ "$(acknowledged)" -gt "$1" ]; }
await_writes() { await more_than $(($(acknowledged) + 10)); }
is_candidate() { [ "$(on n1 crm_attribute -N "$1" -n master-postgres -l forever -G -q)" -gt 1 ]; }

# recipe PAGE STEP: runs the step's blocks on those of their nodes that the cluster has.
recipe() {
  local block node found
  "$blocks" "$pages/$1.md" '' "$2" >"$work/blocks" || fail "the recipe cannot be read"
  mapfile -td '' found <"$work/blocks"
  for block in "${found[@]}"; do
    for node in "${nodes[@]}"; do
      if head -n 1 <<<"$block" | grep -qw "$node"; then ok "$node" bash -ec "$block"; fi
    done
  done
}

paf() {
  local node
  recipe paf 'Set up'
  for node in "${nodes[@]:1}"; do await is_candidate "$node"; done
  : >"$work/acknowledged"
  lab exec client -- "$here/../recipes/client" postgres "$work/stop" >>"$work/acknowledged" &
  client=$!
  await_writes
}

no_write_is_lost() {
  local lost
  await_writes
  touch "$work/stop"
  wait "$client"
  psql n1 'SELECT id FROM orders' >"$work/stored" || fail "the data cannot be read"
  lost=$(grep -cvxFf "$work/stored" "$work/acknowledged")
  [ "$lost" = 0 ] || fail "$lost of $(acknowledged) acknowledged writes are lost"
  echo "$test: all $(acknowledged) acknowledged writes are stored"
}

timeline() { psql n1 'SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)::int'; }

# It is typed on a replica, which is rebooted before the primary. Each promotion begins a timeline.
reboot_under_load() {
  local node before
  local -A boots
  for node in "${nodes[@]}"; do boots[$node]=$(boot_of "$node"); done
  before=$(timeline)
  ok n2 rhapsody cluster reboot --dry-run
  begin n2 rhapsody cluster reboot --yes
  finish
  # Each node takes a minute or more, with its watches.
  for node in "${!nodes[@]}"; do
    await says "\([$((node + 1))-9] of|finished|stopped" n1 rhapsody cluster reboot status
  done
  await has_ended n1
  on n1 rhapsody cluster reboot resume >>"$work/log" 2>&1 && fail "a reboot that has ended was resumed"
  is_finished n1 || fail "$(cat "$work/out")"
  for node in "${nodes[@]}"; do [ "$(boot_of "$node")" != "${boots[$node]}" ] || fail "$node was not rebooted"; done
  [ "$(timeline)" = $((before + 1)) ] || fail "the timeline went from $before to $(timeline)"
  never_fenced
  not says 'standby|Failed Resource Actions' n1 rhapsody status || fail "something is left"
}

test_paf() {
  cluster 3 3
  paf
  reboot_under_load
  no_write_is_lost
}

test_paf_rehearsal() {
  local before
  cluster 3 3
  paf
  before=$(timeline)
  ok n1 rhapsody cluster rehearse --yes
  [ "$(timeline)" = $((before + 4)) ] || fail "the rehearsal did not switch to both replicas and back"
  never_fenced
  no_write_is_lost
}

test_paf_witness() {
  cluster 3 2
  ok n3 rhapsody qdevice setup model net --enable --start
  ok n1 rhapsody quorum device add model net host=n3 algorithm=ffsplit
  ok n1 rhapsody cluster enable --all
  await says 'Total votes: +3' n2 rhapsody quorum status
  paf
  reboot_under_load
  no_write_is_lost
}

# A primary that is rebooted without a drain can be back before its successor has withdrawn its promotion score.
# Whether the successor is then demoted depends on the timing, so this only counts.
test_paf_primary() {
  local boot before
  cluster 3 3
  paf
  ! says old-promotion-score n1 rhapsody cluster check || fail "a warning for a cluster that is not enabled at boot"
  ok n1 rhapsody cluster enable --all
  expect 'old-promotion-score@postgres' n1 rhapsody cluster check
  expect 'fenced-at-boot@postgres' n1 rhapsody cluster check
  boot=$(boot_of n1) before=$(timeline)
  on n1 systemctl reboot
  await on n1 grep -v "$boot" /proc/sys/kernel/random/boot_id
  await says 'Online: \[ n1 n2 n3 \]' n1 rhapsody status
  sleep 15
  settle
  no_write_is_lost
  echo "$test: $(($(timeline) - before)) promotions"
}
