#!/bin/bash
# The steps that `flynode init` prints start the first host and add a second one, without any --region.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

export FLYNODE_RUNTIME=off FLYNODE_BEACON=off FLYNODE_HTTP=off FLYNODE_NNG=off FLYNODE_NAMES=off
founder=a
mkdir "$tmp/a" "$tmp/b"
ports_of a
ports_of b

# paste_run NAME STEP - both nodes share this machine, so each needs its own ports
paste_run() {
    : >"$tmp/$1/log"
    FLYNODE_RPC=127.0.0.1:${node_port[$1]} FLYNODE_GOSSIP=127.0.0.1:${node_gossip[$1]} \
        FLYNODE_PUB=127.0.0.1:${node_pub[$1]} setsid bash -c "exec $2" </dev/null >>"$tmp/$1/log" 2>&1 &
    node_pid[$1]=$!
    wait_for "$ready_s" "node $1 to serve" member_serves "$1"
}

two_hosts() { flyrpc machines --json >"$out" 2>"$err" && [ "$(grep -o '"region": *"LAN"' "$out" | wc -l)" -eq 2 ]; }

step "the first host, in a directory whose name needs quotes"
expect_exit 0 flynode init --state "$tmp/a/ada's state" --name a --rpc "127.0.0.1:${node_port[a]}" --roles-for-join peer
cp "$out" "$tmp/steps"
paste_run a "$(grep -m1 'flynode run' "$tmp/steps")"

step "the second host"
expect_text "$tmp/steps" "flyrpc machines add USER@HOST"
expect_exit 0 bash -c "$(sed -n "/flynode join/s|--state DIR|--state $tmp/b/state --name b|p" "$tmp/steps")"
paste_run b "$(sed -n "/flynode run/s|--state DIR|--state $tmp/b/state|p" "$tmp/steps")"
eval "$(grep 'export FLYNODE_STATE' "$tmp/steps")"
wait_for "$ready_s" "two hosts in the default region" two_hosts
expect_exit 0 flyrpc members --json
expect_json 'map(.region) == ["LAN", "LAN"]'
stop_node b
stop_node a

step "the other hosts get the region of the first, and a token without the role peer adds no host"
expect_exit 0 flynode init --state "$tmp/c" --region NRT
expect_text "$out" "flynode join --state DIR --host --region NRT fly-join-1."
expect_exit 0 flynode init --state "$tmp/d" --roles-for-join edge
expect_text "$out" "flynode join --state DIR fly-join-1."

step "the steps name a program that is not in PATH by its directory, and keep sudo"
expect_exit 0 env PATH=/nowhere "$FLY_BIN/flynode" init --state "$tmp/e"
expect_text "$out" "  $(realpath "$FLY_BIN/flynode") run --state $tmp/e"
if [ "$EUID" -eq 0 ]; then
    expect_exit 0 env SUDO_UID=1000 flynode init --state "$tmp/f"
    expect_text "$out" "  sudo flynode run --state $tmp/f"
    expect_text "$out" "  sudo env FLYNODE_STATE=$tmp/f flyrpc members"
fi
