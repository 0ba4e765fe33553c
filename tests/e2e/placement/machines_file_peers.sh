#!/bin/bash
# An acknowledged machines file outlives dead peers, damaged copies, a second admin and the replacement of its peers.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cd "$tmp" || exit

# rows CORES - more than one page of them
rows() {
    echo name,region,cores,memory,address
    seq 2000 | awk -v cores="$1" '{ printf "m%d,SIN,%d,8GB,%0120d\n", $1, cores, $1 }'
}
for cores in 1 2 3 4 5; do rows "$cores" >"$cores.csv"; done

at() { flyrpc "${@:2}" --addr "127.0.0.1:${node_port[$1]}"; }
has() { # has NODE VERSION CORES
    at "$1" machines export --json >"$out" 2>"$err" &&
        jq -e ".version == $2 and (.rows | length == 2000 and all(.cores == $3))" "$out" >/dev/null
}
apply() { expect_exit "$1" flyrpc machines apply --detach --addr "127.0.0.1:${node_port[$2]}" "${@:3}"; }
crash() {
    kill -KILL "${node_pid[$1]}"
    node_ended "$1"
}

cluster_init a
start_member a
for name in b c; do
    cluster_join "$name"
    start_member "$name"
done
cluster_join edge --roles edge
start_member edge
use_edges read,destroy,admin a
wait_for 30 "all members" members_are alive a b c edge

step "a removal warns of a first file that only the absent peers could have"
crash b
crash c
wait_for 30 "b and c to be dead" members_are dead b c
expect_exit 0 flyrpc machines remove b --plan --accept-loss unchecked
expect_text "$err" "a machines file is lost with b (too few peers answer)"
start_member b
start_member c
wait_for 30 "all members" members_are alive a b c edge

step "the file outlives the peer that acknowledged it, and two of three peers can replace it"
apply 0 c 1.csv
crash c
wait_for 30 "version 1" has b 1 1
wait_for 30 "c to be dead" members_are dead c
apply 0 edge 2.csv --timeout 60s
expect_exit 0 flyrpc machines remove c --plan --accept-loss unchecked

step "one peer alone stores nothing, and does not vouch for its copy"
crash b
apply 75 a 3.csv --timeout 8s
expect_exit 75 flyrpc machines export
expect_text "$out" m2000,

step "a damaged copy and an outdated copy make no majority"
crash a
truncate -s 1000 b/state/cluster-file
launch_member b
launch_member c
wait_for 60 "b and c" eval 'member_serves b && member_serves c'
# Each refusal moves the command to another edge, which needs all parts of the file again.
sed "s/\$/,$(printf 'x%0200d' 0)/" 3.csv >parts.csv
expect_exit 75 flyrpc machines apply parts.csv --timeout 10s --addr "127.0.0.1:${node_port[c]},127.0.0.1:${node_port[b]}"
expect_text "$err" "too few peers"
start_member a
for name in a b c edge; do wait_for 30 "version 2 at $name" has "$name" 2 2; done

step "of two admins who replace one version, exactly one succeeds"
at a machines apply 3.csv --detach --replaces 2 --timeout 60s >3.log 2>&1 &
first=$!
run flyrpc machines apply 4.csv --detach --replaces 2 --timeout 60s --addr "127.0.0.1:${node_port[b]}"
first_code=0
wait "$first" || first_code=$?
expect_equal "$((first_code + code))" 1 "the sum of the exit codes"
for name in a b c; do wait_for 30 "the winner at $name" has "$name" 3 $((3 + first_code)); done

step "a file with too many rows is refused"
{ echo name,region,cores,memory && seq -f 'm%g,SIN,1,1GB' 65537; } >huge.csv
apply 64 edge huge.csv --yes --timeout 60s
expect_text "$err" "more than 65536 machines"

step "removed peers no longer count, and a new peer gets the file"
crash b
crash c
wait_for 30 "b and c to be dead" members_are dead b c
for name in b c; do
    expect_exit 1 flyrpc machines remove "$name" --yes --accept-loss unchecked
    expect_text "$err" "machines file after 3"
done
expect_exit 0 flyrpc machines remove b --yes --accept-loss unchecked,machines-file
expect_exit 0 flyrpc members revoke c
expect_text "$err" "a machines file is lost with c"
abandoned_are() {
    run flyrpc doctor --json
    jq -e "length > 0 and (map(select(.code == \"slice_abandoned\") | .level) == $1)" "$out" >/dev/null
}
wait_for 30 "doctor to name the slice that nobody serves" abandoned_are '["problem"]'
expect_exit 0 flyrpc machines remove c --yes --accept-loss unchecked
wait_for 30 "the finding to end" abandoned_are '[]'
apply 0 a 5.csv
cluster_join d
start_member d
wait_for 30 "version 4 at d" has d 4 5
