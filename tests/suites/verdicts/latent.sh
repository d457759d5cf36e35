# shellcheck shell=bash disable=SC2154,SC2034
# Clusters that pass an orderly move, and do not survive a crash. The cause is there from the start.
# Each sets `named` to what the check must print. `at_boot` restores what a fencing takes from a node of the lab.

latent_local_database() {
  application 'import sqlite3; index = open("/var/lib/shop/index", "w")
db = sqlite3.connect("/var/lib/shop/shop.db"); db.execute("create table if not exists orders (id)")' \
    pass StateDirectory=shop
  start shop
  named='index, /var/lib/shop/shop.db on the disk of n1'
}

# The marker is on shared storage, and only an orderly stop removes it.
latent_recovery_tool() {
  local marker=/run/rhapsody-lab/dirty
  application '' pass "ExecStartPre=+/bin/sh -ec '[ ! -e $marker ] || shop-recover; touch $marker'" "ExecStop=+/bin/rm $marker"
  start shop
  named='takeover of site from the fenced n1 failed.*start of shop'
}

latent_start_asks_peer() {
  script n1 'mkdir /srv/export; echo 1 >/srv/export/prices; systemd-run -q busybox httpd -f -p 8873 -h /srv/export'
  await on n2 curl -fs http://10.77.0.11:8873/prices
  application '' pass 'ExecStartPre=/usr/bin/curl -fsS -m 4 http://10.77.0.11:8873/prices'
  start shop
  named='takeover of site from the fenced n1 failed.*start of shop'
}

# The client stands for the router.
latent_static_arp() {
  nginx
  start web
  ok client ip neighbour replace "$address" dev eth0 nud permanent lladdr "$(on n1 ip -j link show eth0 | jq -r '.[0].address')"
}

latent_wrong_gateway() {
  at_boot="ip route replace default via \$([ \$(hostname) = n1 ] && echo $(client_address) || echo 10.77.0.199)"
  ok client ip address add 10.88.9.1/32 dev lo
  both "$at_boot"
  nginx
  fetches --interface 10.88.9.1 "http://$address/"
  start web
}

# The account on the device of n1 may query the power, but not switch it.
latent_read_only_board() {
  put /usr/sbin/fence_board <<'END'
#!/bin/bash
request=$(cat)
! grep -qxE 'action=(on|off|reboot)' <<<"$request" || { echo 'this account may only read' >&2 && exit 1; }
exec -a fence_rhapsody_lab /usr/sbin/rhapsody-agent "$@" <<<"$request"
END
  both 'chmod 755 /usr/sbin/fence_board'
  rhapsody stonith create board fence_board pcmk_host_list=n1
  rhapsody stonith update power pcmk_host_list=n2
  nginx
  start web
  named='fencing of n1 failed'
}

latent_witness_on_node() {
  nginx
  start web
  ok n1 rhapsody qdevice setup model net --enable --start
  rhapsody quorum device add model net host=n1 algorithm=ffsplit
  grep -q 'Warning: The witness runs on the node n1' "$work/log" || fail "the witness is added without a warning"
  named='the witness runs on n1'
}
