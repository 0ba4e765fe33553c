#!/bin/bash
# Orderly stops of 0.19.0 have left the store to host3, which is lost. The rescue continues from the data of host2,
# whose member etcd has removed.
# Labels: slow no-asan cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.19.0
needs_etcd
with_etcd_tool

without_host3() {
    unpack cluster
    rm -r /srv/host3
    start_peer 1
    start_peer 2
    sign_in 1 2
    is "two peers" 2 json 'map(select(.name != "host3" and (.state | IN("alive", "stalled")))) | length' members list
    expect_exit 0 admin fly cluster store rescue --yes --json --addr 10.74.0.1
    expect_json '.node == "host2" and .lost == "host3"'
    does list --json
    expect_equal "$(json_get 'map(.id) | sort[]')" "$(stored list 'map(select(.name != "last").id) | sort[]')" "the VMs"
    does launch --cores 1 --memory 1 --candidates "$(vm seat-early-1 machine)" --key after-the-rescue
}

run_parts without_host3 -- "$@"
