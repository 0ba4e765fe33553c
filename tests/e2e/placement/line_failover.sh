#!/bin/bash
# Eight waiters get one machine in order, although the node that keeps the line is killed, returns and hangs.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"

edges=(e1 e2 e3)
write_rows 1
cluster_init p
start_member p --roles peer --machines "$file"
for name in "${edges[@]}"; do
    cluster_join "$name" --roles edge
    start_member "$name" --roles edge
done
use_edges launch,read,destroy,watch "${edges[@]}"
wait_for 30 "all nodes" members_are alive p "${edges[@]}"
settles 1
expect_exit 0 flyrpc rpc call fly.v1.Line/List '{}'
acting=$(json_get .node)
mapfile -t others < <(printf '%s\n' "${edges[@]}" | grep -vx "$acting")

step "eight waiters, on all edges"
expect_exit 0 flyrpc reserve --json
vm=$(json_get .id)
for i in {1..8}; do
    FLYRPC_ADDR=127.0.0.1:${node_port[${edges[i % 3]}]} waits "w$i" reserve --json
done
use_edges launch,read,destroy,admin,watch "${others[@]}"
expect_line w{1..8}

# serve NUMBER... - releases the machine for each waiter in turn. A wrong waiter would keep it.
serve() {
    local i
    for i in "$@"; do
        expect_exit 0 flyrpc destroy "$vm" --yes --timeout 30s
        is_served "w$i"
    done
}
serve 1

step "the acting node is killed, and the machine is released before the others know"
kill9_node "$acting"
serve 2 3

step "it returns, and takes the line over again"
start_member "$acting" --roles edge
serve 4 5

step "it hangs"
is_acting() { run flyrpc rpc call fly.v1.Line/List '{}' && [ "$(json_get .node)" = "$1" ]; }
wait_for 30 "$acting to keep the line" is_acting "$acting"
freeze "$acting"
serve 6 7
thaw "$acting"
serve 8
wait_for 30 "an empty line" line_is

step "nobody can reach it, although it gossips: launches go on without the line"
stop_node "$acting"
start_member "$acting" --roles edge --rpc "127.0.0.2:${node_port[$acting]}" --advertise 127.0.0.1
has_no_line() { run flyrpc list --waiting --timeout 2s && [ "$code" = 75 ]; }
wait_for 60 "the line to be unreachable" has_no_line
for scopes in launch,watch launch; do
    FLYRPC_TOKEN=$(user_token ana "$scopes") flyrpc reserve --wait-for-room 10m --json >"$tmp/w9.out" 2>"$tmp/w9.err" &
    waiter_pid[w9]=$!
    wait_for 30 "the launch to wait" grep -q "waiting for room" "$tmp/w9.err"
    serve 9
    refuse_text "$tmp/w9.err" position
    : >"$tmp/w9.err"
done
expect_exit 0 flyrpc destroy "$vm" --yes
expect_exit 0 flyrpc reserve
