# shellcheck shell=bash disable=SC2154
# Puts a database through faults and maintenance while a client writes, and repairs it by its recipe.
# Each event prints the client's outage, the acknowledged writes that are missing, and the repairs that it needed.
# An event begins with the primary in $old, and its replicas in $ahead and $behind. With two nodes, those are the same.

all_events() {
  echo switchover kill power_cut split reboot site lagging site_lagging raise_limit
  [ "$recipe" = patroni ] || echo state_stalls state_read_only
  case $recipe in
    patroni) echo lower_limit two_lost wal_gone "${patroni_events[@]}" ;;
    paf) echo lower_limit wal_gone two_lost ;;
    pgsql) echo lower_limit wal_gone alone ;;
    mariadb) echo alone alone_ordered stalled stalled_long local_statement replica_error replica_returns ;;
    redis) echo alone ;;
  esac
}

# The events in which a recipe's page admits a loss.
may_lose() { [[ $recipe:$1 =~ ^(patroni:hung_twice|paf:two_lost|mariadb:(site|site_lagging|alone|stalled_long))$ ]]; }

members() { seq -f 'n%g' "$nodes"; }
on_all() { local node; for node in $(members); do ok "$node" "$@"; done; }
is_up() { on "$1" systemctl is-active rhapsody-pcsd; }
is_off() { ! on "$1" true; }
is_member() { on "$1" crm_node -q >/dev/null 2>&1; }
crash() { local node; for node; do lab crash "$node" >>"$work/log" 2>&1; done; }
boots() { is_up "$1" || { lab boot "$1" && false; }; }
boot() {
  local node
  for node; do lab boot "$node" >/dev/null 2>&1; done
  for node; do await boots "$node"; done
}

holder() {
  local node
  for node in $(members); do has_address "$node" 2>/dev/null && echo "$node" && return; done
}
has_moved() { holder | grep -vx "$old"; }

is_redundant() {
  local node primary
  primary=$(holder) || return
  for node in $(members | grep -vx "$primary"); do ready "$node" || return; done
  [ "$recipe" != patroni ] || synchronous_standby
}

assign_roles() {
  old=$(holder)
  ahead=$(members | grep -vx "$old" | head -n 1) behind=$(members | grep -vx "$old" | tail -n 1)
  # PAF's worst case is a lag of the standby that it prefers.
  case $recipe in
    patroni) [ "$(synchronous_standby)" = "$ahead" ] ;;
    paf) [ "$(attribute "$ahead" master-postgres forever)" -lt "$(attribute "$behind" master-postgres forever)" ] ;;
  esac || read -r ahead behind <<<"$behind $ahead"
}

# as N1 N2 [N3]: the sed script that gives these nodes the places of n1, n2 and n3 in a block.
as() { printf %s "s/\bn\([123]\)\b/<\1>/g; s/<1>/$1/g; s/<2>/$2/g; s/<3>/${3:-}/g"; }

# block NODE MATCH: drops the packets to the node that match.
block() {
  ok "$1" nft "table ip events { chain input { type filter hook input priority 0; $2 drop; }; }"
}
unblock() { try "$1" nft delete table ip events; }
lag() { block "$behind" "tcp sport $port" && sleep "$1"; }
starts_at_boot() { [ "$recipe" = patroni ]; }

event_switchover() {
  step 'Switch over' "$(as "$old" "$ahead")"
  await has_moved
  [ "$recipe" != pgsql ] || step 'Return the old primary' "$(as "$old" "$ahead")"
}

event_kill() {
  ok "$old" pkill -KILL --oldest -x 'postgres|mariadbd|redis-server'
  # The next monitor has to notice it.
  sleep 20
}

event_power_cut() { crash "$old" && await has_moved; }

one_is_fenced() { ! is_member "$old" || ! is_member "$ahead"; }
event_split() {
  lab partition "$old" / "$(members | grep -vx "$old" | paste -sd,)" >>"$work/log"
  if [ "$nodes" = 3 ]; then await has_moved; else await one_is_fenced; fi
  lab heal >>"$work/log"
}

reboot_node() {
  ok "$1" touch /run/old-boot
  try "$1" systemctl reboot
  await on "$1" test ! -e /run/old-boot
  await is_up "$1"
}
event_reboot() { reboot_node "$old"; }

power_cycle_all() {
  crash "$old" "$ahead" "$behind"
  boot "$old" "$ahead" "$behind"
}
event_site() {
  power_cycle_all
  starts_at_boot || ok n1 rhapsody cluster start --all
}

event_lagging() { lag 2 && crash "$old" && unblock "$behind" && await has_moved; }
event_stalled() { lag 20 && crash "$old" && unblock "$behind" && await has_moved; }
event_stalled_long() { lag 40 && crash "$old" && unblock "$behind" && await has_moved; }
event_site_lagging() { lag 2 && event_site; }

# The only standby that has the last commits returns before the primary does.
event_two_lost() {
  lag 2 && crash "$old" "$ahead" && unblock "$behind"
  sleep 30
  boot "$ahead"
  starts_at_boot || ok "$ahead" rhapsody cluster start
  await has_moved
}

# The primary serves without its replica, and then loses its power too. n1 wins a tie, so it is the one with the old data.
serve_alone() {
  if [ "$old" = n1 ]; then event_switchover && repair && assign_roles; fi
  crash "$behind"
  if [ "$client" = redis ]; then sleep 30; else await_writes "without the replica"; fi
  power_cycle_all
}
event_alone() {
  serve_alone && ok n1 rhapsody cluster start --all
  [ "$recipe" = pgsql ] || return 0
  await says 'data may be inconsistent' n1 rhapsody status
  ! within 40 holder || fail "a node was promoted"
  step 'Start the last primary' "$(as "$old" "$behind")"
}
event_alone_ordered() { serve_alone && step 'Start after both nodes were down' "$(as "$old" "$behind")"; }

event_wal_gone() {
  local segment
  # Patroni 4 would keep the WAL of an absent replica for half an hour.
  [ "$recipe" != patroni ] || patronictl edit-config shop --set member_slots_ttl=0 --force --quiet
  segment=$(psql client 'SELECT pg_walfile_name(pg_current_wal_lsn())')
  try "$ahead" systemctl poweroff
  await is_off "$ahead"
  await_writes "without $ahead"
  await removes_wal "$segment"
  [ "$recipe" != patroni ] || patronictl edit-config shop --set member_slots_ttl=null --force --quiet
}
removes_wal() {
  psql client "SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal() FROM generate_series(1, 12); CHECKPOINT"
  on "$old" test ! -e "/var/lib/postgresql/$postgres/shop/pg_wal/$1"
}

has_limit() {
  case $client in
    postgres) on "$1" su postgres -c "psql -XAt -p 5440 -c 'SHOW max_connections'" ;;
    mariadb) on "$1" mariadb -Ne 'SELECT @@max_connections' ;;
    redis) redis "$1" config get maxclients ;;
  esac | grep -qx "$2"
}
change_limit() {
  local node
  step 'Change a parameter' "s/120/$1/; $(as "$old" "$ahead" "$behind")"
  for node in $(members); do await has_limit "$node" "$1"; done
}
event_raise_limit() { change_limit 200; }
event_lower_limit() {
  [ "$recipe" = patroni ] || run_blocks "$docs/recipes/paf.md" '' 'Lower a limit' "s/120/80/; $(as "$old" "$ahead" "$behind")"
  change_limit 80
}

# A statement of the replica's own is its newest one when it restarts.
event_local_statement() {
  ok "$behind" mariadb -e 'STOP SLAVE; FLUSH PRIVILEGES'
  ok n1 rhapsody node standby "$behind" --wait
  ok n1 rhapsody node unstandby "$behind" --wait
  await ready "$behind"
}

# The replica asks for a transaction that the primary never had. The status must say so without a `cluster check`.
event_replica_error() {
  ok "$behind" mariadb -e "STOP SLAVE; SET GLOBAL gtid_slave_pos = '0-9-9999999'; START SLAVE"
  await says "replica of mariadb on $behind has stopped at the error 1236" "$old" rhapsody status
  refused 'error 1236' "$old" rhapsody node drain
}

# The replica attaches while the primary's kernel has backed off on its old connection, between the retransmissions after
# 51 s and 102 s. An ICMP error would shorten that interval.
event_replica_returns() {
  block "$old" 'ip protocol icmp'
  crash "$behind"
  sleep 55
  boot "$behind"
  rejoin "$behind"
  await ready "$behind"
  ok "$old" timeout 15 mariadb -e 'SELECT 1'
  unblock "$old"
  [ "$(holder)" = "$old" ] || fail "the replica's return has moved the primary"
}

# copy_data NODE
copy_data() {
  local primary copy=("$docs/replicas.md" 'A new copy for a MariaDB replica' '')
  primary=$(holder) || fail "there is no primary"
  repairs+=" copy:$1"
  case $recipe in
    patroni) step 'Copy the data again' "$(as "$primary" "$1")" ;;
    paf | pgsql) try "$1" rhapsody cluster stop --force; boot "$1"; step Rejoin "$(as "$primary" "$1")" ;;
    mariadb)
      run_blocks "${copy[@]}" "s/^# on n2/# on/; $(as "$primary" "$1")"
      on "$primary" cat /root/shop.sql | on "$1" dd of=/root/shop.sql status=none
      run_blocks "${copy[@]}" "s/^# on n1/# on/; $(as "$primary" "$1")"
      ;;
  esac
}

# rejoin NODE: for a node on which the cluster does not run.
rejoin() {
  repairs+=" rejoin:$1"
  step Rejoin "$(as "$(holder)" "$1")"
}

repair() {
  local node
  await_for "a primary" holder
  for node in $(members); do
    boot "$node"
    ok "$node" rm -rf "/var/lib/postgresql/$postgres/shop.old"
    starts_at_boot || is_member "$node" || rejoin "$node"
  done
  try n1 rhapsody status wait 3min
  within "$(starts_at_boot && echo 120 || echo 45)" is_redundant && return
  for node in $(members | grep -vx "$(holder)"); do
    ready "$node" >/dev/null 2>&1 || copy_data "$node"
  done
  await is_redundant
}

# outage FILE LINE: the sum of the gaps of over a second between a client's writes, from that line on.
outage() { tail -n "+$2" "$1" | awk 'NR > 1 && $2 - last > 1 { sum += $2 - last } { last = $2 } END { printf "%.1f", sum }'; }

run_event() {
  local lost from direct_from repairs='' compared=''
  assign_roles
  echo "[$SECONDS s] event $1" >>"$work/log"
  from=$(acknowledged) direct_from=$(wc -l <"$work/direct")
  "event_$1" || fail "the event $1"
  repair
  await_writes "after $1"
  cut -d' ' -f1 "$work/acknowledged" "$work/direct" | grep -vxFf "$work/lost" >"$work/expected"
  stored >"$work/stored" || fail "the data cannot be read"
  lost=$(grep -vxFf "$work/stored" "$work/expected" | tee -a "$work/lost" | wc -l)
  [ "$recipe" != patroni ] || compared=" ($(outage "$work/direct" "$direct_from") s without the address)"
  echo "$test: $1: $old -> $(holder), outage $(outage "$work/acknowledged" "$from") s$compared, lost $lost, repairs:${repairs:- none}"
  [ "$lost" = 0 ] || may_lose "$1" || fail "$1 has lost $lost acknowledged writes"
  [ "$recipe" != patroni ] || check_patroni "$1"
  on n1 crm_mon -1 | grep -q 'Failed Resource Actions' || return 0
  # The cleanup of a primary can restart its address, and the next event needs a holder.
  ok n1 rhapsody resource cleanup
  try n1 rhapsody status wait 3min
  await is_redundant
}

# write HOSTS FIRST FILE
write() { lab exec client -- /usr/bin/python3 "$here/writer.py" "$client" "$1" "$2" "$work/stop" >>"$work/$3" & }

# A node of the lab boots within seconds, and would be back before its successor is chosen.
keep_fenced_nodes_off() {
  local node
  for node in $(members); do ok n1 rhapsody stonith update "fence-$node" pcmk_reboot_action=off; done
}

begin_events() {
  keep_fenced_nodes_off
  touch "$work"/{acknowledged,direct,lost}
  await is_redundant
  [ "$recipe" != patroni ] || begin_patroni
  write 10.77.0.100 1 acknowledged
  await_writes "at the start"
}

run_events() {
  # shellcheck disable=SC2034 # for lab.sh
  local event events=${*:-$(all_events)} poll_s=3
  begin_events
  for event in $events; do run_event "$event"; done
}
