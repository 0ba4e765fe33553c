#!/bin/bash
# `machines apply` exits 75 and stores nothing until the last member of 0.17.0 has been upgraded.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/old_version.sh"
old_version 8f81875b flynode flyrpc
apply=(flyrpc machines apply "$root/data/machines.csv" --detach)

PATH=$old:$PATH cluster_init a
PATH=$old:$PATH start_member a
cluster_join b
start_member b
for edge in a b; do
    step "edge $edge refuses"
    use_edges read,admin "$edge"
    wait_for 30 "both peers" members_are alive a b
    expect_exit 75 "${apply[@]}"
    expect_text "$err" 0.17.0
done

step "a revocation does not warn of a file that the cluster cannot have"
cluster_join c
start_member c --roles edge
use_edges read,admin a
wait_for 30 "the third member" members_are alive c
expect_exit 0 flyrpc members revoke c --force
refuse_text "$err" "machines file"
kill9_node c
use_edges read,admin b

step "an older peer that is stopped may return"
stop_node a
expect_exit 75 "${apply[@]}"
[ ! -e "$tmp/b/state/cluster-file" ] || fail "b has stored the new format"

step "the upgraded cluster stores the file"
start_member a
wait_for 30 "both peers" members_are alive a b
expect_exit 0 "${apply[@]}"
