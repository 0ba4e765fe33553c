#!/bin/bash
# A node's restart moves no replica and cuts no stream. A host's orderly shutdown moves replicas first, so that no request
# fails. After a host's sudden death, the proxy ends the streams that it served.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"

replicas() { fly list --name shop --json | jq -r 'map(.node + "/" + .id) | sort | join(" ")'; }
get() { at 1 curl -sfN -H 'Host: shop.localhost' "http://127.0.0.1:7480/$1"; }
answers() { get '' >/dev/null; }
streams_are() { [ "$(get count)" = "$1" ]; }
has_ended() { ! kill -0 "$1" 2>/dev/null; }
is_dead() { at 1 flyrpc members --json | jq -e 'any(.name == "host2" and .state != "alive")' >/dev/null; }
requests_over() { [ "$(wc -l <"$tmp/shop.requests")" -gt "$1" ]; }
more_requests() { wait_for 30 "more requests" requests_over $(($(wc -l <"$tmp/shop.requests") + $1)); }
open_stream() {
    call_s=600 get events >/dev/null &
    stream=$!
    wait_for 30 "the stream" streams_are 1
}

step "one replica on host 2, and visitors at host 1"
app_hosts_up 2
mkdir "$tmp/shop"
cp "$root/tests/e2e/lib/traffic.py" "$tmp/shop"
expect_exit 0 at 1 flyrpc cordon host1
expect_exit 0 fly deploy "$tmp/shop" --port 8080 --memory 100MB --disk 20MB --stop-timeout 2s -- python3 traffic.py serve
expect_exit 0 at 1 flyrpc uncordon host1
before=$(replicas)
[[ $before == host2/* ]] || fail "the replica is $before"
wait_for 30 "the app to answer" answers
touch "$tmp/shop.requests"
call_s=600 at 1 python3 "$root/tests/bench/visitors.py" shop "$tmp" &
visitors=$!
open_stream

step "a restart of the node moves nothing"
kill -TERM "${node_pid[h2]}"
wait_for 30 "the node to exit" has_ended "${node_pid[h2]}"
wait_for 30 "host 1 to notice" is_dead
more_requests 20 # a node that stays away for long loses its replicas
start_host 2
has_replicas() { [ -n "$(replicas)" ]; }
wait_for 30 "host 1 to reach host 2" has_replicas
expect_equal "$(replicas)" "$before" "the replicas"
streams_are 1 || fail "the stream was cut"
refuse_text "$tmp/h2/log" node.evacuating

step "a shutdown moves the replica before it stops"
expect_exit 0 "$root/deploy/stop-vms" --evacuate "$tmp/home2/state"
expect_text "$tmp/h2/log" "no replica is left that can move"
[[ $(replicas) == host1/* ]] || fail "the replicas are $(replicas)"
expect_exit 0 "$root/deploy/stop-vms" "$tmp/home2/state"
more_requests 20
touch "$tmp/enough"
wait "$visitors" || fail "the visitors' script failed"
! grep ' 0$' "$tmp/shop.requests" >"$out" || fail "requests failed"

step "after --resume, the host accepts replicas again"
expect_exit 0 "$root/deploy/stop-vms" --resume "$tmp/home2/state"
expect_exit 0 at 1 flyrpc cordon host1
expect_exit 0 fly scale shop 0
expect_exit 0 fly scale shop 1
[[ $(replicas) == host2/* ]] || fail "the replicas are $(replicas)"

step "a shutdown does not wait for a replica that no other host can take"
expect_exit 0 "$root/deploy/stop-vms" --evacuate "$tmp/home2/state"
expect_exit 0 "$root/deploy/stop-vms" --resume "$tmp/home2/state"
refuse_text "$tmp/h2/log" "not replaced in time"
expect_exit 0 at 1 flyrpc uncordon host1

step "after a power cut, the stream ends and the app answers from the other host"
wait_for 30 "the app to answer" answers
open_stream
power_off 2
wait_for 60 "the proxy to end the stream" has_ended "$stream"
wait_for 60 "the app to answer" answers

step "an app without a replica answers 503, unless it is meant to have none"
status_is() { [ "$(at 1 curl -s -o /dev/null -w '%{http_code}' -H 'Host: shop.localhost' http://127.0.0.1:7480/)" = "$1" ]; }
expect_exit 0 at 1 flyrpc slice forget "$(ls "$tmp/home2/state/slices")" --yes
wait_for 60 "the app to answer" answers
expect_exit 0 "$root/deploy/stop-vms" "$tmp/home1/state"
before=$(replicas)
expect_exit 0 fly destroy "${before#*/}"
has_successor() { [[ $(replicas) == host1/* && $(replicas) != "$before" ]]; }
wait_for 30 "a replica that cannot start" has_successor
status_is 503 || fail "the edge does not answer 503"
expect_exit 0 fly scale shop 0
wait_for 30 "the edge to answer 404" status_is 404
