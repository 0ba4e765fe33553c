#!/bin/bash
# Three peers reboot in order, and are then all replaced twice. A stock gRPC client with keys and a retry policy notices
# nothing: no call fails, no allocation changes, and its watcher ends equal to the list.
# Labels: slow no-asan cost=150
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/file_peers.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/clock.sh"

set_clock 0
for program in flynode flyrpc; do
    printf '#!/bin/sh\nLD_PRELOAD=%s FLY_CLOCK_FILE=%s exec %s "$@"\n' "$FLY_BIN/fly_clock.so" \
        "$tmp/clock-offsets" "$FLY_BIN/$program" >"$tmp/tools/$program"
    chmod +x "$tmp/tools/$program"
done

order() {
    { echo "$1" >&"$orders" && read -r -t "$call_s" launches <&"$answers"; } ||
        fail "the client has failed: $(cat "$tmp/client.log")"
}
# replace OLD NEW
replace() {
    step "$2 replaces $1"
    add_peer "$2"
    drop_peer "$1"
    expect_exit 0 flyrpc machines remove "$1" --yes --json
    expect_json '.retired_slice != null'
    node_ended "$1"
    wait_for 120 "replicated slices" is_replicated
    order launch
    order compare
}

make_stubs
for name in {a,b,c}{1,2,3}; do
    free_port
    grpc_port[$name]=$port
done
file_peers 60 a1 a2 a3
first=$(home_slice a1)
ports=$(for name in {a,b,c}{1,2,3}; do echo "${grpc_port[$name]}"; done)
mkfifo "$tmp/orders" "$tmp/answers"
# shellcheck disable=SC2086
python3 "$root/tests/e2e/lib/steady_client.py" $ports <"$tmp/orders" >"$tmp/answers" 2>"$tmp/client.log" &
exec {orders}>"$tmp/orders" {answers}<"$tmp/answers"
trap '' PIPE
order launch

for name in a1 a2 a3; do
    step "$name reboots"
    stop_node "$name"
    order launch
    order compare
    start_peer "$name"
    wait_for 120 "replicated slices" is_replicated
    order launch
done

for i in 1 2 3; do replace "a$i" "b$i"; done

step "the old allocations end, and a day later only the slice of the text keys is left"
order release
wait_for 60 "the machines to move" slices_are 'map(select(.retired).machines) == [0, 0, 0]'
set_clock 90000 90000
wait_for 180 "two slices to be forgotten" slices_are "map(select(.retired).slice) == [\"$first\"]"
wait_for 120 "replicated slices" is_replicated
settles 60
order launch

for i in 1 2 3; do replace "b$i" "c$i"; done
step "$launches launches"
