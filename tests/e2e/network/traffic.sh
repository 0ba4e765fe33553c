#!/bin/bash
# Traffic by proxy and by link, on one host and between two: callers' addresses, many open streams (STREAMS of
# them), visitors who leave, and which requests are retried.
# Labels: slow no-asan
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

streams=${STREAMS:-1100}
ulimit -n "$(ulimit -Hn)"
mkdir "$tmp/app"
cp "$root/tests/e2e/lib/traffic.py" "$tmp/app"

# start REGION NAME ARGUMENTS... - sets `vm`
start() {
    expect_exit 0 flyrpc launch --region "$1" --name "$2" --cores 1 --memory 200MB --dir "$tmp/app" --wait \
        --timeout 1m --json "${@:3}"
    vm=$(json_get .id)
}
replica() { start "$1" shop --port 8080 -- python3 traffic.py serve; }
no_streams() { [ "$(ask shop.localhost count)" = 200 ] && [ "$(cat "$out")" = 0 ]; }
# Each reading of the metrics clears the proxy's counters, so this makes a request of its own.
uses_far_proxy() {
    [ "$(ask shop.localhost count)" = 200 ] &&
        tell far "show stat" | awk -F, '$1 == "here" && $8 > 0 { used = 1 } END { exit !used }'
}
fatal_requests() { [ "$(cat "$tmp"/*/state/vms/*/log.0 | grep -ac "fatal request")" -eq "$1" ]; }

cluster_init near --region SIN --roles-for-join peer
start_member near --host --host-reserve 0/0 --host-cores 8 --names "$at"
cluster_join far --roles peer --region NRT
take_vm_ports
start_member far --host --host-reserve 0/0 --host-cores 8 --names-hosts "127.0.0.1:$hosts" --vm-ports "$vm_ports"
use_edges regions,launch,run,exec,read,destroy near
both() { flyrpc regions --json 2>"$err" </dev/null | jq -e 'map(.machines) | add == 2' >/dev/null; }
wait_for 30 "both hosts" both
start SIN user --link shop:8080 -- sleep 1000
user=$vm

for place in SIN:near NRT:far; do
    step "$place: neither the proxy nor a link looks like localhost"
    replica "${place%:*}"
    kept=$vm
    wait_for 30 "the proxy's address" comes_to shop.localhost 10.0.3.2
    expect_exit 0 flyrpc exec "$user" -- curl -sS http://shop:8080/
    expect_equal "$(cat "$out")" 10.0.3.2

    step "$place: $streams streams are served, and closed when their visitors leave"
    expect_exit 0 python3 "$tmp/app/traffic.py" hold 127.0.0.1 "$names" "$streams"
    expect_equal "$(cat "$out")" "$streams" "streams through the proxy"
    wait_for 60 "the end of the proxy's streams" no_streams
    expect_exit 0 flyrpc exec "$user" -- python3 traffic.py hold shop 8080 "$streams"
    expect_equal "$(cat "$out")" "$streams" "streams through the link"
    wait_for 60 "the end of the link's streams" no_streams

    if [ "${place#*:}" = far ]; then
        wait_for 30 "a request through the other host's proxy" uses_far_proxy

        step "$place: a request waits for a slow TLS handshake"
        proxies far | xargs kill -STOP
        (sleep 5; proxies far | xargs kill -CONT) &
        expect_exit 0 curl -sSf -m 60 -H "Host: shop.localhost" "http://$at/"
        wait $!
    fi

    step "$place: a request that reached the program is not retried"
    replica "${place%:*}"
    for path in close reset; do
        expect_equal "$(ask shop.localhost "$path")" 502
        expect_exit 22 curl -sf -d text -H "Host: shop.localhost" "http://$at/$path"
    done
    wait_for 30 "exactly four fatal requests" fatal_requests 4

    step "$place: a request that reached no program goes to another replica"
    freeze "${place#*:}" # the proxy does not learn of the replica's end
    keeper=$(cat "$(vms_of "${place#*:}")/$vm/lock")
    kill "$keeper"
    wait_for 60 "the keeper's end" eval '! process_mark "$keeper" >/dev/null'
    for _ in {1..40}; do
        expect_exit 0 curl -sSf -X POST -H "Host: shop.localhost" "http://$at/"
    done
    thaw "${place#*:}"
    for id in "$vm" "$kept"; do
        wait_for 60 "destroy to succeed" flyrpc destroy "$id" >"$out"
        wait_for 60 "the replica's removal" test ! -e "$(vms_of "${place#*:}")/$id"
    done
done
stop_node far

step "the proxy refuses and logs visitors beyond its limit"
stop_node near
ulimit -n 1024
start_member near --host --host-reserve 0/0 --host-cores 8 --names "$at"
wait_for 60 "the new proxy" eval '[ "$(grep -c names.serving "$tmp/near/log")" -eq 2 ]'
replica SIN
expect_exit 0 python3 "$tmp/app/traffic.py" hold 127.0.0.1 "$names" 600
wait_for 60 "the warning" grep -q "names.connection_limit.*448" "$tmp/near/log"
stop_node near
