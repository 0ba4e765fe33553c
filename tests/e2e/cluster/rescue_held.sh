#!/bin/bash
# A rescue loses a held reservation that only an edge has seen. Its machine stays closed for one lease.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/held.sh"

state_is() { holds "any(.[]; .name == \"$1\" and .state == \"$2\")" machines; }

listed_peers 3
slice=$(flyrpc cluster store --json | jq -er '.slices[] | select(.node == "p3").slice')
wait_for 60 "two machines of p3" holds "map(select(.slice == \"$slice\" and .state == \"free\")) | length > 1" machines
read -r machine other < <(json_get "map(select(.slice == \"$slice\" and .state == \"free\").name)[:2] | join(\" \")")

step "p3 misses a held reservation"
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
wait_for 60 "a stand-in" state_is "$machine" free
flyrpc reserve --candidates "$machine" --lease 20s -- flock "$tmp/lock" sh -c "touch '$tmp/started'; sleep 1000" \
    2>"$tmp/said" </dev/null &
client=$!
wait_for 60 "the command to start" test -e "$tmp/started"
wait_for 60 "the edge to know" state_is "$machine" full
kill9_node p1
kill9_node p2
wait_for 60 "p1 and p2 to be dead" members_are dead p1 p2
start_peers 3
wait_for 60 "p3 to be back" members_are stalled p3

step "a plan does not wait for a quorum"
FLYRPC_TOKEN=$(token_of p1 regions,launch,run,exec,read,destroy,watch,admin) run timeout 15 flyrpc machines remove p2 --plan
[[ $code == 1 || $code == 75 ]] || fail "the plan has ended with $code"

step "after the rescue, only that machine is closed, and it opens by itself"
expect_exit 0 at_peer 3 cluster store rescue --yes
expect_exit 0 flyrpc launch --candidates "$other" --cores 1 --memory 1 --timeout 60s
expect_exit 2 flyrpc launch --candidates "$machine" --cores 1 --memory 1
holds "map(select(.cordoned_by == \"flylight\").name) == [\"$machine\"]" machines || fail "other machines are fenced"
wait_for 60 "the machine to open" state_is "$machine" free
flock -n "$tmp/lock" true || fail "the machine has opened under its holder"
expect_end "$client" 75
