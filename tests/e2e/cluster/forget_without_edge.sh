#!/bin/bash
# `slice forget` needs only the node that admits. It warns of the losses that it could not rule out in time.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

forget() {
    expect_exit 0 flyrpc cluster slice forget "$1" --yes --timeout 20s
    expect_text "$out" "forgotten  slice $1"
    expect_text "$err" "cannot rule out that a machines file is lost with $1"
}

cluster_init first --region SIN
start_member first --roles peer
for name in second third; do
    cluster_join "$name"
    start_member "$name" --roles peer
done
cluster_join edge
start_member edge --roles edge
use_edges read,admin first
wait_for "$ready_s" "all members" members_are alive first second third edge
expect_exit 0 flyrpc cluster slice list --json
second=$(json_get '.[] | select(.owner == "second") | .slice')
third=$(json_get '.[] | select(.owner == "third") | .slice')
kill9_node second
kill9_node third
wait_for 60 "the peers to be dead" members_are dead second third

step "a frozen edge leaves time for the change"
freeze edge
forget "$second"
expect_text "$err" "(no edge answers)"
refuse_text "$err" "earlier invites"

step "the named node answers only after the question about the invites has expired"
kill9_node edge
freeze first
(sleep 9 && thaw first) &
forget "$third"
expect_text "$err" "if so, all earlier invites have ended"
stop_node first
