#!/bin/bash
# The first hour: what dev, init and a refusal print can be pasted, and people's own words for VMs work.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

step "dev makes its folder where there is none, takes a plain address, and says what to type"
free_port
mkdir "$tmp/empty" "$tmp/a"
(cd "$tmp/empty" && exec setsid flynode dev --rpc "localhost:$port" --http off --runtime off) \
    </dev/null >"$tmp/a/log" 2>&1 &
node_pid[a]=$!
node_port[a]=$port
says_next() { grep -q 'flyrpc top' "$tmp/a/log"; }
wait_for "$ready_s" "its words" says_next
eval "$(sed -n '/^  export/,/admin)/p' "$tmp/a/log")"
expect_equal "$FLYRPC_EDGE" "tcp://127.0.0.1:$port" "the edge to paste"
expect_exit 0 flyrpc members

step "a port or a folder that is taken: what to change is said"
run flynode dev --state "$tmp/deep/er/state" --rpc "127.0.0.1:$port" --http off
expect_equal "$code" 1 "exit code"
expect_text "$err" "choose another port with --rpc ADDR:PORT"
run flynode dev --state "$tmp/empty/.flylight/state" --http off
expect_text "$err" "use a different --state"

step "the ancestor's command, with or without its name behind it"
expect_exit 0 flyrpc --vm-region SIN --vm-memory 6 --vm-cores 4
expect_text "$out" "4 cores, 6 GB"
expect_exit 0 flyrpc --vm-region SIN --vm-memory 6 --vm-cores 4 launch
expect_exit 0 flyrpc launch --vm-region SIN --vm-memory 6 --vm-cores 4 --json
first=$(json_get .id)

step "a VM's name means it, as long as it means one"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --name web --json
web=$(json_get .id)
expect_exit 0 flyrpc status Web --json
expect_json '.id == $id' --arg id "$web"
expect_exit 0 flyrpc launch --region DEN --memory 1 --cores 1 --name web --json
other=$(json_get .id)
expect_exit 1 flyrpc destroy web
expect_text "$err" "$web (web)"
expect_text "$err" "$other (web)"
expect_exit 1 flyrpc status nobody
expect_text "$err" "the name 'nobody'"
expect_exit 1 flyrpc status no-body
expect_text "$err" "the name 'no-body'"
expect_exit 0 flyrpc destroy "$other"
expect_exit 1 flyrpc logs "$other"
expect_text "$err" "was destroyed"

step "a name that begins another VM's id wins, but destroys neither"
expect_exit 0 flyrpc launch --region DEN --memory 1 --cores 1 --name "${first:0:11}" --json
expect_exit 0 flyrpc status "${first:0:11}" --json
expect_json ".name == \"${first:0:11}\" and .id != \"$first\""
expect_exit 1 flyrpc destroy "${first:0:11}"
expect_text "$err" "$first ("
expect_exit 0 flyrpc status "$first" --json
expect_json '.state == "started"'

step "lists have an order, and regions without machines are left out for people alone"
expect_exit 0 flyrpc ls
expect_equal "$(awk 'NR > 1 { print $NF }' "$out")" "$(awk 'NR > 1 { print $NF }' "$out" | sort)" "the oldest first"
expect_exit 0 flyrpc regions
refuse_text "$out" Amsterdam
expect_exit 0 flyrpc regions --all
expect_text "$out" Amsterdam
expect_exit 0 flyrpc regions --json
expect_json 'length == 37'
stop_node a

step "on the founder's machine plain flyrpc works, and its token goes nowhere else"
unset FLYRPC_EDGE FLYRPC_TOKEN
cluster_init b
start_member b
FLYNODE_STATE=$tmp/b/state expect_exit 0 flyrpc members
mkdir -p "$tmp/here/.flylight"
ln -s "$tmp/b/state" "$tmp/here/.flylight/state"
here() { (cd "$tmp/here" && "$@"); }
expect_exit 0 here flyrpc members
FLYNODE_STATE=$tmp/b/state expect_exit 77 flyrpc members --addr "127.0.0.1:${node_port[b]}"
expect_text "$err" "flyrpc token create"
stop_node b
