#!/bin/bash
# doctor names an external etcd that is full or down, and members whose disks are full. It advises no rescue for them.
# Labels: slow cost=40 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/etcd.sh"

fills() { curl -s -d @"$tmp/put.json" "$etcd_urls/v3/kv/put" >"$out" && grep -q 'space exceeded' "$out"; }
lacks_quorum() { has_finding quorum_lost && grep -q "$1" "$out"; }

step "an external etcd reaches its quota"
etcd_make 1
etcd_options=(--quota-backend-bytes 600000)
etcd_start 0
peer_arguments=(--etcd "$etcd_urls")
three_peers
expect_exit 0 launch
printf '{"key": "b3RoZXI=", "value": "%s"}' "$(head -c 150000 /dev/zero | base64 -w 0)" >"$tmp/put.json"
wait_for 30 "the quota" fills
expect_exit 75 launch --timeout 3s
wait_for 30 "doctor to name the cause" has_finding store_full
refuse_text "$out" rescue

step "it gets room again"
etcd_stop 0
etcd_options=()
etcd_start 0
wait_for 30 "the alarm to end" curl -fs -o "$out" -d '{"action": "GET"}' "$etcd_urls/v3/maintenance/alarm"
curl -fs -o /dev/null -d "$(json_get '.alarms[0] + {action: "DEACTIVATE"} | tojson')" "$etcd_urls/v3/maintenance/alarm"
wait_for 60 "the finding to end" lacks_finding store_full
expect_exit 0 launch --timeout 30s

step "it is down"
etcd_kill 0
wait_for 30 "doctor to name the external etcd" lacks_quorum "external etcd does not answer"
refuse_text "$out" rescue
