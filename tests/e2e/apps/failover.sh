#!/bin/bash
# The copy of an app with --failover starts on another host when its node is gone, and never runs twice.
# Labels: cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/etcd.sh"

declare -A ports=()
host() { start_member "$1" --host --host-cores 8 --vm-ports "${ports[$1]}" --etcd "$etcd_urls"; }
copies() {
    flyrpc list --name "$1" --json --timeout "${list_s:-3}s" >"$out" 2>"$err" </dev/null && jq -e "$2" "$out" >/dev/null
}
# only_on NODE - it has one copy, which runs there
only_on() { copies beat "length == 1 and .[0].state == \"started\" and .[0].node == \"$1\""; }
other() { if [ "$1" = a ]; then echo b; else echo a; fi; }
# When each copy printed its first and its last line, by the clock that all share here.
note_lives() {
    cat "$tmp"/[ab]/state/vms/*/log.? 2>/dev/null | grep -ao 'beat [0-9a-z]* hush [0-9.]*$' >>"$tmp/beats"
}
never_twice() {
    sort -u "$tmp/beats" | sort -n -k 4 | awk '$2 != last { if (seen[$2]++) twice = 1; last = $2; n++ }
        END { exit twice || n != '"$1"' }' || fail "copies ran at the same time, or not $1 in turn"
}

step "two hosts that keep their logs in etcd, and an edge"
etcd_make 1
etcd_start 0
cluster_init a --region SIN
for node in a b; do
    [ "$node" = a ] || cluster_join b --roles peer,edge --region NRT
    take_vm_ports
    ports[$node]=$vm_ports
    host "$node"
done
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,run,read,destroy,admin e
wait_for 30 "both hosts" sh -c 'flyrpc machines --json | jq -e "length == 2" >/dev/null'

step "what cannot fail over is refused"
mkdir "$tmp/beat"
# shellcheck disable=SC2016 # the program's own
echo 'worker: while :; do echo beat $FLY_VM $WORD $(date +%s.%N); sleep 0.5; done' >"$tmp/beat/Procfile"
expect_exit 64 flyrpc deploy "$tmp/beat" --failover 2s
expect_text "$err" "must be 10s to 1h"
expect_exit 64 flyrpc deploy "$tmp/beat" --failover 60s --volume data:/data
expect_text "$err" "needs a standby to fail over"

step "it holds for later releases"
expect_exit 0 flyrpc deploy "$tmp/beat" --failover 12s --secret WORD=first --memory 64MB
refuse_text "$err" "failover is not active"
expect_exit 0 flyrpc secrets set beat WORD=hush
wait_for 30 "one copy" copies beat 'length == 1 and .[0].state == "started"'
first=$(json_get '.[0].node')
second=$(other "$first")
expect_exit 0 flyrpc list --label failover=12 --json
expect_json 'length == 1'
region=$(json_get '.[0].region')
expect_exit 0 flyrpc deploy "$tmp/beat" --name stays --region "$region" --memory 64MB

step "its slice cannot be moved away from it"
expect_exit 0 flyrpc list --name beat --json
expect_exit 1 flyrpc slice move "$(json_get '.[0].slice')" "$second"
expect_text "$err" "drain that node first"

step "a program starts, though its entry took so long that another node might have led"
kill -STOP "${etcd_pid[0]}"
(sleep 4.5 && kill -CONT "${etcd_pid[0]}") &
expect_exit 0 flyrpc launch --region "$region" --memory 64MB --cores 1 --name late --timeout 2m -- sleep 1000
expect_exit 0 flyrpc destroy late

step "its node is killed: it ends by itself, and then runs on the other host, with its secret"
kill -KILL "${node_pid[$first]}"
wait_for 60 "it to run on $second" only_on "$second"
grep -aq 'another host may replace this VM' "$tmp/$first"/state/vms/*/log.? || fail "its log does not say why it ended"
list_s=60 copies stays "length == 1 and .[0].node == \"$first\"" || fail "an app without failover was moved"
note_lives

step "that node returns, and does not start it again"
wait_for 30 "its end" node_ended "$first"
host "$first"
has_one_vm() { [ "$(find "$(vms_of "$first")" -mindepth 1 -maxdepth 1 | wc -l)" -eq 1 ]; }
wait_for 60 "the old copy's folder to go" has_one_vm
wait_for 30 "it to run on $second alone" only_on "$second"
vm=$(json_get '.[0].id')

step "the second node stands still, and goes on later: the copy has gone back meanwhile"
freeze "$second"
wait_for 60 "it to run on $first" only_on "$first"
note_lives
thaw "$second"
wait_for 60 "the second copy's folder to go" nothing_left "$second"
beats_again() { note_lives && [ "$(cut -d ' ' -f 2 "$tmp/beats" | sort -u | wc -l)" -eq 3 ]; }
wait_for 30 "the third copy to print" beats_again
never_twice 3

step "nobody leads while etcd is away: the copy pauses, and goes on where it is"
wait_for 30 "it to run on $first alone" only_on "$first"
vm=$(json_get '.[0].id')
etcd_stop 0
has_paused() { grep -aq 'another host may replace this VM' "$(vms_of "$first")/$vm"/log.?; }
wait_for 30 "it to end" has_paused
etcd_start 0
wait_for 60 "it to run again" copies beat "length == 1 and .[0].id == \"$vm\" and .[0].restarts > 0"
expect_exit 0 flyrpc apps destroy beat
expect_exit 0 flyrpc apps destroy stays
wait_for 60 "all to be gone" nothing_left "$first"
