# shellcheck shell=bash disable=SC2154
# Drains and rehearsals of the recipes for Redis, MariaDB and PAF, while a client writes and the replica is impaired.
# The replication is asynchronous in all three, so that a wrong promotion would lose acknowledged writes.

sql() { on "$1" mariadb -Ne "$2"; }
local_psql() { on "$1" su postgres -c "cd / && psql -XAt -p 5440 -c \"$2\""; }
primary() { on n1 crm_resource --locate -r address -Q; }
replica() { if [ "$(primary)" = n1 ]; then echo n2; else echo n1; fi; }

# follows NODE
follows() {
  case $database in
    redis) says master_link_status:up "$1" env REDISCLI_AUTH=change-me redis-cli info replication ;;
    mariadb) says 'Slave_IO_Running: Yes' "$1" mariadb -e 'SHOW SLAVE STATUS\G' ;;
    postgres) [ "$(local_psql "$1" 'SELECT status FROM pg_stat_wal_receiver')" = streaming ] && is_candidate "$1" ;;
  esac
}

# has_write NODE ID
has_write() {
  case $database in
    redis) on "$1" env REDISCLI_AUTH=change-me redis-cli sismember orders "$2" ;;
    mariadb) sql "$1" "SELECT COUNT(*) FROM shop.orders WHERE id = $2" ;;
    postgres) local_psql "$1" "SELECT COUNT(*) FROM orders WHERE id = $2" ;;
  esac | grep -qx 1
}

stored() {
  case $database in
    redis) on client env REDISCLI_AUTH=change-me redis-cli -h 10.77.0.100 smembers orders ;;
    mariadb) on client mariadb -h 10.77.0.100 -u shop -pchange-me -Ne 'SELECT id FROM shop.orders' ;;
    postgres) psql client 'SELECT id FROM orders' ;;
  esac
}

start_database() {
  cluster 2 2
  case $database in
    redis) recipe redis 'Set up' && port=6379 ;;
    mariadb) recipe mariadb 'Set up' && port=3306 ;;
    postgres) recipe paf 'Set up' && port=5440 ;;
  esac
  await runs_on address n1
  [ "$database" = postgres ] || ok n1 rhapsody node unstandby n2
  await follows n2
  for node in "${nodes[@]}"; do
    case $database in
      mariadb)
        shell "$node" "sed -i /rpl_semi_sync/d /etc/mysql/mariadb.conf.d/90-cluster.cnf"
        sql "$node" 'SET GLOBAL rpl_semi_sync_master_enabled = OFF'
        ;;
      postgres) set_in_postgres "$node" "SET synchronous_standby_names = ''" ;;
    esac
  done
  settle
  : >"$work/acknowledged"
  : >"$work/lost"
  lab exec client -- "$here/../recipes/client" "${database/redis/redis-async}" "$work/stop" >>"$work/acknowledged" &
  await_writes
}

set_in_postgres() { local_psql "$1" "ALTER SYSTEM $2" >/dev/null && local_psql "$1" 'SELECT pg_reload_conf()' >/dev/null; }

# filter NODE MATCH: drops those packets of the replication that match.
filter() {
  shell "$1" "nft add table inet lag; nft 'add chain inet lag in { type filter hook input priority 0; }'
    nft add rule inet lag in tcp sport $port $2 drop"
}

# impair stopped|slow|cut NODE
impair() {
  case $1:$database in
    stopped:redis)
      ok "$2" env REDISCLI_AUTH=change-me sh -c 'redis-cli config set masterauth outdated; redis-cli client kill type master'
      ;;
    stopped:mariadb) sql "$2" 'STOP SLAVE SQL_THREAD' ;;
    stopped:postgres) set_in_postgres "$2" "SET primary_conninfo = 'host=10.77.0.100 port=1 application_name=$2'" ;;
    slow:*)
      filter "$2" 'limit rate over 2/second'
      case $database in
        redis) shell "$(primary)" 'head -c 12000000 /dev/zero | env REDISCLI_AUTH=change-me redis-cli -x set ballast' >/dev/null ;;
        mariadb) sql "$(primary)" "CREATE OR REPLACE TABLE shop.ballast AS SELECT CONCAT(UUID(), REPEAT('x', 12000000)) AS x" ;;
        postgres) psql n1 "SELECT pg_logical_emit_message(true, 'x', repeat('x', 12000000))" >/dev/null ;;
      esac
      ;;
    cut:*) filter "$2" '' ;;
  esac
}

repair() {
  case $1:$database in
    stopped:redis) ok "$2" env REDISCLI_AUTH=change-me redis-cli config set masterauth change-me ;;
    stopped:mariadb) sql "$2" 'START SLAVE' ;;
    stopped:postgres) set_in_postgres "$2" 'RESET primary_conninfo' ;;
    *) ok "$2" nft delete table inet lag ;;
  esac
  await follows "$2"
}

# count LABEL COMMAND...: prints how many writes the command has lost. None may be from before its beginning.
count() {
  local before after earlier during
  before=$(acknowledged)
  "${@:2}"
  settle
  await_writes
  after=$(acknowledged)
  stored >"$work/stored" || fail "the data cannot be read"
  earlier=$(head -n "$before" "$work/acknowledged" | grep -vxFf "$work/stored" | grep -cvxFf "$work/lost")
  head -n "$after" "$work/acknowledged" | grep -vxFf "$work/stored" >"$work/lost"
  during=$(head -n "$after" "$work/acknowledged" | tail -n "+$((before + 1))" | grep -cvxFf "$work/stored")
  [ "$earlier" = 0 ] || fail "$1 has lost $earlier writes that were acknowledged before it began"
  echo "$test: $1: $during of $((after - before)) writes during it are lost, and none of $before before it"
}

drain_and_return() {
  local node
  node=$(primary)
  ok n1 rhapsody node drain "$node" --watch 5s
  ok n1 rhapsody node return "$node"
  [ "$(primary)" != "$node" ] || fail "$node is still the primary"
  # The mysql agent makes the primary read-only while the address still stops. A monitor in that time fails, on
  # Pacemaker too, and the recipe says to clean it up. Any other failure stays, and stops the rehearsal.
  if says "mariadb 5s-interval monitor on $node returned 'OK'" n1 rhapsody status; then
    echo "$test: the monitor on $node ran between the notification and the demotion"
    ok n1 rhapsody resource cleanup mariadb node="$node" operation=monitor interval=5s
    settle
  fi
}

plain_move() {
  local node
  node=$(primary)
  ok n1 rhapsody resource move-with-constraint "$database-clone" "$(replica)" --promoted
  await not runs_on address "$node"
  settle
  ok n1 rhapsody resource clear "$database-clone"
  await follows "$node"
}

impaired_replica() {
  local fault node
  start_database
  for fault in stopped slow cut; do
    node=$(replica)
    impair $fault "$node"
    await_writes
    count "a drain, $fault replica" refused 'would lose data|would stay down' n1 rhapsody node drain "$(primary)" --wait=120
    count "a rehearsal, $fault replica" refused 'Result: incomplete' n1 rhapsody cluster rehearse --yes
    [ "$(replica)" = "$node" ] || fail "the $fault replica was promoted"
    repair $fault "$node"
    # TCP backs off while packets are dropped, so a link that is up may carry nothing for a minute.
    await has_write "$node" "$(tail -n 1 "$work/acknowledged")"
  done
  for _ in 1 2; do count 'a drain, sound replica' drain_and_return; done
  count 'a rehearsal, sound replica' ok n1 rhapsody cluster rehearse --yes --watch 5s
  never_fenced
}

# The same client during plain moves, for comparison.
plain_moves() {
  start_database
  for _ in 1 2 3 4; do count 'a plain move' plain_move; done
}

test_redis_replica() { database=redis && impaired_replica; }
test_mariadb_replica() { database=mariadb && impaired_replica; }
test_paf_replica() { database=postgres && impaired_replica; }
test_redis_moves() { database=redis && plain_moves; }
test_mariadb_moves() { database=mariadb && plain_moves; }
test_paf_moves() { database=postgres && plain_moves; }

# A constraint gives the promoted role back to the drained node, whose replica cannot catch up at first.
test_failback() {
  database=mariadb
  start_database
  ok n1 rhapsody constraint location mariadb-clone rule role=Promoted score=INFINITY '#uname eq n1'
  ok n1 rhapsody node drain n1 --watch 2s
  filter n1 ''
  count 'a return, cut replica' refused 'its promotion would lose data' n1 rhapsody node return n1 --wait=60
  [ "$(primary)" = n2 ] || fail "n1 was promoted before it had caught up"
  expect 'n1 is returning .*with the constraint drain-mariadb-clone' n1 rhapsody status
  repair cut n1
  count 'the failback' await runs_on address n1
  await is_clean n1

  # Only the comparison uses this option of the client, so the agent goes on working.
  shell n2 "printf '%s\\n' '#!/bin/sh' 'case \$* in *--vertical*) exit 1 ;; esac' 'exec mariadb \"\$@\"' >/usr/bin/client
    chmod +x /usr/bin/client; ln -sf client /usr/bin/mysql"
  await follows n2
  refused 'accept-unchecked-replicas' n1 rhapsody node drain n1 --watch 2s
  ok n2 ln -sf mariadb /usr/bin/mysql
  ok n1 rhapsody node drain n1 --watch 2s
  ok n2 ln -sf client /usr/bin/mysql
  refused 'accept-unchecked-replicas' n1 rhapsody node return n1
  ok n1 rhapsody node return n1 --accept-unchecked-replicas
  await runs_on address n1
  await follows n2
  ok n1 rhapsody node drain n1 --watch 2s --accept-unchecked-replicas
  ok n1 rhapsody node return n1
  await runs_on address n1
  ok n2 ln -sf mariadb /usr/bin/mysql

  # The plain commands only warn.
  await follows n2
  impair stopped n2
  expect 'Warning: the replica of mariadb on n2 does not follow' n1 rhapsody resource ban mariadb-clone n1 --promoted
}

# Without the recipe's GTIDs, the agent lets a replica skip what it has missed before the latest promotion.
test_mariadb_gap() {
  database=mariadb
  cluster 2 2
  recipe mariadb 'Set up'
  await runs_on address n1
  ok n1 rhapsody node unstandby n2 --wait=180
  ok n1 rhapsody resource update mariadb replication_port= --wait=180
  await follows "$(replica)"
  [ "$(primary)" = n1 ] || { ok n1 rhapsody node drain n2 --watch 0 && ok n1 rhapsody node return n2; }
  ok n1 rhapsody node drain n1 --watch 0
  sql n2 'INSERT INTO shop.orders VALUES (1)'
  ok n1 rhapsody resource restart mariadb-clone --wait=180
  ok n1 rhapsody node return n1
  [ -z "$(sql n1 'SELECT id FROM shop.orders')" ] || fail "the agent has not skipped the row"
  refused 'replica-gap@mariadb@n1' n1 rhapsody cluster check --strict
  refused 'acknowledge replica-gap@mariadb@n1' n1 rhapsody node drain n2 --watch 0
  sql n1 'SET sql_log_bin = 0; INSERT INTO shop.orders VALUES (1)'
  ok n1 rhapsody cluster check acknowledge replica-gap@mariadb@n1 'the row is copied'
  ok n1 rhapsody node drain n2 --watch 0
  ok n1 rhapsody node return n2
  not says 'replica-gap@mariadb@n2' n1 rhapsody cluster check || fail "an ordinary drain has left a gap"
}

# The cluster would turn to the cut replica if the switchover to the sound one failed.
test_third_replica() {
  cluster 3 3
  paf
  port=5440
  # In the other order, these would begin a switchover.
  ok n1 rhapsody constraint location postgres-clone rule role=Promoted score=100 '#uname eq n1'
  ok n1 rhapsody constraint location postgres-clone rule role=Promoted score=50 '#uname eq n2'
  # Neither side may notice that the link is cut.
  set_in_postgres n3 "SET primary_conninfo = 'host=10.77.0.100 port=$port password=change-me application_name=n3 keepalives=0'"
  await says 'streaming.*keepalives=0' n3 su - postgres -c "psql -p $port -Atc 'SELECT status, conninfo FROM pg_stat_wal_receiver'"
  await is_candidate n3
  set_in_postgres n3 'SET wal_receiver_timeout = 0'
  set_in_postgres n1 'SET wal_sender_timeout = 0'
  filter n3 ''
  await_writes
  refused 'postgres on n3 is .* behind, and its promotion would lose data if' n1 rhapsody node drain n1
  # The primary would wait for that replica at its shutdown.
  set_in_postgres n1 "SET wal_sender_timeout = '5s'"
  ok n1 rhapsody resource ban postgres-clone n3 --promoted
  ok n1 rhapsody node drain n1 --watch 2s
  runs_on address n2 || fail "n2 is not the primary"
  # A commit waits for one standby.
  ok n1 rhapsody node return n1
  no_write_is_lost
}
