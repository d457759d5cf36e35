# shellcheck shell=bash disable=SC2154
# Planned work acts only on what it has observed, and only on its own records.

# app: a unit that prefers n1 and is sticky. It exits 4 s after its start on a node whose /etc/app says "bad".
app() {
  local node
  for node in "${nodes[@]}"; do
    lab exec "$node" -- tee /etc/systemd/system/app.service >/dev/null <<'END'
[Service]
ExecStart=/bin/sh -c 'grep -q bad /etc/app || exec sleep infinity; sleep 4; exit 1'
END
    shell "$node" 'echo good >/etc/app; systemctl daemon-reload'
  done
  ok n1 rhapsody resource create app systemd:app op monitor interval=5s --disabled
  ok n1 rhapsody constraint location app prefers n1=5
  ok n1 rhapsody resource enable app --wait=120
}

test_bad_update() {
  local boot failed='app has crashed on n2|of app failed on n2'
  cluster 2 2
  app
  shell n2 'echo bad >/etc/app'
  refused "($failed).*undone" n1 rhapsody node drain
  { runs_on app n1 && is_clean n1; } || fail "the drain was not undone"
  ok n1 rhapsody resource cleanup
  refused "FAILED: .*($failed)" n1 rhapsody cluster rehearse --yes
  { runs_on app n1 && is_clean n1; } || fail "the rehearsal was not undone"
  ok n1 rhapsody resource cleanup

  boot=$(boot_of n1)
  refused "stopped at n1 .*($failed)" n1 rhapsody cluster reboot --yes
  [ "$(boot_of n1)" = "$boot" ] || fail "the last good node was rebooted"
  runs_on app n1 || fail "app is not back on n1"
  ok n1 rhapsody cluster reboot cancel

  # The service moves back to an updated node by its own preference, and fails there.
  shell n2 'echo good >/etc/app'
  ok n1 rhapsody resource cleanup
  ok n1 rhapsody constraint location add strong app n1 INFINITY --force
  shell n1 'echo bad >/etc/app'
  refused "stopped at n1 .*(${failed//n2/n1})" n2 rhapsody cluster reboot n1 --yes --watch 12s
  await runs_on app n2
  await says 'n1 is drained' n2 rhapsody status
  never_fenced
}

test_less_ready() {
  cluster 3 3
  services
  begin n2 rhapsody node drain n1 --watch 10s
  await runs_on web 'n[23]' n2
  ok n2 rhapsody property set stonith-enabled=false
  finish && fail "the drain has succeeded although fencing was turned off meanwhile"
  grep -q 'less ready than before: Fencing is off.*undone' "$work/log" || fail "the drain has not named the cause"
  ok n2 rhapsody property set stonith-enabled=true

  # A repeated drain is the check before a reboot, and changes nothing.
  ok n2 rhapsody node drain n1 --watch 0
  ok n2 rhapsody node drain n1
  refused 'quorum is lost.* if n1 stopped too, and n1 is drained' n3 rhapsody cluster stop
  ok n3 rhapsody cluster stop --force
  refused 'n3 has left the cluster' n2 rhapsody node drain n1
  refused 'no quorum without it' n2 rhapsody node drain n1 --force
  expect 'n1 is drained' n2 rhapsody status
}

# n3 only votes. The reboot begins beside it, and no start of the cluster continues it.
test_cluster_stop() {
  local boot
  cluster 3 3
  services
  ok n1 rhapsody node standby n3
  refused 'n3 is in standby.*--accept-standby' n2 rhapsody node drain n1 --wait=2
  refused 'n3 is in standby.*--accept-standby' n2 rhapsody cluster reboot --yes
  boot=$(boot_of n1)
  ok n1 systemd-run --unit upgrade systemd-inhibit --what=shutdown --mode=block sleep 900
  await says block n1 systemd-inhibit --list
  begin n2 rhapsody cluster reboot n1 --yes --watch 2s --accept-standby
  await says draining n2 rhapsody cluster reboot status
  interrupt
  ok n2 rhapsody cluster stop --all
  ok n1 systemctl stop upgrade
  ok n2 rhapsody cluster start --all --wait=180
  await has_ended n2
  expect 'stopped at n1' n2 rhapsody cluster reboot status
  [ "$(boot_of n1)" = "$boot" ] || fail "n1 was rebooted after the start"
  ok n2 rhapsody cluster reboot resume
  [ "$(boot_of n1)" != "$boot" ] || fail "n1 was not rebooted"
  never_fenced
}

test_claims() {
  local boot
  cluster 3 3
  services
  boot=$(boot_of n3)
  ok n3 systemd-run --unit upgrade systemd-inhibit --what=shutdown --mode=block --who=apt --why=packages sleep 900
  await says 'apt.*block' n3 systemd-inhibit --list
  begin n1 rhapsody cluster reboot n3 --yes --watch 0
  await says draining n1 rhapsody cluster reboot status
  refused 'a rolling reboot is not finished' n2 rhapsody node drain n2 --wait=2
  finish && fail "the reboot has ignored the inhibitor"
  expect 'stopped at n3 .*apt .*blocks a shutdown of n3' n1 rhapsody cluster reboot status
  ok n3 systemctl stop upgrade

  ok n2 rhapsody node drain n3 --reason 'rolling reboot'
  refused 'stopped at n3 .*n3 is drained \(by root' n1 rhapsody cluster reboot resume
  ok n1 rhapsody cluster reboot cancel
  expect 'n3 is drained' n1 rhapsody status
  [ "$(boot_of n3)" = "$boot" ] || fail "n3 was rebooted"

  ok n1 crm_attribute -N n3 -n standby -v on -l reboot
  ok n1 rhapsody node return n3
  runs_on cache n3 || fail "n3 is still in standby after its return"
}

test_timers() {
  cluster 3 3
  services
  ok n1 rhapsody node maintenance n1 --until 5s
  await not says 'maintenance' n2 rhapsody status

  ok n1 rhapsody node maintenance n1 --until 5s
  ok n1 rm /run/gated-web
  await says 'maintenance of n1 is overdue .*web is stopped' n2 rhapsody status
  ok n1 touch /run/gated-web
  ok n1 rhapsody node unmaintenance n1

  ok n1 rhapsody node maintenance n3 --until 5s
  ok n3 touch /run/gated-web
  await says 'maintenance of n3 is overdue .*web was started there' n2 rhapsody status
  ok n3 rm /run/gated-web
  ok n1 rhapsody node unmaintenance n3

  ok n1 rhapsody node maintenance n1 --until 20s
  ok n1 rhapsody cluster stop
  await says 'maintenance of n1 is overdue .*does not run on n1' n2 rhapsody status
  ok n1 rhapsody cluster start --wait=180
  settle
  ok n1 rhapsody node unmaintenance n1

  ok n1 rhapsody node maintenance n2 --until 5s
  ok n1 crm_attribute -N n2 -n maintenance -v true
  sleep 10
  expect '^true$' n1 crm_attribute -N n2 -n maintenance -G -q
  ok n1 rhapsody node unmaintenance n2
  never_fenced
}

test_restore() {
  local started
  cluster 2 2
  services
  ok n1 rhapsody node standby n2 --until 5s
  ok n1 sh -c 'rhapsody cluster cib >/root/standby.xml'
  await is_clean n1
  hold web-start-n2
  begin n1 rhapsody cluster rehearse web --yes --watch 0
  await_held web-start-n2
  ok n1 sh -c 'rhapsody cluster cib >/root/rehearsal.xml'
  witness=n1 release
  finish || fail "the rehearsal has failed"

  started=$(on n1 stat -c %y /run/gated-web)
  ok n1 rhapsody cluster cib-push /root/rehearsal.xml --config
  await is_clean n1
  settle
  [ "$(on n1 stat -c %y /run/gated-web)" = "$started" ] || fail "the restored rehearsal has moved web"

  # No pcsd sees this configuration arrive.
  for node in "${nodes[@]}"; do ok "$node" systemctl stop rhapsody-pcsd; done
  ok n1 sh -c "sed -n '/<nodes>/,/<\\/nodes>/p' /root/standby.xml | cibadmin --replace --scope nodes --xml-pipe"
  for node in "${nodes[@]}"; do ok "$node" systemctl start rhapsody-pcsd; done
  sleep 15
  expect 'n2 is in standby \(by root since [^,]*\)' n1 rhapsody status
}
