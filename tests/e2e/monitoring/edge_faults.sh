#!/bin/bash
# An edge whose proxy hangs or has no port, or that cannot reach a host, makes an app degraded, and its checks leave the
# app asleep. A node that keeps restarting still ends a start that never does. Two hosts; about five minutes.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
needs nft python3
call_s=$((3 * call_s))

app_is() { sleep 1 && at "$home" flyrpc apps show "$1" --json >"$out" 2>"$err" </dev/null && jq -e "$2" "$out" >/dev/null; }
is_degraded() { app_is nap ".health == \"degraded\" and (.cause | contains(\"$1\"))"; }
recovers() { wait_for 90 "the recovery" app_is nap '.health == "healthy"'; }
# signal_proxy SIGNAL - of the other edge
signal_proxy() {
    local pid
    for pid in $(ip netns pids "$(space "$edge")"); do
        [ "$(cat "/proc/$pid/comm" 2>/dev/null)" != haproxy ] || kill "-$1" "$pid" 2>/dev/null
    done
}
# kill_node HOST
kill_node() {
    kill -KILL "${node_pid[h$1]}"
    wait_for 60 "node $1 to exit" test ! -e "/proc/${node_pid[h$1]}/exe"
}
# restart_until COMMAND... - the node runs for about 15 s at a time, less than any of the limits
restart_until() {
    local until=$((SECONDS + 15))
    while [ "$SECONDS" -lt "$until" ]; do
        "$@" && return
        sleep 1
    done
    kill_node "$home"
    start_host "$home"
    return 1
}

step "two hosts, and an app that sleeps"
app_hosts_up 2
mkdir "$tmp/nap" "$tmp/shop"
echo hello >"$tmp/nap/index.html"
expect_exit 0 fly deploy "$tmp/nap" --sleep 10s --json
stable=$(json_get .port)
expect_exit 0 fly ps nap --json
home=$(json_get '.[0].machine | .[4:5]')
edge=$((3 - home))
wait_for 120 "the app to sleep" app_is nap '.state == "sleeping" and .health == "healthy"'

step "a firewall keeps the other edge from the host's node"
expect_exit 0 at "$edge" nft "add table inet cut; add chain inet cut out { type filter hook output priority 0; };
    add rule inet cut out ip daddr 10.74.0.$home tcp dport 7401 reject"
cut_off[$edge]=1
wait_for 90 "the finding" is_degraded "edge host$edge cannot reach the replicas of port $stable on host$home"
expect_exit 0 at "$edge" nft delete table inet cut
cut_off=()
recovers

step "the other edge's proxy hangs"
signal_proxy STOP
wait_for 90 "the finding" is_degraded "edge host$edge cannot serve port 7480: its HAProxy does not answer"
expect_exit 1 at "$home" flyrpc doctor
expect_text "$out" "nap: edge host$edge cannot serve port 7480"
signal_proxy KILL
recovers

step "another program has the proxy's port"
kill_node "$edge"
signal_proxy KILL
wait_for 30 "a free port" eval '[ -z "$(at "$edge" ss -Hltn "sport = :7480")" ]'
nsenter --net="/run/netns/$(space "$edge")" python3 "$root/tests/e2e/lib/ports_client.py" occupy 0.0.0.0 7480 tcp >"$tmp/taken" &
occupier=$!
wait_for 30 "the other program" test -s "$tmp/taken"
start_host "$edge"
wait_for 90 "the finding" is_degraded "edge host$edge cannot serve port 7480: another program is using it"
kill "$occupier"
recovers
expect_json '.state == "sleeping"'
refuse_text <(fly logs nap) waking

step "a start that never ends is reported, although its node keeps restarting"
expect_exit 0 fly apps destroy nap
kill_node "$edge"
cat >"$tmp/shop/run.sh" <<'SH'
while [ -e /data/lock ] || [ -n "$STUCK" ]; do sleep 1; done
python3 -m http.server 8080 &
echo $! >/data/pid
wait $!
SH
has_one_host() { at "$home" flyrpc members --json | jq -e 'map(select(.state == "alive")) | length == 1' >/dev/null; }
wait_for 60 "the loss of the other host" has_one_host
expect_exit 0 at "$home" flyrpc deploy "$tmp/shop" --port 8080 --stop-timeout 1s -- sh run.sh
# shellcheck disable=SC2016
run at "$home" flyrpc exec shop -- sh -c 'touch /data/lock; kill -9 "$(cat /data/pid)"'
wait_for 120 "the finding" restart_until app_is shop '.cause | contains("down for more than 40 s")'

step "so is a first deploy that never becomes healthy"
expect_exit 0 at "$home" flyrpc deploy "$tmp/shop" --name stuck --port 8080 --stop-timeout 1s --env STUCK=1 \
    --timeout 30s --detach -- sh run.sh
wait_for 180 "the deploy to fail" restart_until grep -q 'app=stuck.*within 30 s' "$tmp/h$home/log"
