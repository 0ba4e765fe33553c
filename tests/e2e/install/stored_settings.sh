#!/bin/bash
# `flynode run` accepts settings that depend on what `flynode init` stored.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

step "--host-cores and --host-reserve after init --host"
cluster_init host --host --region SIN
start_member host --host-cores 300 --host-reserve 0/0 --runtime off
use_edges launch,read host
expect_exit 0 flyrpc launch --region SIN --memory 0.1 --cores 300
stop_node host

step "they are refused on a node that is not a host"
FLYNODE_HOST=off expect_exit 64 flynode run --state "$tmp/host/state" --host-cores 4
expect_text "$err" "host-cores needs --host"
cluster_init plain --advertise 127.0.0.2 --rpc "127.0.0.2:${node_port[host]}"
expect_exit 64 flynode run --state "$tmp/plain/state" --host-reserve 0/0
expect_text "$err" "host-reserve needs --host"

step "--gossip and --pub on the address that init stored"
: >"$tmp/plain/log"
setsid flynode run --state "$tmp/plain/state" --gossip "127.0.0.2:${node_gossip[plain]}" \
    --pub "127.0.0.2:${node_pub[plain]}" --beacon off --http off --nng off --names off >>"$tmp/plain/log" 2>&1 &
node_pid["plain"]=$!
wait_for "$ready_s" "the node to serve" member_serves plain
stop_node plain
