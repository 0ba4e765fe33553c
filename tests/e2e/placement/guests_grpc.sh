#!/bin/bash
# A gRPC client names a guest, offers a machine, takes it over and moves a booking. Each user pays for their own time.
# Labels: slow no-asan cost=5
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/clock.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/held.sh"

printf '%s\n' name,region,cores,memory_gb m1,SIN,4,8 >"$tmp/a.csv"
free_port
grpc=127.0.0.1:$port
set_clock 0
cluster_init a
start() { shifted start_member a --machines "$tmp/a.csv" --grpc "$grpc"; }
start
use_edges regions,launch,read,destroy,admin,watch a
# lasting USER [SCOPES] - a token that outlives the hours that pass
lasting() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope "${2:-launch,read,destroy,watch}" --ttl 1d </dev/null; }
declare -A tokens=([ana]=$(lasting ana) [ben]=$(lasting ben))
as() { FLYRPC_TOKEN=${tokens[$1]} shifted flyrpc "${@:2}"; }
calls() { FLYRPC_TOKEN=${tokens[$1]} python3 "$root/tests/e2e/lib/edge_call.py" grpc "$grpc" "${@:2}"; }
changes() { calls "$1" ChangeAccess "{\"vm\": \"$vm\", \"change\": \"ACCESS_CHANGE_$2\", \"user\": \"$3\"}"; }
machine='"whole_machine": true, "candidates": ["m1"]'
is_ready() { run calls ana List "{}" && [ "$code" = 0 ]; }
pass_to() { stop_node a && set_clock "$1" "$1" && start && wait_for 60 "the edge" is_ready; }
make_stubs
wait_for 60 "the cluster's version" has_usage

step "guests and offers are the owner's"
expect_exit 0 as ana reserve m1 --ttl 8h --json
vm=$(json_get .id)
expect_exit 0 changes ana ALLOWED ben
expect_json '.vm.guests == "ben"'
expect_exit 1 changes ben OFFERED ben
expect_text "$err" PERMISSION_DENIED
expect_exit 1 calls ben Launch "{$machine, \"take\": true}"
expect_text "$err" FAILED_PRECONDITION
expect_exit 0 changes ana OFFERED ben
expect_exit 0 calls ben List '{"shared_with": "ben"}'
expect_json '.vms | map(.offeredTo) == ["ben"]'

step "the offer is taken an hour later, and the machine is released after two more"
pass_to 3600
expect_exit 0 calls ben Launch "{$machine, \"take\": true}"
expect_json ".vm | .subject == \"ben\" and .continues == \"$vm\" and .guests == null"
pass_to 10800
expect_exit 0 as ben destroy m1
expect_exit 0 as ana usage --json
expect_json '.rows | map({(.name): (.machine_hours * 10 | round)}) | add == {"ana": 10, "ben": 20}'

step "a move"
expect_exit 0 as ana reserve m1 --name class --at +24h --ttl 1h --json
starts_s=$(($(date +%s) + 30 * 3600))
expect_exit 0 calls ana Launch "{$machine, \"moves\": \"$(json_get .id)\", \"starts_at_ms\": ${starts_s}000, \"ttl_s\": 60}"
expect_json ".vm | .name == \"class\" and .startsAtMs == \"${starts_s}000\""
