#!/bin/bash
# --keep-on-failure and destroy --force, through an edge that does not lead the machines' slice.
# Labels: slow cost=5
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/dash.sh"

write_rows 2
cluster_init p1 --roles-for-join edge,dash
start_member p1 --roles peer --machines "$file"
free_port
dash_url=http://127.0.0.1:$port
cluster_join e --roles edge,dash
start_member e --roles edge,dash --http "${dash_url#*//}"
use_edges regions,launch,read,destroy,watch,admin e
settles 2
ana=$(user_token ana)
ben=$(user_token ben)

vms_are() { run flyrpc list --json && jq -e "$1" "$out" >/dev/null; }
expect_vms() { vms_are "$1" || fail "the VMs do not match $1"; }
LEFT='(.ends_at | sub("\\..*"; "Z") | fromdate) - now'

step "a failed command's machines stay, also through a restart"
FLYRPC_TOKEN=$ana expect_exit 3 flyrpc reserve --count 2 --label kept --lease 5s --keep-on-failure 2h -- sh -c 'exit 3'
expect_text "$err" "m2 (10.9.0.2) is yours until"
kill9_node p1
start_member p1 --roles peer --machines "$file"
wait_for 60 "the kept VMs" vms_are "length == 2 and all(.[]; .reserved and (.held | not) and $LEFT > 7000)"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy --label kept --yes

step "they end with their time"
expect_exit 139 flyrpc reserve --keep-on-failure 2s -- sh -c 'ulimit -c 0; kill -SEGV $$'
expect_text "$err" "the reservation stays"
wait_for 30 "the end" vms_are 'length == 0'

step "success, a cancellation and the total time keep nothing"
expect_exit 0 flyrpc reserve --keep-on-failure 2h -- true
expect_exit 130 flyrpc reserve --keep-on-failure 2h -- sh -c 'exit 130'
expect_exit 1 bash -c 'exec flyrpc reserve --keep-on-failure 2h -- sh -c "trap \"exit 1\" TERM; kill $$; sleep 1000 & wait"'
expect_exit 124 flyrpc reserve --ttl 3s --keep-on-failure 2h --name endless -- sleep 1000
expect_exit 0 flyrpc reserve --ttl 30s --name quick -- true
ended_as() { run flyrpc status "$1" --json && jq -e --arg cause "$2" '.end_cause == $cause' "$out" >/dev/null; }
wait_for 30 "an expiry in the history" ended_as endless expired
wait_for 30 "a release in the history" ended_as quick released
expect_exit 64 flyrpc reserve --keep-on-failure 2h
expect_exit 64 flyrpc reserve --keep-on-failure 0s -- false
expect_vms 'length == 0'

step "nor does a command that fails after a destroy"
expect_exit 1 flyrpc reserve --keep-on-failure 2h -- sh -c 'flyrpc destroy --yes $FLY_VM; exit 1'
expect_vms 'length == 0'

step "the quota shortens the time"
expect_exit 0 flyrpc users quota set ben --ttl 10m
FLYRPC_TOKEN=$ben expect_exit 1 flyrpc reserve --name short --keep-on-failure 2h -- false
expect_vms "length == 1 and (.[0] | $LEFT | . > 400 and . <= 600)"
FLYRPC_TOKEN=$ben expect_exit 0 flyrpc destroy short --force --yes
refuse_text "$err" "may still run"

hold_over_http() {
    FLYRPC_TOKEN=$ana dash POST /v1/vms --json '{"whole_machine": true, "lease": "1h"}'
    vm=$(json_get .vm.id)
}

step "only the owner or an admin ends a dead holder's lease"
expect_exit 0 flyrpc cluster destroy-policy everyone
hold_over_http
FLYRPC_TOKEN=$ben expect_exit 0 flyrpc destroy "$vm" --yes
expect_text "$err" "flyrpc destroy --force $vm"
FLYRPC_TOKEN=$ben expect_exit 77 flyrpc destroy "$vm" --force --yes
expect_vms 'length == 1'
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy "$vm" --force --yes
expect_text "$err" "may still run"
expect_vms 'length == 0'

step "a surviving command is killed, and learns why"
expect_exit 75 flyrpc reserve --lease 6s -- sh -c 'flyrpc destroy --force --yes --reason "on fire" $FLY_VM >/dev/null; exec sleep 1000'
expect_text "$err" "on fire"

step "HTTP"
hold_over_http
dash DELETE "/v1/vms/$vm?force=yes"
http_error 400 INVALID_ARGUMENT
dash DELETE "/v1/vms/$vm?force=true"
expect_json '.vm.state == "destroyed"'
hold_over_http
for bad in 0 soon 400d ''; do
    dash DELETE "/v1/vms/$vm/lease?keep=$bad"
    http_error 400 INVALID_ARGUMENT
done
FLYRPC_TOKEN=$ben dash DELETE "/v1/vms/$vm/lease?keep=60"
http_is 403
for time in 10m 7200; do # a repeated request changes nothing
    FLYRPC_TOKEN=$ana dash DELETE "/v1/vms/$vm/lease?keep=$time"
    expect_json ".vm | .state == \"started\" and (.held | not) and $LEFT <= 600"
done

step "a witness that is slow to end is no process of the job"
if [ -e /proc/thread-self/children ] && strace -o /dev/null true 2>/dev/null; then
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 expect_exit 0 \
        strace -f -o /dev/null -e trace=exit_group -e inject=exit_group:delay_enter=1500000 flyrpc reserve -- true
    ! grep -q "left running" "$err" || fail "the guard has reported a process"
else
    skip_part "needs strace, and a kernel that lists a process's children"
fi
stop_node e
stop_node p1
