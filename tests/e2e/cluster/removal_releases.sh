#!/bin/bash
# The removal of a healthy host copies the releases that only it stores, so that a rollback still works.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

call_s=$((10 * call_s))
has_hosts() { flyrpc machines --json 2>/dev/null </dev/null | jq -e "map(select(.programs)) | length == $1" >/dev/null; }
# deploy VERSION BYTES
deploy() {
    echo "$1" >"$tmp/app/version"
    head -c "$2" /dev/urandom >"$tmp/app/ballast"
    expect_exit 0 flyrpc deploy "$tmp/app" --name shop --stop-signal KILL --min-uptime 1s --env "WORD=word$1"
}

step "the first releases are only on the host that leaves"
mkdir "$tmp/a" "$tmp/app"
small_disk "$tmp/a" 700M || skip "nothing can be mounted here"
echo 'worker: sleep 100000' >"$tmp/app/Procfile"
cluster_init a --region SIN
start_member a
cluster_join b --roles peer,edge --region SIN
start_member b --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
wait_for 60 "the host" has_hosts 1
deploy 1 30000000
deploy 2 1
stop_node a
take_vm_ports
start_member a --host --vm-ports "$vm_ports"
wait_for 60 "both hosts" has_hosts 2
deploy 3 1
expect_exit 0 flyrpc drain b

step "a release that no other host can take is a loss"
fallocate -l "$(($(df --output=avail -m "$tmp/a" | tail -n 1) - 270))M" "$tmp/a/filler"
expect_exit 1 flyrpc machines remove b --json
expect_json '.losses | map(.name) == ["release:admin/shop"]'
expect_text "$err" "release 1 of the app shop, which could not be copied"
rm "$tmp/a/filler"

step "with room, the rollback finds its files and variables"
expect_exit 0 flyrpc machines remove b
expect_text "$err" "copying release 1 of shop"
expect_exit 0 flyrpc releases shop --json
expect_json 'map(.release) | sort == [1, 2, 3]'
expect_exit 0 flyrpc rollback shop 1
# shellcheck disable=SC2016
expect_exit 0 flyrpc exec shop -- sh -c 'echo "$(cat version) $WORD"'
expect_equal "$(cat "$out")" "1 word1" "the release's file and variable"
expect_exit 0 flyrpc apps destroy shop --purge
stop_node a
