#!/bin/bash
# A token that its holder narrowed without any node may only what is left, at the edge and through it.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cluster_init a
start_member a --machines "$root/data/machines.csv"
cluster_join b --roles edge
start_member b
use_edges regions,launch,read,destroy,admin b
wait_for 30 "the regions to add up" adds_up "$root/data/machines.csv"
whole=$FLYRPC_TOKEN
launch() { flyrpc launch --memory 1 --cores 1 --json "$@"; }
expect_exit 0 launch --region DEN
elsewhere=$(json_get .id)

step "it is made where no edge is"
expect_exit 0 flyrpc token narrow --addr 127.0.0.1:1 --region sin --ttl 10m
FLYRPC_TOKEN=$(cat "$out")
expect_exit 0 flyrpc token inspect "$FLYRPC_TOKEN" --json
expect_json '.narrowed and .region == "SIN" and .scope == "regions,launch,read,destroy"'

step "it launches and destroys in its region alone"
expect_exit 0 launch --region any
expect_json '.region == "SIN"'
expect_exit 0 flyrpc destroy "$(json_get .id)"
expect_exit 77 launch --region DEN
expect_exit 77 launch --region SIN,DEN
expect_exit 77 flyrpc destroy "$elsewhere"
expect_text "$err" "only for region SIN"

step "nothing makes more of it"
expect_exit 77 flyrpc token create --scope launch --addr "127.0.0.1:${node_port[a]}"
expect_exit 64 flyrpc token narrow --region DEN
expect_exit 64 flyrpc token narrow --scope admin
FLYRPC_TOKEN=${FLYRPC_TOKEN%~*} expect_exit 77 flyrpc list

step "it is narrowed again, and ends with the token that it came from"
FLYRPC_TOKEN=$(flyrpc token narrow --scope read) || fail "it was not narrowed"
expect_exit 0 flyrpc list
expect_exit 77 launch --region SIN
expect_exit 64 flyrpc token revoke "$FLYRPC_TOKEN" --token "$whole"
FLYRPC_TOKEN=$whole expect_exit 0 flyrpc token revoke "$whole"
expect_exit 77 flyrpc list
