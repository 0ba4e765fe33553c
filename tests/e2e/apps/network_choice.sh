#!/bin/bash
# A new app is routed. Only --network and a rollback change an app's network.
# Labels: slow no-asan
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

# network_is NETWORK RELEASE
network_is() {
    expect_exit 0 flyrpc apps show pair --json
    expect_json ".release == $2 and ([.network, .processes[].network] | unique) == [\"$1\"]"
    expect_json "[.replicas[] | select(.release == $2) | .private_address // \"\" | startswith(\"172.23.\")] |
        unique == [\"$1\" == \"routed\"]"
}
switches_to() {
    expect_json "any(.change_summary[]; .name == \"network\" and (.text | contains(\"to the $1 network\")))"
}

cluster_init one --region SIN
start_member one --host --host-cores 16
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/pair"
printf 'first: sleep 1000\nsecond: sleep 999\nrelease: true\n' >"$tmp/pair/Procfile"

step "a new app is routed, and a temporary VM runs beside it"
expect_exit 64 flyrpc deploy "$tmp/pair" --network bridge
expect_exit 0 flyrpc deploy "$tmp/pair" --memory 64MB --disk 10MB
network_is routed 1
address=$(json_get '.replicas[0].private_address')
expect_exit 0 flyrpc apps show pair
expect_text "$out" "$address"
expect_exit 0 flyrpc run pair -- true

step "later changes keep a switch, and a deploy of the same files restarts nothing"
expect_exit 0 flyrpc apps set pair --network relayed --json
switches_to relayed
expect_exit 0 flyrpc deploy "$tmp/pair"
network_is relayed 2
expect_exit 0 flyrpc deploy "$tmp/pair" --network routed --plan --json
switches_to routed

step "a rollback and a restore from the trash bring back the stored network"
expect_exit 0 flyrpc rollback pair --json
switches_to routed
expect_exit 0 flyrpc env set pair COLOR=red
network_is routed 4
expect_exit 0 flyrpc deploy "$tmp/pair" --network relayed
expect_exit 0 flyrpc apps destroy pair --json
expect_exit 0 flyrpc trash restore "$(json_get .trash_id)"
expect_exit 0 flyrpc apps show pair --json
expect_json '.network == "relayed"'
expect_exit 0 flyrpc apps destroy pair
stop_node one
