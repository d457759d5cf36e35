# shellcheck shell=bash disable=SC2154,SC2034
# Plays the administrator in the outages of outages.sh. That person sits at n2, and knows only `rhapsody status`.

reads='^rhapsody (status|log|explain|resource (why|config|failcount)|property config|cluster check|stonith (history|test|config)|quorum status)'

# The commands in a text, each once. One with a placeholder is an example, and cannot be run as it is.
# A rehearsal is advice about the next failure.
commands_in() {
  grep -oP "(?<=['\`]|next: |fix: )(rhapsody|systemctl) [^'\`]+" "$1" | grep -vE ' [A-Z]{2,}( |$)|\.\.\.|cluster rehearse' |
    awk '!seen[$0]++'
}

# Reads the status, and the first command that it points to, into $work/advice.
is_named() {
  local pointer
  on n2 rhapsody status >"$work/advice" 2>&1
  steps=1
  grep -qE -- "$named" "$work/advice" || steps=2
  pointer=$(commands_in "$work/advice" | grep -E -m 1 "$reads")
  [ -z "$pointer" ] || shell n2 "$pointer" >>"$work/advice" 2>&1
  grep -qE -- "$named" "$work/advice"
}

# Runs the printed commands in their order, and those that they print, until the outage has ended.
run_printed() {
  local command number
  for number in {1..8}; do
    command=$(commands_in "$work/advice" | grep -vE "$reads" | sed -n "${number}p")
    [ -n "$command" ] || return 0
    # Their condition is that the other node is off.
    if [[ $command =~ stonith\ confirm|quorum\ unblock ]] && on n1 true 2>/dev/null; then continue; fi
    followed+="; $command"
    # Those that ask need a terminal.
    on n2 script -qec "$command" /dev/null <<<yes >"$work/out" 2>&1 || followed+=' (failed)'
    tr -d '\r' <"$work/out" | tee -a "$work/advice" >>"$work/log"
    ! within 20 is_well || return 0
  done
}

is_well() { served && "${also[@]}"; }
is_unwell() { ! is_well; }

judge_outage() {
  local named='no cause' steps followed='' also=(true) result
  repair() { :; }
  tidy() { :; }
  test=outage::$1
  "outage_$1"
  await is_unwell
  try n2 rhapsody status wait "${settle_s:-60}"
  poll_s=3 within 45 is_named
  result=$?
  cat "$work/advice" >>"$work/log"
  [ $result = 0 ] || fail "two commands do not name '$named'"
  is_unwell || fail "the outage has ended by itself"
  repair
  is_well || run_printed
  # One remedy can uncover the next problem: a node that is started then waits for its peer.
  if ! within 20 is_well; then
    followed+='; rhapsody status'
    on n2 rhapsody status 2>&1 | tee "$work/advice" >>"$work/log"
    run_printed
  fi
  within 60 is_well || fail "the outage outlasts the repair$followed"
  echo "$test: named by command $steps$followed"
  tidy
}

# judge_outages NAME...
judge_outages() {
  local outage
  echo orders | put /srv/site/index.html
  echo 'server { listen 80; root /srv/site; }' | put /etc/nginx/sites-available/default
  create web systemd:nginx
  fetches --connect-timeout 2 "http://$address/"
  start web
  for outage; do
    settle_s=60
    judge_outage "$outage"
    rhapsody resource cleanup
    settle
    await_service "after $outage"
  done
}
