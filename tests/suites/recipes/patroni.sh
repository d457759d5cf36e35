# shellcheck shell=bash disable=SC2154
# The part of events.sh that only Patroni has: the events in which it disagrees with the cluster.

# shellcheck disable=SC2034 # for events.sh
patroni_events=(patching leader_in_standby drained etcd_down etcd_split paused restarted hung address_removed)

patronictl() { ok n1 patronictl -c /etc/patroni/config.yml "$@"; }
answers() { on "$1" curl -fsm 5 -o /dev/null "http://127.0.0.1:8008/$2"; }
has_no_holder() { ! holder; }
on_all() { local node; for node in $(members); do ok "$node" "$@"; done; }

synchronous_standby() {
  local node
  for node in $(members); do answers "$node" sync && echo "$node" && return; done
}

begin_patroni() {
  local url
  psql client 'CREATE TABLE orders (id int PRIMARY KEY)' >>"$work/log" || fail "the table"
  needs_password || fail "a client without a password is not refused"
  for url in https://10.77.0.11:{2379/v2/members,2380/members}; do
    expect peerURLs n2 curl -fsS --http1.1 --cacert /etc/etcd/shop.crt --cert /etc/etcd/shop.crt --key /etc/etcd/shop.key "$url"
    # With TLS 1.3, curl may not get to read the reason.
    refused 'bad certificate' n2 curl -fsS --tls-max 1.2 --cacert /etc/etcd/shop.crt "$url"
  done
  refused 'Permission denied' n2 runuser -u nobody cat /etc/etcd/shop.key
  refused 401 client curl -fsS -X POST http://10.77.0.11:8008/reload
  write 10.77.0.11,10.77.0.12,10.77.0.13 1000000 direct
}

check_patroni() {
  local node runners
  [ -z "$repairs" ] || [ "$1" = wal_gone ] || fail "$1 has needed a repair"
  runners=$(for node in $(members); do on "$node" /usr/local/sbin/on-primary hostname; done)
  [ "$runners" = "$(holder)" ] || fail "a job runs on '$runners'"
}

event_patching() {
  local node
  expect 'No loss is predicted' n1 rhapsody cluster check
  refused 'with the leader last' n1 rhapsody cluster reboot --yes
  refused 'it is the leader' n1 rhapsody node drain "$old"
  for node in "$ahead" "$behind" "$old"; do
    [ "$node" != "$old" ] || event_switchover
    step 'Patch a node' "$(as '' "$node")"
    reboot_node "$node"
    step 'Return the node' "$(as '' "$node")"
  done
}

event_leader_in_standby() {
  ok n1 rhapsody node standby "$old" --wait
  sleep 20
  { answers "$old" primary && has_no_holder; } || fail "the leader has moved, or a standby has the address"
  expect 'finds the leader on no node' n1 rhapsody cluster check
  event_switchover
  ok n1 rhapsody node unstandby "$old"
}

# The node that would have been next is drained when the leader fails.
event_drained() {
  step 'Patch a node' "$(as '' "$ahead")"
  crash "$old"
  await has_address "$behind"
  boot "$old"
  step 'Return the node' "$(as '' "$ahead")"
}

event_etcd_down() { on_all systemctl stop etcd && await has_no_holder && on_all systemctl start --no-block etcd; }

# The leader reaches no other etcd, while the cluster's own packets pass.
event_etcd_split() {
  block "$old" 'iif != lo tcp sport { 2379, 2380 }' && block "$old" 'iif != lo tcp dport { 2379, 2380 }'
  await has_moved
  unblock "$old"
}

event_paused() {
  patronictl pause --wait
  await_writes "during the pause"
  crash "$old"
  sleep 50
  has_no_holder || fail "a standby has the address"
  boot "$old"
  patronictl resume
}

event_restarted() { ok "$old" systemctl restart patroni && sleep 15; }

# PostgreSQL stays a primary on the old leader.
event_hung() {
  ok "$old" systemctl kill --kill-who=main --signal=STOP patroni
  await has_moved
  await_writes "beside the old primary"
  ok "$old" systemctl kill --kill-who=main --signal=CONT patroni
}

event_address_removed() { ok "$old" ip address del 10.77.0.100/24 dev eth0 && await has_address "$old"; }
