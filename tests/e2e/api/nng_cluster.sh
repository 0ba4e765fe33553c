#!/bin/bash
# Stock nng clients with the installed .proto files: regions, candidates, launch and events. And placement calls
# between nodes over libnng.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs nngcat python3:msgpack

expect_exit 0 cmake --install "$FLY_BIN/.." --component dev --prefix "$tmp/usr"
printf '%s\n' name,region,cores,memory_gb big,SIN,4096,4096 small,SIN,2,64 far,NRT,64,64 >"$tmp/machines.csv"
free_port
export PROTO=$tmp/usr/share/flylight/proto EDGE=tcp://127.0.0.1:$port EVENTS=ipc://$tmp/events
free_port
status=127.0.0.1:$port
start_edge() { start_member edge --roles edge --nng "${EDGE#tcp://}" --events-pub "$EVENTS" --status "$status" "$@"; }
# shellcheck source=/dev/null
. <(sed -n '/^pb()/,/^}/p' "$root/client/examples/nng/tour.sh")
cd "$tmp" || exit 1

cluster_init peer
start_member peer --roles peer --machines "$tmp/machines.csv"
cluster_join edge
start_edge
use_edges regions,launch,read,destroy,watch edge
wait_for 30 "the machines" flyrpc candidates --region SIN --cores 1 --memory 1 >/dev/null

launch() { expect_exit 0 flyrpc launch --memory 100MB --cores 1 --timeout 60s --json "$@"; }
metric() { curl -sS "http://$status/metrics" | awk -v name="$1" '$1 == name { print $2 }'; }
metric_is() { test "$(metric "$1")" "${@:2}"; }
calls() { metric_is "flynode_placement_calls_total{transport=\"$1\"}" "${@:2}" 2>/dev/null; }
logged() { [ "$(grep -c " $1 " "$tmp/edge/log")" -ge "$2" ]; }
# unpack FILE - prints the topic and the map of a published event as JSON
unpack() {
    python3 -c 'import json, msgpack, sys
topic, _, body = open(sys.argv[1], "rb").read().partition(b" ")
print(json.dumps({"topic": topic.decode(), "event": msgpack.unpackb(body)}))' "$1"
}
# subscribed TOPIC - whether a new SUB socket has received the event of a launch in NRT
subscribed() {
    [ -n "${subscriber:-}" ] || { nngcat --sub --dial "$EVENTS" --subscribe "$1" --count 1 --raw >event & subscriber=$!; }
    launch --region NRT
    expect_exit 0 flyrpc destroy "$(json_get .id)"
    ! kill -0 "$subscriber" 2>/dev/null && subscriber= && [ -s event ]
}

step "nngcat and protoc: regions, candidates, launch and both kinds of subscription"
wait_for 30 "the libnng link" logged placement.connected 1
expect_exit 0 bash "$root/client/examples/nng/tour.sh"
expect_text "$out" Singapore
expect_text "$out" 'machine: "big"'
expect_text "$out" EVENT_VM_STARTED
expect_exit 0 flyrpc history --json
published=$(unpack event)
expect_equal "$(jq -r .topic <<<"$published")" vm_started.SIN
expect_equal "$(jq -c .event <<<"$published")" "$(jq -sc 'flatten | map(select(.type == "vm_started"))[0]' "$out")"
call Launch 'region: "SIN" cores: 1 memory_bytes: 1000000000' 2>"$err" && fail "an empty key was accepted"
expect_text "$err" "send a UUID"

step "libnng carried the placement call"
wait_for 30 "the metric" calls nng -ge 1
calls socket -eq 0 || fail "a placement call used the ordinary link"

step "the PUB socket filters by topic, and survives subscribers that break their greeting"
expect_equal "$(stat -c %a events)" 660
python3 -c 'import socket, sys
for i in range(300):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(sys.argv[1])
        try:
            s.send(b"\0SP\0\0\x21\0\0 and garbage"[:i % 20])
        except OSError:
            pass' "$tmp/events" || fail "the socket refused a connection"
wait_for 30 "an event" subscribed vm_destroyed.NRT
expect_equal "$(unpack event | jq -r .event.type)" vm_destroyed

step "Edge/Events checks its input, waits, and ends with the cursor"
FLYRPC_TOKEN=$(token_of peer read) call Events '' 2>"$err" && fail "a token without the scope watch got events"
expect_text "$err" "status: 7"
call Events 'since: "nonsense"' 2>"$err" && fail "a bad cursor was accepted"
expect_text "$err" "status: 3"
since=$(call Events '' | sed 's/^cursor:/since:/')
call Events "$since region: 'sin' types: EVENT_MACHINE_CORDONED wait_ms: 50" >"$out" || fail "no reply"
expect_equal "$(cut -d ' ' -f 1 "$out")" cursor:
call Events "$since region: 'sin' types: EVENT_VM_STARTED" >waited &
waiter=$!
wait_for 30 "the call to wait" metric_is flynode_watchers -eq 1
launch --region NRT --name filtered
launch --region SIN --name awaited
wait "$waiter" || fail "the waiting call failed"
expect_equal "$(grep name: waited)" '  name: "awaited"'

step "flyrpc watch over nng: every event once and in order, across a restart of the edge"
cursor=$(call Events '' | cut -d '"' -f 2)
flyrpc watch --addr "nng+$EDGE" --json --since "$cursor" >watched 2>watch.err </dev/null &
watcher=$!
wait_for 30 "the watcher to connect" metric_is flynode_watchers -eq 1
launch --region SIN --count 300
kill -KILL "${node_pid[edge]}"
node_ended edge
[ -S events ] || fail "no stale socket to replace"
start_edge
launch --region SIN --count 300 --name last
has_all() { [ "$(grep -c vm_started watched)" -ge 600 ]; }
wait_for 60 "all events" has_all
kill "$watcher"
wait "$watcher"
expect_exit 0 jq -se 'map(.seq) | . == [range(.[0]; .[0] + length)]' watched
wait_for 30 "an event from the restarted edge" subscribed vm_

step "a cursor of another log yields a snapshot in several replies"
lost=${cursor%%:*}:0000000000000001:5
call Events "since: '$lost'" >"$out" || fail "no snapshot"
expect_text "$out" "reset_continues: true"
flyrpc watch --json --since "$lost" >expected 2>/dev/null </dev/null &
direct=$!
flyrpc watch --addr "nng+$EDGE" --json --since "$lost" >watched 2>watch.err </dev/null &
watcher=$!
same() {
    [ "$(grep -o '"last"' watched | wc -l)" -eq 300 ] &&
        [ "$(jq -c 'del(.reason)' watched)" = "$(jq -c 'del(.reason)' expected)" ]
}
wait_for 30 "the same snapshot as the stream's" same
kill "$watcher" "$direct"
wait "$watcher" "$direct"

step "the libnng link returns after a restart of the owner"
before=$(grep -c ' placement.connected ' "$tmp/edge/log")
stop_node peer
start_member peer --roles peer --machines "$tmp/machines.csv"
wait_for 30 "the libnng link" logged placement.connected $((before + 1))
launch --region SIN

step "settings"
echo precious >file
for row in "--events-pub tcp://127.0.0.1:1|absolute path" "--events-pub $EVENTS|in use" \
    "--events-pub ipc://$tmp/file|in use" "--events-pub ipc://$tmp/no/events|No such file"; do
    # shellcheck disable=SC2086
    run flynode dev --state "$tmp/dev" --rpc "ipc://$tmp/rpc" --http off --machines "$tmp/machines.csv" ${row%|*}
    [ "$code" -ne 0 ] || fail "${row%|*} was accepted"
    expect_text "$err" "${row#*|}"
done
expect_equal "$(<file)" precious
stop_node edge
[ ! -e events ] || fail "the socket was left behind"
expect_exit 64 flynode run --state "$tmp/edge/state" --placement-transport udp
start_edge --placement-transport socket
launch --region SIN
wait_for 30 "the metric" calls socket -ge 1
calls nng -eq 0 || fail "libnng was used"
stop_node edge
stop_node peer
