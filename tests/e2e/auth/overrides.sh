#!/bin/bash
# A login names the variables that override it, and an error says where its address and token came from.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

export XDG_CONFIG_HOME=$tmp/config
cluster_init real --region SIN
start_member real
use_edges regions,read,admin real
real_token=$FLYRPC_TOKEN
expect_exit 0 flyrpc token revoke --subject mistyped
expect_text "$err" "knows no app or token of 'mistyped'"
expect_exit 0 flyrpc users invite ada --json
invite=$(json_get .invite)
unset FLYRPC_EDGE FLYRPC_ADDR FLYRPC_CA

step "a token alone finds this machine's node, if it is of that cluster"
FLYNODE_STATE=$tmp/real/state expect_exit 0 flyrpc regions
start_node trial
use trial regions,read
trial=${FLYRPC_EDGE:-$FLYRPC_ADDR}
unset FLYRPC_EDGE FLYRPC_ADDR FLYRPC_CA

step "the shell still has the trial cluster's variables"
export FLYRPC_EDGE=$trial
expect_exit 0 flyrpc login "$invite"
expect_text "$err" "unset FLYRPC_EDGE FLYRPC_TOKEN"
expect_exit 0 flyrpc whoami
expect_text "$err" "unset FLYRPC_EDGE FLYRPC_TOKEN"
expect_exit 77 flyrpc regions --addr "$trial" --token "$real_token"
expect_text "$err" "the address comes from --addr, and the token from --token"
stop_node trial
expect_exit 69 flyrpc regions --timeout 2s
expect_text "$err" "the address comes from FLYRPC_EDGE, and the token from FLYRPC_TOKEN"
refuse_text "$err" "flyrpc login"
unset FLYRPC_EDGE
expect_exit 77 flyrpc regions
expect_text "$err" "the address comes from the context"
expect_text "$err" "'unset FLYRPC_TOKEN'"
unset FLYRPC_TOKEN
expect_exit 0 flyrpc regions
