#!/bin/bash
# A node with few descriptors and a slow disk, while very many come and go and others launch: it turns
# away whom it has no room for, its log never runs out, and over kills and restarts nothing that was
# acknowledged is lost or done twice. Then they leave, and it launches on without anybody's help.
#
# DESCRIPTORS (default 192), CROWD (240), RESTARTS (2), LAUNCHES (40); --long: 256, 2000, 50, 5000.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

[ "${1:-}" != --long ] ||
    { : "${DESCRIPTORS:=256}" "${CROWD:=2000}" "${RESTARTS:=50}" "${LAUNCHES:=5000}"; }
descriptors=${DESCRIPTORS:-192}
crowd=${CROWD:-240}
restarts=${RESTARTS:-2}
launches=${LAUNCHES:-40}
clients=4

# answer - reads one line of counters from the load, which must come
answer() {
    read -r -t 150 counters <&"$load_out" ||
        fail "the load does not answer: $(tail -n 5 "$tmp/load.err")"
}

# start_slow - the node, with a disk that takes its time
start_slow() {
    LD_PRELOAD=$FLY_BIN/fly_slow_disk.so FLY_SYNC_MS=100 launch_node a
    wait_for "$ready_s" "node a to answer" node_answers a
}

# full - it has as many connections as it takes, or nearly: it has some twenty other descriptors
full() {
    local share
    share=$(sed -n 's/.* node\.descriptors .* rpc_connections=\([0-9]*\) .*/\1/p' "$tmp/a/log" | tail -n 1)
    [ "$(find "/proc/${node_pid[a]}/fd" -type l 2>/dev/null | wc -l)" -ge $((share + 10)) ]
}

audit() {
    expect_exit 0 fly_audit "$@" "$tmp/a/state" "$tmp"/h/history.*
}

{
    echo name,region,address,cores,memory_bytes,status
    for ((i = 0; i < 8; i++)); do
        echo "sin-$i,SIN,10.0.0.$i:1,16,64000000000,available"
    done
} >"$tmp/machines.csv"
FLY_MACHINES=$tmp/machines.csv
export ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0
start_node a
mkdir "$tmp/h"
for ((n = 0; n < clients; n++)); do
    token=$(flyrpc token create --state "$tmp/a/state" --sub "client-$n" --ttl 4h \
        --scope regions,launch,read,destroy) || fail "no token"
    echo "client-$n $token"
done >"$tmp/tokens"
stop_node a

step "a crowd of $crowd, $launches launches, $restarts restarts, $descriptors descriptors"
mkfifo "$tmp/leave"
fly_crowd --port "${node_port[a]}" --count "$crowd" --stay 500 --away $((crowd + 200)) \
    <"$tmp/leave" >"$tmp/crowd" &
crowd_pid=$!
exec {leave}>"$tmp/leave"
coproc load { exec fly_chaos --addr "tcp://127.0.0.1:${node_port[a]}" --tokens "$tmp/tokens" \
    --dir "$tmp/h" --regions SIN --keep 16 2>"$tmp/load.err"; }
load_pid=$!
exec {load_out}<&"${load[0]}" {load_in}>&"${load[1]}"
ulimit -n "$descriptors"
start_slow
wait_for 60 "the node to be full" full # else this run proves nothing
for ((r = 0; r < restarts; r++)); do
    echo "go $((launches / restarts))" >&"$load_in"
    sleep "0.$(printf '%03d' $((100 + RANDOM % 800)))"
    if [ $((r % 2)) -eq 0 ]; then
        kill9_node a 2>/dev/null
        audit --running
    else
        stop_node a
    fi
    start_slow
    answer
done

step "the crowd leaves, and launches go on by themselves"
echo >&"$leave"
wait "$crowd_pid" || fail "the crowd ended with $?"
use a launch
expect_exit 0 flyrpc launch --region SIN --memory 1MB --cores 1 --key afterwards --json
jq -c . "$out" >"$tmp/h/history.after"
eval "exec ${load[1]}>&-"
exec {load_in}>&-
answer # what was in doubt is settled
wait "$load_pid" || fail "the load ended with $?: $(tail -n 5 "$tmp/load.err")"
stop_node a

step "everything is there, once"
expect_exit 0 flynode check --state "$tmp/a/state"
audit
printf '%s: crowd %s\n%s: load  %s\n%s: audit %s\n' "$script" "$(cat "$tmp/crowd")" \
    "$script" "$counters" "$script" "$(cat "$out")"
expect_json '.findings == 0 and .acknowledged > 0'
grep -q " node\.descriptors .*limit=$descriptors " "$tmp/a/log" || fail "the limit was not told"
refuse_text "$tmp/a/log" journal.failed
cp "$tmp/crowd" "$out"
expect_json '.turned_away > 0 and .greeted > 0'
