# shellcheck shell=bash disable=SC2154,SC2034,SC2317,SC2329
# The table of ordinary faults, which advice.sh plays. Each begins with the group `site`, of `address` and nginx as `web`.
#   named     a pattern for the cause, in the status or in the one command that it points to
#   repair    removes the cause, if no printed command can
#   also      a command that must succeed beside the client's request, if the fault does not stop the service
#   tidy      restores the cluster for another fault
# The comments name public reports. One marked "related" has the same error with another cause or service.

# while_stopped COMMAND...: the fault shows at the next start.
while_stopped() {
  rhapsody resource disable site --wait=60
  "$@"
  rhapsody resource enable site
}

# needs AGENT ARGUMENT...: the site depends on a new resource, `base`.
needs() {
  while_stopped rhapsody resource create base "$@" --group site --before address
  tidy() { rhapsody resource delete base; }
}

# nginx_has DIRECTIVES
nginx_has() {
  while_stopped put /etc/nginx/conf.d/new.conf <<<"$1"
  repair() { both 'rm /etc/nginx/conf.d/new.conf'; }
}

run_on_n1() { has_address n1 || rhapsody resource move site n1; }

# restart_cluster COMMAND...: runs the command while the cluster is stopped.
restart_cluster() {
  rhapsody cluster stop --all
  "$@"
  try n1 rhapsody cluster start
  try n2 rhapsody cluster start
  settle_s=5
}

# A service does not start.

outage_certificate() {
  nginx_has 'server { listen 443 ssl; ssl_certificate /etc/ssl/shop.pem; ssl_certificate_key /etc/ssl/shop.key; }'
  named='cannot load certificate'
}

outage_syntax() {
  nginx_has 'gzpi on;'
  named='unknown directive "gzpi"'
}

outage_port_in_use() {
  while_stopped both 'systemd-run --unit other busybox httpd -f -p 80 -h /mnt'
  named='Address already in use'
  repair() { both 'systemctl stop other'; }
}

outage_masked_unit() {
  while_stopped both 'systemctl mask nginx'
  named=masked
  repair() { both 'systemctl unmask nginx'; }
}

# https://github.com/ClusterLabs/PAF/issues/124
outage_missing_agent() {
  needs ocf:shop:Queue --force
  named='[Nn]ot installed'
  repair() { both 'install -D /usr/lib/ocf/resource.d/heartbeat/Dummy /usr/lib/ocf/resource.d/shop/Queue'; }
}

# https://github.com/NixOS/nixpkgs/issues/207891
outage_missing_program() {
  both 'mv /usr/bin/redis-cli /root; install -d -o redis -g redis /var/lib/redis'
  needs ocf:heartbeat:redis
  named='redis-cli'
  repair() { both 'mv /root/redis-cli /usr/bin'; }
}

# Related: https://github.com/ClusterLabs/resource-agents/issues/1100
outage_missing_volume() {
  needs ocf:heartbeat:Filesystem device=/mnt/volume directory=/srv/data fstype=none options=bind
  named="Couldn't (mount|find) .*/mnt/volume"
  repair() { both 'mkdir /mnt/volume; mount -t tmpfs volume /mnt/volume'; }
  tidy() { rhapsody resource disable site --wait && rhapsody resource delete base && rhapsody resource enable site --force; }
}

# Related: https://github.com/ClusterLabs/resource-agents/issues/2047
outage_missing_interface() {
  needs ocf:heartbeat:IPaddr2 ip=192.0.2.10 cidr_netmask=24 nic=storage --force
  named='storage'
  repair() { both 'ip link add storage up type veth peer name switch; ip link set switch up'; }
}

# Related: https://l-w-i.net/t/pacemaker/apache_100.txt
outage_status_page() {
  both 'echo Listen 8081 >/etc/apache2/ports.conf'
  needs ocf:heartbeat:apache configfile=/etc/apache2/apache2.conf statusurl=http://127.0.0.1:8080/server-status \
    op start timeout=10s
  named='status page'
  repair() { both 'echo Listen 8080 >/etc/apache2/ports.conf'; }
}

# https://github.com/microsoft/mssql-server-ha/issues/3
outage_slow_start() {
  printf '%s\n' '[Service]' 'ExecStartPre=sh -c "test -e /run/quick || sleep 60"' 'ExecStart=sleep infinity' |
    put /etc/systemd/system/slow.service
  needs systemd:slow op start timeout=5s
  named='[Tt]imed [Oo]ut'
  repair() { both 'touch /run/quick'; }
}

outage_invalid_parameter() {
  needs ocf:heartbeat:IPaddr2 ip=10.77.0.101 cidr_netmask=42 --force
  named='netmask'
  repair() { rhapsody resource update base cidr_netmask=24; }
}

# Related: https://access.redhat.com/solutions/5374451
outage_threshold() {
  local node
  run_on_n1
  needs ocf:rhapsody:Dummy state=/run/base op monitor interval=1s meta migration-threshold=1
  for node in n1 n2; do
    await has_address $node
    ok $node rm /run/base
  done
  await says 'base.*Stopped' n2 rhapsody status resources
  named='migration-threshold'
}

outage_failed_stop() {
  run_on_n1
  rhapsody property set stonith-enabled=false --force
  both 'mkdir /run/lock/base; mount -t tmpfs base /run/lock/base'
  needs ocf:rhapsody:Dummy state=/run/lock/base/state
  settle
  both 'mount -o remount,ro /run/lock/base'
  try n2 rhapsody resource restart base --wait=20
  named='stop of .?base'
  repair() { both 'mount -o remount,rw /run/lock/base'; }
  tidy() { rhapsody resource delete base && rhapsody property set stonith-enabled=true; }
}

# The configuration keeps it stopped.

# This is taken for the administrator's wish, so it gets no advice.
outage_disabled() {
  rhapsody resource disable web
  named='web.*Stopped \(disabled\)'
  repair() { rhapsody resource enable web; }
}

outage_disabled_dependency() {
  create base ocf:rhapsody:Dummy
  rhapsody constraint colocation add site with base
  named='base.*(disabled|target-role)'
  tidy() { rhapsody resource delete base; }
}

# https://lists.clusterlabs.org/pipermail/users/2016-March/018855.html
outage_forgotten_bans() {
  rhapsody resource ban site n1
  rhapsody resource ban site n2
  named='cli-ban-site'
  tidy() { rhapsody resource clear site; }
}

outage_standby() {
  rhapsody node standby --all
  named='in standby'
  tidy() { rhapsody node unstandby --all; }
}

stop_nginx_manually() {
  settle
  both 'systemctl stop nginx'
}

outage_maintenance() {
  rhapsody property set maintenance-mode=true
  stop_nginx_manually
  named='maintenance'
}

outage_node_maintenance() {
  run_on_n1
  rhapsody node maintenance n1
  stop_nginx_manually
  named='n1 .*maintenance'
}

outage_unmanaged() {
  rhapsody resource unmanage web
  stop_nginx_manually
  named='web.*(unmanaged|not managed)'
}

outage_stop_all() {
  rhapsody property set stop-all-resources=true
  named='stop-all-resources'
}

outage_no_gateway() {
  rhapsody constraint location site rule constraint-id=needs-gateway score=-INFINITY 'not_defined pingd'
  named='needs-gateway'
  repair() { both 'rhapsody tools attrd_updater -n pingd -U 1'; }
  tidy() { rhapsody constraint delete needs-gateway; }
}

outage_unhealthy() {
  rhapsody property set node-health-strategy=migrate-on-red
  both 'rhapsody tools attrd_updater -n "#health-disk" -U red'
  named='health'
  repair() { both 'rhapsody tools attrd_updater -n "#health-disk" -U green'; }
}

# Related: https://github.com/voxpupuli/puppet-corosync/issues/463
outage_no_fence_device() {
  while_stopped rhapsody stonith delete power --force
  named='No stonith devices'
  repair() { rhapsody stonith create power fence_rhapsody_lab pcmk_host_list='n1 n2'; }
}

# Nodes are missing.

has_no_pending_fencing() { says 'Node List' n2 rhapsody status && ! grep -q 'Pending Fencing' "$work/out"; }

lose_n1_without_fencing() {
  run_on_n1
  rhapsody stonith update power pcmk_host_map='n1:gone;n2:n2'
  settle
  lab crash n1 >>"$work/log"
  await says 'Failed Fencing' n2 rhapsody status
  settle_s=1
  named='FENCING_FAILS'
  tidy() {
    rhapsody stonith update power pcmk_host_map=
    # A call of the device outlasts a confirmation, and its retry would switch n1 off again.
    await has_no_pending_fencing
    rhapsody stonith history cleanup
    lab boot n1 >>"$work/log"
    await try n1 rhapsody cluster start --wait
  }
}

outage_fence_device_wrong() {
  lose_n1_without_fencing
  # The cluster must try again by itself, so that no confirmation is needed.
  repair() { rhapsody stonith update power pcmk_host_map= && await served; }
}

outage_fence_device_lost() { lose_n1_without_fencing; }

outage_cluster_stopped() {
  rhapsody cluster stop --all
  named='not (currently )?running'
}

# https://github.com/openshift/openshift-docs/pull/110822
outage_started_alone() {
  rhapsody cluster stop --all
  rhapsody cluster start
  settle_s=5
  named='NO_QUORUM'
}

outage_firewall() {
  restart_cluster ok n2 nft 'add table inet site; add chain inet site in { type filter hook input priority 0; }
    add rule inet site in udp dport 5405 drop'
  named='firewall'
  repair() { ok n2 nft delete table inet site; }
}

# differs FILE SCRIPT: n2 starts with a file that the script has changed.
differs() {
  changed=$1
  restart_cluster script n2 "cp -p $1 /root/saved; $2 $1"
  repair() { script n2 "rhapsody cluster stop --force; cp -p /root/saved $changed; rhapsody cluster start"; }
}

outage_other_key() {
  differs /etc/corosync/authkey 'head -c 256 /dev/urandom >'
  named='authkey'
}

outage_other_cluster() {
  differs /etc/corosync/corosync.conf "sed -i 's/cluster_name: .*/cluster_name: other/'"
  named='cluster.name|other.cluster'
}

outage_damaged_file() {
  differs /etc/corosync/corosync.conf 'truncate -s 40'
  named='corosync.conf'
  repair() { ok n2 cp -p /root/saved /etc/corosync/corosync.conf; }
}

# The client is served, and all is not well.

outage_pcsd_stopped() {
  ok n2 systemctl stop rhapsody-pcsd
  also=(try n2 rhapsody resource config)
  named='rhapsody-pcsd'
}

outage_misspelt_role() {
  rhapsody resource meta web target-role=Stoped --force
  also=(try n2 sh -c '! rhapsody status | grep Stoped')
  named='Stoped'
  repair() { rhapsody resource meta web target-role=; }
}

has_one_address() { ! has_address n1 || ! has_address n2; }
outage_address_twice() {
  run_on_n1
  ok n2 ip address add "$address/24" dev eth0
  # The status shows what the last probes have found.
  try n2 rhapsody cluster check
  also=(has_one_address)
  named='on n2 too'
  repair() { ok n2 ip address del "$address/24" dev eth0; }
}

outage_redis_without_notify() {
  printf '%s\n' 'bind 0.0.0.0' 'protected-mode no' 'dir /var/lib/redis' 'repl-diskless-sync-delay 0' | put /etc/redis/pair.conf
  both 'install -d -o redis -g redis /var/lib/redis'
  rhapsody resource create redis ocf:heartbeat:redis config=/etc/redis/pair.conf promotable notify=false --force
  await says Promoted n2 rhapsody status resources
  also=(try n2 sh -c '{ redis-cli -h n1 info; redis-cli -h n2 info; } | grep master_link_status:up')
  named='notify'
  tidy() { rhapsody resource delete redis; }
}

# The same through a context, which chooses no node. Some of these need a command on one node.

context_syntax() { outage_syntax; }
context_forgotten_bans() { outage_forgotten_bans; }
context_standby() { outage_standby; }
context_fence_device_lost() { outage_fence_device_lost; }
context_cluster_stopped() { outage_cluster_stopped; }
context_started_alone() { outage_started_alone; }
