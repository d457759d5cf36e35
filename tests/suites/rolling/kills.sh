# shellcheck shell=bash disable=SC2154
# Kills the command, a pcsd or a node at each step. No service may stay down, and the status must name what is left.
# The watches are short, because there are many.

hold() { ok n1 touch "$shared/hold-$1"; }
await_held() { await on n1 test -e "$shared/held-$1"; }
release() { ok "$witness" sh -c "rm -f $shared/hold-* $shared/held-*"; }

# kill_one command|pcsd:NODE|node:NODE; `witness` is then a node that was not hit.
kill_one() {
  echo "== kill $1" >>"$work/log"
  witness=n1
  case $1 in
    command) interrupt ;;
    pcsd:*) ok "${1#*:}" systemctl kill --kill-who=main --signal=KILL rhapsody-pcsd ;;
    node:*)
      lab crash "${1#*:}" >>"$work/log" 2>&1
      [ "$1" != node:n1 ] || witness=n2
      ;;
  esac
}

is_accounted_for() {
  local node id
  on "$witness" rhapsody status >"$work/status" && on "$witness" rhapsody cluster cib >"$work/cib" || return
  grep -qE 'web\s.*Started' "$work/status" && ! grep -q UNCLEAN "$work/status" || return
  while read -r node; do
    grep -qE "^$node is ((being )?drained|in standby after a failed drain)" "$work/status" || fail "the status does not explain the standby of $node"
  done < <(sed -n 's/.*Node \(n.\):.*standby.*/\1/p' "$work/status")
  while read -r id; do
    grep -qF "$id" "$work/status" || return
  done < <(sed -n 's/.*<rsc_location id="\([^"]*for-now[^"]*\)".*/\1/p' "$work/cib")
}

# After a kill: checks the cluster, and then brings all nodes back, with web on n1.
check_and_repair() {
  local node
  settle "$witness"
  await is_accounted_for
  for node in "${nodes[@]}"; do await on "$node" systemctl is-active rhapsody-pcsd; done
  # A rolling reboot goes on by itself, and may take its node down just now.
  await on "$witness" rhapsody cluster start --all --wait=120
  "$@"
  await is_clean n1
  settle
  runs_on web n1 || ok n1 rhapsody resource move web n1
}

# n2 drains and returns n1.
test_drain_kills() {
  local step victim
  cluster 3 3
  services
  for step in moving watching returning; do
    for victim in command pcsd:n2 node:n1 node:n2; do
      if [ $step = moving ]; then
        hold web-stop-n1
        begin n2 rhapsody node drain n1 --watch 2s
        await_held web-stop-n1
      elif [ $step = watching ]; then
        begin n2 rhapsody node drain n1 --watch 10s
        await runs_on web 'n[23]' n2
        settle
      else
        ok n2 rhapsody node drain n1 --watch 2s
        hold cache-start-n1
        begin n2 rhapsody node return n1
        await_held cache-start-n1
      fi
      kill_one $victim
      release
      check_and_repair ok n3 rhapsody node return n1
      finish
    done
  done

  # A drain that waits for its turn ends with its command.
  ok n3 rhapsody node drain
  begin n2 rhapsody node drain
  sleep 3
  kill_one command
  ok n3 rhapsody node return
  sleep 5
  is_clean n1 || fail "a drain has outlived its command"
}

# Another pcsd undoes a drain that fails after its own has died.
test_drain_orphan() {
  cluster 3 3
  services
  ok n1 touch "$shared"/fail-web-start-n{2,3}
  hold web-stop-n1
  begin n2 rhapsody node drain n1
  await_held web-stop-n1
  kill_one pcsd:n2
  ok n2 systemctl stop rhapsody-pcsd
  release
  await is_clean n1
  runs_on web n1 || fail "web is down"
}

# Brings the reboot of n1, which n2 has begun, to a step and holds it there.
reboot_until() {
  case $1 in
    drain) hold web-stop-n1 ;;
    command) hold command ;;
    reboot)
      hold reboot
      ok n1 systemd-run --unit slow-stop --remain-after-exit -p After=rhapsody-pcsd.service \
        -p "ExecStop=/bin/sh /root/gate reboot" true
      ;;
    return) hold cache-start-n1 ;;
  esac
  begin n2 rhapsody cluster reboot n1 --yes --watch 2s --run 'sh /root/gate command'
  await on n2 sh -c "ls $shared/held-*"
}

complete_reboot() {
  finish
  await says 'finished|stopped|running the command' n2 rhapsody cluster reboot status
  is_finished n2 || says 'finished' n2 rhapsody cluster reboot resume --run true || fail "$(cat "$work/out")"
}

test_reboot_kills() {
  local step victim boot
  cluster 3 3
  services
  allow_ssh n2
  lab exec n1 -- tee /root/gate >/dev/null <<END
[ ! -e $shared/hold-\$1 ] || touch $shared/held-\$1
for _ in \$(seq 800); do [ ! -e $shared/hold-\$1 ] || sleep 0.1; done
END
  for step in ${STEPS:-drain command reboot return}; do
    for victim in command pcsd:n1 node:n1 node:n2; do
      echo "== $step" >>"$work/log"
      boot=$(boot_of n1)
      reboot_until "$step"
      kill_one $victim
      [ "$step" != reboot ] || witness=n3
      release
      # Nobody fences a node that has left in order, so its power stays off.
      [ "$step $victim" != 'reboot node:n1' ] || lab boot n1 >>"$work/log" 2>&1
      witness=n3
      check_and_repair complete_reboot
      [ "$(boot_of n1)" != "$boot" ] || fail "n1 was not rebooted"
    done
  done

  reboot_until drain
  on n1 rhapsody cluster cib >"$work/checkpoint"
  ok n3 rhapsody cluster reboot cancel
  release
  finish && fail "the command of a cancelled reboot has succeeded"
  await is_clean n1
  # A configuration from the middle of a reboot does not continue it.
  lab exec n3 -- tee /root/old.xml <"$work/checkpoint" >/dev/null
  ok n3 rhapsody cluster cib-push /root/old.xml --config
  await says 'stopped.*restored configuration' n3 rhapsody cluster reboot status
}

# n3 moves web from n1 to n2 and back.
test_rehearsal_kills() {
  local gate victim
  cluster 3 3
  services
  for gate in web-stop-n1 web-start-n2 web-start-n1; do
    for victim in command pcsd:n3 node:n3 node:n2 node:n1; do
      echo "== $gate" >>"$work/log"
      hold $gate
      begin n3 rhapsody cluster rehearse web --yes --watch 2s
      await_held $gate
      expect 'Rehearsal of web on n2 .*with the constraint rehearsal-web' n1 rhapsody status
      kill_one $victim
      release
      # The spare is no longer needed for the last start.
      finish && [ "$gate $victim" != 'web-start-n1 node:n2' ] && fail "an interrupted rehearsal has passed"
      await is_clean "$witness"
      [ $victim = node:n1 ] || runs_on web n1 || fail "web is not back on n1 after the kill of $victim at $gate"
      check_and_repair true
    done
  done
}
