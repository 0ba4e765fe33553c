#!/bin/bash
# Programs that run in VMs: launched, reached, read, stopped, started and destroyed through an edge.
# They go on while their node is dead.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

answers() { curl -sS --max-time 60 "$url" >"$out" 2>"$err"; }
is_silent() { ! answers; }

step "a web server runs in a VM, and answers at the address that the edge tells"
start_node a --host --region SIN
use a run,read,destroy
workload=$(pack 18903f python3 -u -m http.server 8080) # and its port
launch="{\"region\":\"SIN\",\"cores\":1,\"memory_bytes\":100000000,\"name\":\"web\",\"key\":\"$(new_key)\"}"
edge Run "{\"launch\":$launch,\"workload\":\"$workload\"}"
vm=$(json_get .vm.id)
settles '.state == "VM_STATE_STARTED" and .healthy'
url=$(json_get '"http://\(.vm.address):\(.vm.port)/"')
answers || fail "$url does not answer"
expect_text "$out" "Directory listing"

step "the same key brings the same VM; a log has what the program printed"
edge Run "{\"launch\":$launch,\"workload\":\"$workload\"}"
expect_equal "$(json_get .vm.id)" "$vm"
wait_for 30 "the log" log_has "Serving HTTP"
edge Logs "{\"vm\":\"$vm\",\"last_lines\":1}"
expect_equal "$(jq -j '.text | @base64d' "$out" | wc -l)" 1 "lines"

step "it stops and starts"
edge Want "{\"vm\":\"$vm\",\"want\":\"VM_WANT_STOP\"}"
settles '.state == "VM_STATE_STOPPED"'
is_silent || fail "it answers although it is stopped"
edge Want "{\"vm\":\"$vm\",\"want\":\"VM_WANT_RUN\"}"
settles '.state == "VM_STATE_STARTED" and .healthy and .turn == 3'
answers || fail "it does not answer again"

step "it runs on while its node is dead, and is known when that is back"
kill9_node a
answers || fail "it died with its node"
start_node a --host --region SIN
settles '.state == "VM_STATE_STARTED" and .turn == 3 and (.restarts // 0) == 0'
answers || fail "it does not answer under the new node"

step "a keeper that is killed is followed by another, and what it left ends"
sleep 100000 &
left=$!
# v2 refuses it in a folder that has limits for others below
find /sys/fs/cgroup -path "*/fly-$vm*" -name cgroup.procs -exec sh -c 'echo "$0" >"$1"' "$left" {} \; 2>/dev/null
grep -q "fly-$vm" "/proc/$left/cgroup" || fail "it is not in the VM's cgroup"
kill -KILL "$(cat "$(vms_of a)/$vm/lock")"
settles '.state == "VM_STATE_STARTED" and .restarts == 1'
! process_mark "$left" >/dev/null || fail "it is still there"
answers || fail "it does not answer again"

step "another person may neither stop nor read it"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --scope run --sub eve </dev/null) \
    run flyrpc rpc call --json fly.v1.Edge/Want "{\"vm\":\"$vm\",\"want\":\"VM_WANT_STOP\"}"
[ "$code" -ne 0 ] || fail "eve stopped it"
expect_text "$err" "admin"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --scope launch </dev/null) \
    run flyrpc rpc call --json fly.v1.Edge/Run "{\"launch\":$launch,\"workload\":\"$workload\"}"
expect_text "$err" "lacks scope run"

step "a raw call stores no credential in a health check"
checked=$(pack 18903f22012fa2010b1209436f6f6b69653a2061 sleep 1000) # a port, the path "/" and the header "Cookie: a"
run flyrpc rpc call --json fly.v1.Edge/Run "{\"launch\":$(jq -c --arg key "$(new_key)" '.key = $key' <<<"$launch"),\"workload\":\"$checked\"}"
expect_text "$err" "would be stored unencrypted"

step "where nothing can run, the refusal names a region that can"
elsewhere=$(jq -c --arg key "$(new_key)" '.region = "NRT" | .key = $key' <<<"$launch")
run flyrpc rpc call --json fly.v1.Edge/Run "{\"launch\":$elsewhere,\"workload\":\"$workload\"}"
[ "$code" -ne 0 ] || fail "it was launched in NRT"
expect_text "$err" "SIN"

step "destroyed, it leaves nothing"
edge Destroy "{\"vm\":\"$vm\"}"
wait_for 60 "the VM's end" nothing_left a
is_silent || fail "it answers although it is destroyed"

step "a VM that is to go when it has ended does so"
launch=$(jq -c --arg key "$(new_key)" '.key = $key' <<<"$launch")
edge Run "{\"launch\":$launch,\"workload\":\"$(pack 3801 true)\"}"
vm=$(json_get .vm.id)
settles '.state == "VM_STATE_DESTROYED"'
wait_for 60 "the VM's end" nothing_left a
stop_node a
