#!/bin/bash
# A holder sees who waits for its machine, and nobody whom the machine would not suit.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/dash.sh"

printf '%s\n' name,region,cores,memory_gb,labels,devices pi-1,SIN,4,8,pi, pi-2,SIN,4,8,pi, server,SIN,8,64,,gpu=4 \
    spare,SIN,4,8,spare, >"$file"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles edge
start_member b
use_edges regions,launch,read,destroy,admin,watch a
wait_for 60 "the edges" members_are alive a b
expect_exit 0 flyrpc machines apply "$file"
settles 4
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben) [cy]=$(user_token cy) [ci]=$(user_token ci launch))
as() { FLYRPC_TOKEN=${tokens[$1]} "${@:2}"; }

step "without waiters, nothing is added"
as ana expect_exit 0 flyrpc reserve --where pi --count 2 --name class --ttl 1h
as ana expect_exit 0 flyrpc reserve server --device gpu=3 --name train --ttl 1h
as ana expect_exit 0 flyrpc status train --json
expect_json 'has("waiters") | not'

step "status and extend name those whom the machine would suit, at either edge"
as ben waits any-pi reserve --where pi --ttl 1h
as ben waits second reserve pi-2 --ttl 1h
as cy waits gpus reserve --device gpu=2 --ttl 1h
for edge in a b; do
    FLYRPC_ADDR=127.0.0.1:${node_port[$edge]} as ana expect_exit 0 flyrpc status class --json
    expect_json 'map([.machine, (.waiters | map(.name))]) == [["pi-1", ["any-pi"]], ["pi-2", ["any-pi", "second"]]]'
done
as ana expect_exit 0 flyrpc status train
grep -qE '^waiter +cy has waited .*server' "$out" || fail "status does not name the waiter"
refuse_text "$out" ben
as ana expect_exit 0 flyrpc extend train 2h
expect_text "$err" "cy has waited"
as ana expect_exit 0 flyrpc extend class 2h
expect_equal "$(grep -c 'ben has waited' "$err")" 2 "the notes about a group's waiters"
as ana expect_exit 0 flyrpc extend train 3h --json
expect_json '.waiters | map([.subject, .machines]) == [["cy", ["server"]]]'

step "the list, HTTP and RPC have the same filter"
expect_exit 0 flyrpc list --waiting --machine pi-1 --json
expect_json 'map(.name) == ["any-pi"]'
dash GET '/v1/line?machine=pi-2,server,nowhere'
expect_json '.waiters | map([.name, .machines]) == [["any-pi", ["pi-2"]], ["second", ["pi-2"]], ["gpus", ["server"]]]'
dash GET "/v1/line?machine=$(seq -s, 65)"
http_is 400
as ci expect_exit 0 flyrpc list --waiting --machine pi-1 --json
expect_json '. == []'
expect_exit 0 flyrpc rpc call fly.v1.Line/List '{"machines": ["spare"]}'
expect_json '.waiters // [] | length == 0'
for name in any-pi second gpus; do gives_up "$name"; done

step "somebody who waits only for the quota does not wait for the machine"
expect_exit 0 flyrpc users quota set cy --vms 1
as cy expect_exit 0 flyrpc reserve spare
as cy waits limited reserve --where pi --ttl 1h
as ana expect_exit 0 flyrpc status pi-1 --json
expect_json 'has("waiters") | not'
gives_up limited
for name in b a; do stop_node "$name"; done
