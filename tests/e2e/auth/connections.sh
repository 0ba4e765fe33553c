#!/bin/bash
# Users who leak watches and connections are refused with the cause, while admins and nodes still get in.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
ulimit -Sn 8192 2>/dev/null || skip "needs 8,192 open files"

token() { flyrpc token create --state "$tmp/a/state" --sub "$1" --scope "regions,read,watch${2:-}" </dev/null; }
holders=()
# hold PORT KIND COUNT [TOKEN] - the outcomes are in $out
hold() {
    rm -f "$tmp/held"
    python3 "$root/tests/e2e/lib/hold_connections.py" "$@" >"$tmp/held" &
    holders+=($!)
    wait_for 120 "$3 connections" test -s "$tmp/held"
    cp "$tmp/held" "$out"
}
gets_in() { FLYRPC_TOKEN=$1 flyrpc regions >/dev/null 2>&1 </dev/null; }

cluster_init a
free_port
nng=$port
start_member a --machines "$root/data/machines.csv" --nng "127.0.0.1:$nng"
use_edges regions,launch,read,watch,admin a
expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 1 # waits until the edge has discovered the cluster
rpc=${node_port[a]} bob=$(token bob) eve=$(token eve)

step "a user has 1,024 watches, and others can still watch"
hold "$rpc" watch 1030 "$bob"
expect_json '. == {open: 1024, "the limit of 1024 watchers is reached for bob on this edge": 6}'
FLYRPC_TOKEN=$bob flyrpc watch >"$tmp/watch" 2>&1 </dev/null &
wait_for 30 "the cause" grep -qs "the limit of 1024 watchers is reached for bob" "$tmp/watch"
kill $!
hold "$rpc" watch 260 "$eve"
expect_json '. == {open: 256, "the limit of 1280 watchers is reached for all users on this edge": 4}'
hold "$rpc" watch 1 "$FLYRPC_TOKEN"
expect_json '. == {open: 1}'
kill "${holders[1]}"

step "a user's connections are limited, whichever token they have"
hold "$rpc" idle 300 "$(token bob)"
FLYRPC_TOKEN=$bob expect_exit 75 flyrpc regions
expect_text "$err" "bob has reached the limit of 1280 connections"
expect_text "$tmp/a/log" node.hello_refused
FLYRPC_TOKEN=$eve expect_exit 0 flyrpc regions

step "all users together leave room for a join, and callers without a token for admins"
hold "$rpc" idle 300 "$eve"
expect_text "$out" "has 1536 connections, and keeps the rest for admins and other nodes"
cluster_join b
hold "$rpc" idle 200
expect_text "$out" "has 1664 connections"
expect_exit 0 flyrpc token revoke --subject mallory

step "admins leave room for nodes"
hold "$rpc" idle 200 "$FLYRPC_TOKEN"
expect_text "$out" "has 1792 connections, and keeps the rest for other nodes"
start_member b --roles edge
use_edges regions,launch b
wait_for 30 "the machines of a" adds_up "$root/data/machines.csv"
expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 1

step "closed connections count no more"
kill "${holders[@]}" 2>/dev/null
use_edges regions a
wait_for 30 "bob to get in" gets_in "$bob"

step "idle sockets do not fill the nng gateway"
hold "$nng" nng 2400
expect_json '. == {open: 2400}'
FLYRPC_TOKEN=$(token bob ,launch) expect_exit 0 python3 "$root/client/examples/nng/launch.py" 127.0.0.1 "$nng" fifteen-letters
stop_node b
stop_node a
