#!/bin/bash
# A token that is revoked at one of 16 edges is refused by all of them, on open connections too. An
# edge that is cut off goes on and says since when, or refuses everybody if that is to be strict; then it catches up.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
edges=16
strict=15 # the hosts that are cut off
lax=16
rounds=5

hosts_up "$edges"
step "16 edges"
expect_exit 0 at 1 flynode init --host --region SIN --advertise 10.74.0.1 --json
token=$(json_get .join_token)
service 1
wait_for "$ready_s" "the founder to serve" serves 1
for ((i = 2; i <= edges; i++)); do
    expect_exit 0 at "$i" flynode join --region SIN --roles edge "$token"
    [ "$i" -eq "$strict" ] && options=(--revocation strict) || options=()
    service "$i" "${options[@]}"
done
all_there() { at 1 flyrpc members --json >"$out" 2>"$err" && jq -e --argjson n "$edges" 'map(select(.serving)) | length == $n' "$out" >/dev/null; }
wait_for "$ready_s" "all edges to serve" all_there

# as I TOKEN COMMAND... - there, at that very edge
as() { at "$1" env FLYRPC_EDGE="10.74.0.$1" FLYRPC_TOKEN="$2" FLYRPC_CA="$tmp/home$1/state/tls-ca.pem" "${@:3}"; }

step "revoked at one, it ends the watches at all"
: >"$tmp/times"
for ((round = 1; round <= rounds; round++)); do
    expect_exit 0 at 1 flyrpc token create --sub "ada$round" --scope watch,regions
    token=$(cat "$out")
    watches=()
    for ((i = 1; i <= edges; i++)); do
        (
            as "$i" "$token" flyrpc watch --json >"$tmp/watch$i" 2>&1
            printf '%s %s\n' "$?" "$(date +%s%3N)" >"$tmp/ended$i"
        ) &
        watches+=($!)
        # This also paces the watches: an edge closes a connection whose handshake takes over 2 s.
        expect_exit 0 as "$i" "$token" flyrpc regions
    done
    sleep 1 # all of them watch
    for ((i = 1; i <= edges; i++)); do
        [ ! -e "$tmp/ended$i" ] || fail "edge $i ended a watch with a good token: $(cat "$tmp/watch$i")"
    done
    begun=$(date +%s%3N)
    expect_exit 0 at 1 flyrpc token revoke "$token"
    wait "${watches[@]}"
    for ((i = 1; i <= edges; i++)); do
        read -r ended when <"$tmp/ended$i"
        expect_equal "$ended" 77 "how the watch at edge $i ended"
        expect_text "$tmp/watch$i" "revoked"
        printf '%s\n' $((when - begun)) >>"$tmp/times"
        rm "$tmp/ended$i"
    done
done
p99=$(sort -n "$tmp/times" | awk '{ t[NR] = $1 } END { print t[int((NR * 99 + 99) / 100)] }')
printf '%s: p99 of %s edges: %s ms\n' "$script" "$(wc -l <"$tmp/times")" "$p99"

step "two edges are cut off: one goes on and says since when, the strict one refuses"
expect_exit 0 at 1 flyrpc token create --sub eve --scope regions,admin
token=$(cat "$out")
for i in "$strict" "$lax"; do
    expect_exit 0 as "$i" "$token" flyrpc regions
    cut "$i"
done
expect_exit 0 at 1 flyrpc token revoke "$token"
refuses() { run as "$1" "$token" flyrpc regions; [ "$code" -eq 77 ]; }
wait_for 10 "another edge to refuse the token" refuses 2
says_unheard() { grep -q 'tokens\.unheard' "$tmp/h$1/log"; }
wait_for 60 "the edges to miss the others" says_unheard "$strict"
wait_for 60 "the edges to miss the others" says_unheard "$lax"
expect_exit 0 as "$lax" "$token" flyrpc token list
expect_text "$err" "has had no contact with other nodes for"
unsure() { run as "$strict" "$token" flyrpc regions --timeout 5s; [ "$code" -eq 75 ] && grep -q "has had no update for" "$err"; }
wait_for 60 "the strict edge to refuse" unsure

step "a restart does not make the strict one forget that it was not told"
stop_node "h$strict"
service "$strict" --revocation strict
wait_for "$ready_s" "the strict edge to serve" serves "$strict" 2
expect_exit 75 as "$strict" "$token" flyrpc token list
expect_text "$err" "has had no update since it started"

step "their cables are back: both know"
mend "$strict"
mend "$lax"
for i in "$strict" "$lax"; do
    wait_for 60 "edge $i to catch up" refuses "$i"
    expect_text "$err" "revoked"
done
