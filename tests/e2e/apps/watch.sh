#!/bin/bash
# A deploy survives the loss of its edge and of the coordinator, and changed secrets need a second host.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

app=$tmp/shop
scopes=regions,launch,run,read,destroy,exec
declare -A ports
start() { start_member "$1" --host --host-cores 4 --vm-ports "${ports[$1]}"; }
two_hosts() {
    flyrpc rpc call --json fly.v1.Edge/Machines '{}' | jq -e '[.machines[].programs] == [true, true]' >/dev/null
}
rolls_out() { flyrpc apps --json | jq -e '.[0].state == "updating"' >/dev/null; }
# Lets the replicas listen. A replica that moves to the other host waits again.
deploy_ends() {
    local id
    for id in $(flyrpc list --json --timeout 2s 2>/dev/null | jq -r '.[].id' 2>/dev/null); do
        flyrpc exec "$id" --timeout 2s -- touch /dev/shm/listen >/dev/null 2>&1 </dev/null
    done
    ! kill -0 "$client" 2>/dev/null
}

cluster_init a --region SIN
take_vm_ports
ports[a]=$vm_ports
start a
cluster_join b --roles peer,edge --region SIN
take_vm_ports
ports[b]=$vm_ports
start b
use_edges "$scopes" a b
wait_for 60 "both hosts" two_hosts
mkdir "$app"
echo 'web: python3 -m http.server 8080' >"$app/Procfile"
expect_exit 0 flyrpc deploy "$app" --disk 10MB --memory 100MB --secret KEY=1
# No rollout can end before the script allows it.
echo 'web: until [ -e /dev/shm/listen ]; do sleep 0.2; done; exec python3 -m http.server 8080' >"$app/Procfile"

for pair in a:b b:a; do
    victim=${pair%:*}
    step "node $victim dies during a rollout"
    use_edges "$scopes" "$victim" "${pair#*:}"
    flyrpc deploy "$app" --env "VICTIM=$victim" --health-start-period 10m --json >"$tmp/result" 2>"$tmp/said" &
    client=$!
    wait_for 60 "the rollout" rolls_out
    kill9_node "$victim"
    kill -0 "$client" || fail "the deploy ended before the node died: $(cat "$tmp/said")"
    wait_for 120 "the end of the deploy" deploy_ends
    wait "$client" || fail "$(cat "$tmp/said")"
    expect_exit 0 flyrpc env list shop
    expect_text "$out" "VICTIM=$victim"
    expect_exit 75 flyrpc secrets set shop KEY=2
    expect_text "$err" "two hosts"
    start "$victim"
    for edge in a b; do
        use_edges "$scopes" "$edge"
        wait_for 60 "node $edge to see both nodes" members_are alive a b
    done
done

expect_exit 0 flyrpc apps destroy shop
stop_node b
stop_node a
