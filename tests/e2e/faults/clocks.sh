#!/bin/bash
# Time: nodes whose clocks are wrong, credentials that come to their end while a node runs or is off, and a
# machine that was installed anew and wants its name back.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

day=86400

# at SECONDS COMMAND... - with the wall clock so far ahead
at() { FLY_CLOCK_AHEAD_S=$1 LD_PRELOAD=$FLY_BIN/fly_clock.so "${@:2}"; }

at 0 flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

declare -A region_of=([a]=SIN [b]=SIN [c]=NRT [d]=IAD)

peer() { # peer SECONDS NAME [ARGUMENTS]
    printf '%s\n' name,region,address,cores,memory_bytes,status \
        "m-$2,${region_of[$2]},127.0.0.1:1,64,256000000000,available" >"$tmp/$2.csv"
    at "$1" launch_member "$2" --machines "$tmp/$2.csv" "${@:3}"
}

# noted NAME WORDS - members say so of it
noted() {
    flyrpc members --json --timeout 2s >"$out" 2>"$err" </dev/null || return 1
    jq -e --arg name "$1" --arg words "$2" \
        'any(.[]; .name == $name and (.notes | tostring | contains($words)))' "$out" >/dev/null
}

# right NAME... - members say that their clocks are
right() {
    flyrpc members --json --timeout 2s >"$out" 2>"$err" </dev/null || return 1
    jq -e '[.[] | select(.notes == [] and .clock_ahead_ms != null and (.clock_ahead_ms | fabs) < 10000) | .name] as $are |
        $ARGS.positional - $are == []' "$out" --args "$@" >/dev/null
}

logged() { grep -q "$2" "$tmp/$1/log"; }

step "four nodes: one is 10 minutes behind, one 2 hours ahead"
cluster_init a --region SIN --roles-for-join peer,edge,dash
peer 0 a
wait_for "$ready_s" "a to serve" member_serves a
for name in b c d; do
    cluster_join "$name"
done
peer 0 b
peer -600 c
free_port
dash_url=http://127.0.0.1:$port
peer 7200 d --http "127.0.0.1:$port"
use_edges launch,read,admin a
wait_for "$ready_s" "all to be alive" members_are alive a b c d

step "every node says who is wrong"
for name in a b c d; do
    use_edges launch,read,admin "$name"
    wait_for 30 "$name to know c's clock" noted c "10 min behind the other nodes"
    wait_for 30 "$name to know d's clock" noted d "2 h ahead of the other nodes"
    wait_for 30 "$name to know that a's and b's are right" right a b
done

step "a token with 5 minutes left launches at each of them"
FLYRPC_TOKEN=$(token_of a launch,regions 5m)
for name in a b c d a b c d; do
    FLYRPC_ADDR=127.0.0.1:${node_port[$name]}
    expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --timeout 20s --json
done

step "all doors of the one that is ahead take it"
FLYRPC_ADDR=127.0.0.1:${node_port[d]}
expect_exit 0 curl -sS --fail -H "Authorization: Bearer $FLYRPC_TOKEN" "$dash_url/v1/regions"
expect_exit 0 flyrpc rpc list

step "so does one for a region whose only machines are at such a node"
for name in c d; do
    FLYRPC_ADDR=127.0.0.1:${node_port[a]}
    expect_exit 0 flyrpc launch --region "${region_of[$name]}" --memory 1 --cores 1 --timeout 20s --json
done

step "of two nobody can tell which is wrong: the other one is asked, and a refusal names both"
stop_node b
stop_node c
use_edges launch,read,admin a
wait_for 30 "b and c to have left" members_are left b c
FLYRPC_TOKEN=$(token_of a launch 5m)
FLYRPC_ADDR=127.0.0.1:${node_port[d]}
refused() { run flyrpc launch --region SIN --memory 1 --cores 1 --json && [ "$code" = 77 ]; }
wait_for 30 "d to refuse it" refused
expect_text "$err" "node a: its clock is 2 h behind"
FLYRPC_ADDR=127.0.0.1:${node_port[d]},127.0.0.1:${node_port[a]}
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --timeout 20s --json
kill9_node d

step "a node that is gone gives its name back"
use_edges launch,read,admin a
wait_for 30 "d to be dead" members_are dead d
expect_exit 1 flyrpc members forget a
expect_text "$err" "is alive"
expect_exit 1 flyrpc members forget nobody
expect_text "$err" "no member is named nobody"
peer 0 b
use_edges launch,read,admin b
wait_for "$ready_s" "b to be alive" members_are alive a b
expect_exit 0 flyrpc members forget c # b has never heard of it, and a has
stop_node b
use_edges launch,read,admin a
expect_exit 1 flyrpc members forget c
expect_text "$err" "no member is named c"
rm -r "$tmp/d/state"
expect_exit 0 flyrpc join-token create --json
join_token=$(json_get .token)
expect_exit 1 flynode join --state "$tmp/d/state" --name d "$join_token"
expect_text "$err" "flyrpc members forget d"
expect_exit 0 flyrpc members forget d --json
expect_json '.forgotten and .name == "d"'
expect_text "$err" "flyrpc cluster slice forget"
cluster_join d
launch_member d
wait_for "$ready_s" "d to be alive" members_are alive d

step "ten months later all renew their credentials while they run"
stop_node a
stop_node d
later=$((300 * day))
peer "$later" a
at "$later" launch_member d
wait_for "$ready_s" "d to be renewed" logged d node.credential_renewed
FLYRPC_TOKEN=$(at "$later" token_of a launch,read,admin)
renewed() {
    at "$later" flyrpc members --json >"$out" 2>"$err" </dev/null || return 1
    jq -e --argjson at "$(($(date +%s) + 600 * day))" \
        'map(select(.name == "a" or .name == "d") | .credential_expires_at[:19] + "Z" | fromdate > $at) == [true, true]' \
        "$out" >/dev/null
}
wait_for 30 "all to know" renewed
stop_node d
stop_node a

step "years later a node that was off says what to type, and is itself again"
later=$((1000 * day))
slice=$(jq -r '.tokens[].bearers[]' "$tmp/a/state/join-tokens.json" | tail -n 1 | cut -d: -f2)
expect_exit 1 at "$later" flynode run --state "$tmp/d/state" --rpc "127.0.0.1:${node_port[d]}"
grep -h 'node.refused' "$out" "$err" | grep >/dev/null "flynode join --state $tmp/d/state TOKEN" || fail "no word of it"
peer "$later" a
wait_for "$ready_s" "a to serve" member_serves a
FLYRPC_TOKEN=$(at "$later" token_of a launch,read,admin)
expect_exit 0 at "$later" flyrpc join-token create --json
expect_exit 0 at "$later" flynode join --state "$tmp/d/state" --json "$(json_get .token)"
expect_json '.name == "d" and .slice == $slice' --arg slice "$slice"
at "$later" launch_member d
alive() { at "$later" members_are alive d; }
wait_for "$ready_s" "d to be alive" alive
stop_node d
stop_node a
