# shellcheck shell=bash
exports() { eventually prints "^ha_cluster_$1\$" curl -sf http://127.0.0.1:9664/metrics; }

rhapsody resource create watched ocf:heartbeat:Dummy --wait=60
systemd-run --unit ha-exporter ha_cluster_exporter --web.listen-address=127.0.0.1:9664
exports 'corosync_member_votes.*node="n2".* 1'
exports 'corosync_quorate 1'
rhapsody node standby n2
exports 'pacemaker_nodes.*node="n2",status="standby".* 1'
exports 'pacemaker_resources.*node="n1",resource="watched".*status="active". 1'
rhapsody node unstandby n2
systemctl stop ha-exporter

# What check scripts look at.
prints '^CLUSTER OK' crm_mon --simple-status
eventually prints '= [1-9]' corosync-cmapctl -m stats stats.knet.node2.link0.latency_ave
pgrep -x pacemaker-contr
rhapsody resource delete watched
