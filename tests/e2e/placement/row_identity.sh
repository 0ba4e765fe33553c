#!/bin/bash
# Each row has its machine, or `doctor` and `apply` say what it waits for, also at an edge that is no peer.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

# rows FILE NAME=ADDRESS...
rows() {
    local row
    echo name,region,cores,memory_gb,address,labels >"$1"
    for row in "${@:2}"; do echo "${row%=*},SIN,8,32,${row#*=},is=${row%=*}"; done >>"$1"
}

step "two peers list localhost, and one real address"
rows "$tmp/a.csv" box1=localhost spare1=10.8.0.1
rows "$tmp/b.csv" box2=localhost spare2=10.8.0.1
cluster_init a
start_member a --machines "$tmp/a.csv"
cluster_join b --roles peer
start_member b --machines "$tmp/b.csv"
cluster_join e --roles edge
start_member e
use_edges regions,launch,run,exec,read,destroy,watch,admin e
settles 3
wait_for 30 "the twin" finds row_waiting "row spare2 (10.8.0.1) has the address of machine spare1 of a"
expect_exit 0 flyrpc machines cordon box1
rows "$tmp/b.csv" box2=localhost spare2=10.8.0.2
expect_exit 0 flynode reload --state "$tmp/b/state"
settles 4 box1
expect_exit 0 flyrpc machines uncordon box1
wait_for 30 "a content doctor" finds_no_row

step "machines that had one address before the peers kept a ledger stay distinct"
for name in a b; do stop_node "$name"; done
rm "$tmp"/[ab]/state/machine-ledger
sed -i s/10.8.0.2/10.8.0.1/ "$tmp/b/state/machines"
rows "$tmp/b.csv" box2=localhost spare2=10.8.0.1
for name in a b; do launch_member "$name" --machines "$tmp/$name.csv"; done
wait_for 60 "the shared address" machines_are 'map(select(.address == "10.8.0.1" and .state == "free")) | length == 2'
expect_exit 0 flyrpc machines cordon spare1
expect_exit 0 launch_on spare2 1
settles 4 spare1
expect_exit 0 flyrpc machines uncordon spare1
expect_exit 0 launch_on spare1 1
settles 4

step "a busy machine answers to the new name of its row"
rows "$file" left=10.9.0.1 right=10.9.0.2
expect_exit 0 flyrpc machines apply "$file"
expect_exit 0 launch_on left 1
rows "$file" new=10.9.0.1 right=10.9.0.2
expect_exit 0 flyrpc machines apply "$file" --yes
expect_text "$err" "row new (10.9.0.1) is still listed as machine left"
wait_for 30 "the rename" finds row_renamed "machine left"
expect_exit 0 launch_on new 1
expect_json '.machine == "left"'
expect_exit 0 launch_on new 1 --wait-for-room 30s
expect_exit 0 flyrpc list --machine new --json
expect_json 'length == 3'
expect_exit 0 flyrpc machines cordon new --json
expect_json '.machines == ["left"]'
expect_exit 0 flyrpc machines uncordon new
expect_exit 1 flyrpc machines remove right --plan
expect_text "$err" "flyrpc machines apply"

step "a busy and an empty machine exchange their addresses"
rows "$file" left=10.9.0.2 right=10.9.0.1
expect_exit 0 flyrpc machines apply "$file" --yes --json
expect_json '.waiting == 1 and (.waiting_rows | map([.row, .waits_for, .machine])) == [["left", "name", "left"], ["right", "rename", "left"]]'
finds row_waiting "row left (10.9.0.2) has no machine" || fail "doctor does not name the row"
expect_exit 75 flyrpc launch --region SIN --cores 1 --memory 1 --where is=left --timeout 2s
expect_text "$err" "waits until the present machine left is empty"
expect_exit 2 flyrpc launch --region SIN --cores 1 --memory 1 --where is=nobody
expect_exit 0 flyrpc machines drain right --json
expect_json 'length == 3'
wait_for 60 "both machines" machines_are 'map(select(.address | startswith("10.9")) | [.name, .address]) | sort == [["left", "10.9.0.2"], ["right", "10.9.0.1"]]'
for name in e b a; do stop_node "$name"; done

step "within one peer, a loopback address is one machine"
rows "$tmp/s.csv" own=localhost
cluster_init s
start_member s --machines "$tmp/s.csv"
use_edges regions,launch,read,watch,admin s
rows "$file" again=localhost other=10.9.0.1
expect_exit 0 flyrpc machines apply "$file"
settles 2
finds row_waiting "row again (localhost) has the address of machine own" || fail "doctor does not name the row"
stop_node s

step "a node that never serves stores no addresses, so the previous release could still read its log"
rows "$file" solo=10.9.0.1
cut -d, -f1-4 "$file" >"$tmp/bare.csv"
FLY_MACHINES=$tmp/bare.csv start_node dev
stop_node dev
start_member a --machines "$tmp/a.csv"
expect_exit 1 flynode dev --state "$tmp/dev/state" --machines "$file" --rpc "tcp://127.0.0.1:${node_port[a]}" --http off
expect_text "$err" inventory.applied
stop_node a
FLY_MACHINES=$tmp/bare.csv start_node dev
use dev read,watch
expect_exit 0 flyrpc history --json
expect_json 'map(.type) == ["machine_added"]'
stop_node dev
FLY_MACHINES=$file start_node dev
wait_for 30 "the address" machines_are '.[0].address == "10.9.0.1"'
stop_node dev
