#!/bin/bash
# Two teachers want six of eight boards on three peers at once. The one booking moves, starts after a restart, admits
# its guests, and ends by its name.
# Labels: slow cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/held.sh"
own_etcd

peers=(p1 p2 p3)
peer_of() { "$1" "$2" --machines "$tmp/$2.csv" --roles "$([ "$2" = p1 ] && echo admit,)peer,edge"; }
boards() { echo name,region,address,cores,memory_gb,labels && for i; do echo "pi-$i,SIN,10.9.0.$i,4,8,board=rpi4"; done; }
boards 1 4 7 >"$tmp/p1.csv"
boards 2 5 8 >"$tmp/p2.csv"
boards 3 6 >"$tmp/p3.csv"
cluster_init p1
peer_of start_member p1
for name in p2 p3; do
    cluster_join "$name"
    peer_of start_member "$name"
done
use_edges regions,launch,read,destroy,admin,watch "${peers[@]}"
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben) [cy]=$(user_token cy))
declare -A edge_of=([ana]=p2 [ben]=p3 [cy]=p1)
as() { FLYRPC_ADDR=127.0.0.1:${node_port[${edge_of[$1]}]} FLYRPC_TOKEN=${tokens[$1]} flyrpc "${@:2}" --timeout 60s; }
sees_boards() { run as "$1" candidates --at +1h --ttl 1h --json && jq -e '.machines == 8' "$out" >/dev/null; }
start_move
wait_for 120 "the replicated store" shared 3
wait_for 60 "the cluster's version" has_usage
for user in ana ben; do wait_for 60 "the boards" sees_boards "$user"; done

step "of two requests at two edges, exactly one succeeds, and the other books nothing"
for hours in 10 20 30 40 50; do
    start=$(date -u -d "+$hours hours" +%FT%TZ)
    declare -A pids=() codes=()
    for user in ana ben; do
        as "$user" reserve --where board=rpi4 --count 6 --name "class$hours" --at "$start" --ttl 4h --json \
            >"$tmp/$user.json" 2>/dev/null </dev/null &
        pids[$user]=$!
    done
    for user in ana ben; do wait "${pids[$user]}" && codes[$user]=0 || codes[$user]=$?; done
    expect_equal "$(printf '%s\n' "${codes[@]}" | sort | paste -sd,)" 0,2 "the exit codes"
    [ "${codes[ana]}" = 0 ] && teacher=ana other=ben || teacher=ben other=ana
    jq -e '.error | .bookable_count == 2 and .bookable_from != null' "$tmp/$other.json" >/dev/null || fail "$(<"$tmp/$other.json")"
    expect_exit 0 flyrpc list --booked --name "class$hours" --json
    expect_json "length == 6 and all(.[]; .subject == \"$teacher\")"
done
class=class$hours
board=$(json_get '.[0].machine')

step "it moves with its guest"
expect_exit 0 as "$teacher" allow "$class" cy
expect_exit 0 as "$teacher" reschedule "$class" --at +49h
expect_exit 0 as "$teacher" reschedule "$class" --at +12s --until +1h --json
expect_json '.moved == 6 and all(.vms[]; .guests == ["cy"])'
ids=$(json_get '[.vms[].id] | sort | join(",")')

step "it starts after a restart of all peers"
for name in "${peers[@]}"; do kill9_node "$name"; done
for name in "${peers[@]}"; do peer_of launch_member "$name"; done
has_started() {
    run as "$teacher" status "$class" --json
    jq -e "all(.[]; .state == \"started\") and (map(.id) | sort | join(\",\")) == \"$ids\"" "$out" >/dev/null 2>&1
}
wait_for 120 "the start" has_started

step "ssh admits the guest, and nobody else"
mkdir "$tmp/bin"
printf '%s\n' '#!/bin/sh' 'echo "ssh to $*"' >"$tmp/bin/ssh"
chmod +x "$tmp/bin/ssh"
PATH=$tmp/bin:$PATH expect_exit 0 as cy ssh "$board"
expect_text "$out" "10.9.0.${board#pi-}"
PATH=$tmp/bin:$PATH run as "$other" ssh "$board"
[ "$code" != 0 ] || fail "the other teacher has logged in"

step "its name ends it"
expect_exit 0 as "$teacher" destroy "$class"
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
expect_exit 0 flyrpc list --booked --json
expect_json 'length == 24'
