#!/bin/bash
# A copy of a state directory, and a cluster with the same keys, run beside their original on one kernel, and spare its
# processes. With FLY_OLD_BIN, the original runs that release. Root only.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

scopes=regions,launch,run,exec,read,destroy,watch
launch() {
    expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --disk 20MB --wait --json -- sleep 100000
    vm=$(json_get .id)
}
program_of() { cat "$(vms_of "$1")/$vm/bundle/pid"; }
runs_its_own() { process_mark "$(program_of "$1")" >/dev/null && [ "$(program_of "$1")" != "$original" ]; }
has_host() { flyrpc machines --json | grep >/dev/null '"host":{'; }
expect_original() { expect_equal "$(process_mark "$original")" "$mark" "the original's program"; }

PATH=${FLY_OLD_BIN:+$FLY_OLD_BIN:}$PATH start_node a --host --region SIN --names off
use a $scopes
launch
original_vm=$vm
original=$(program_of a)
mark=$(process_mark "$original") || fail "the program does not run"

step "a copy starts and ends its own program for the same VM"
stop_node a
mkdir "$tmp/copy"
cp -a "$tmp/a/state" "$tmp/copy/state"
take_vm_ports
FLYNODE_VM_PORTS=$vm_ports start_node copy --host --region SIN --names off
use copy $scopes
wait_for 60 "the copy's program" runs_its_own copy
expect_original
expect_exit 0 flyrpc destroy "$vm" --yes
wait_for 60 "the copy's VM to go" nothing_left copy
expect_original
stop_node copy

step "a cluster with the same keys has other ids"
cluster_init b --keys "$tmp/a/state" --region SIN
start_member b --host --names off
use_edges $scopes b
wait_for 30 "the host" has_host
launch
[ "$vm" != "$original_vm" ] || fail "both clusters have the VM $vm"
expect_exit 0 flyrpc destroy "$vm" --yes
wait_for 60 "its VM to go" nothing_left b
expect_original
stop_node b
unset FLYRPC_EDGE FLYRPC_CA

step "the original replaces a killed keeper, and leaves no cgroup"
vm=$original_vm
start_node a --host --region SIN --names off
use a $scopes
expect_original
kill -KILL "$(cat "$(vms_of a)/$vm/lock")"
wait_for 60 "a new program" runs_its_own a
expect_exit 0 flyrpc destroy "$vm" --yes
wait_for 60 "the VM to go" nothing_left a
expect_equal "$(find /sys/fs/cgroup -name "fly-$vm*")" "" "the cgroups that are left"
