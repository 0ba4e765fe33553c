#!/bin/bash
# Three fresh hosts and a laptop, each in a network namespace: a second person's first launch takes six commands and
# no copied file, and an invite is good once. What the package does by itself (the service, its settings) is not typed.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
export ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0 # a clock is preloaded

typed=0

# type_at I COMMAND... - as a person does there
type_at() {
    typed=$((typed + 1))
    printf '%s: %s: %s\n' "$script" "$1" "$(printf '%.40s ' "${@:2}")"
    expect_exit 0 at "$@"
}

# A list is incomplete while the node of a host that has just joined is starting.
has_all_slices() { at 4 flyrpc machines --json >"$out" 2>"$err" && jq -e 'length == 3' "$out" >/dev/null; }

hosts_up 4

step "three hosts become a cluster, and a person who has a shell on none of them launches"
type_at 1 flynode init --host --region SIN --advertise 10.74.0.1
token=$(grep -o 'fly-join-1[^ ]*' "$out")
founders=$(grep -o 'fly-invite-1[^ ]*' "$out")
service 1 --http 10.74.0.1:7403
wait_for "$ready_s" "the founder to serve" serves 1
for i in 2 3; do
    type_at "$i" flynode join --host --region SIN "$token"
    service "$i"
done
type_at 1 flyrpc invite ada
word=$(cat "$out")
type_at 4 flyrpc login "$word"
type_at 4 flyrpc launch --region SIN --memory 1 --cores 1
expect_text "$out" "1 core, 1 GB"
[ "$typed" -le 6 ] || fail "$typed commands were typed, at most 6"
printf '%s: %s commands, 0 files copied\n' "$script" "$typed"

step "she finds what she has, in another shell, as herself"
wait_for "$ready_s" "all three slices to answer" has_all_slices
expect_exit 0 at 4 flyrpc list --json
expect_json 'length == 1 and .[0].subject == "ada"'
expect_exit 0 at 4 flyrpc list --json --addr 10.74.0.1
expect_json 'length == 1 and .[0].subject == "ada"'
run at 4 flyrpc list --addr 10.74.0.1:7401 --ca "$tmp/home1/state/tls-ca.pem"
expect_text "$err" "is not used when you give an address"
expect_exit 77 at 4 flyrpc invite eve
expect_text "$err" "lacks scope admin"

step "her browser trusts the dashboard by its address, once her machine has the authority's certificate"
expect_exit 60 at 4 curl -fsS -o /dev/null https://10.74.0.1:7403/
expect_exit 0 at 4 curl -fsS -o /dev/null --cacert "$(echo "$tmp/home4/.config/flylight/contexts/"*.pem)" \
    https://10.74.0.1:7403/

step "the word was good once, at any of the cluster's nodes"
expect_exit 77 at 4 flyrpc login "$word"
expect_text "$err" "already used"

step "a browser's dashboard takes an invite too, once, and refuses what is none"
expect_exit 0 at 1 flyrpc invite carol --json
jq '{invite}' "$out" >"$tmp/word"
# login_at_dash WORDFILE - POST it there; the body, then the status
login_at_dash() {
    at 4 curl -sS --cacert "$(echo "$tmp/home4/.config/flylight/contexts/"*.pem)" -w '\n%{http_code}\n' \
        --data-binary "@$1" https://10.74.0.1:7403/v1/login
}
expect_exit 0 login_at_dash "$tmp/word"
expect_equal "$(tail -n 1 "$out")" 200 "the first time"
expect_equal "$(flyrpc token inspect "$(head -n 1 "$out" | jq -r .token)" --json 2>/dev/null | jq -r .subject)" carol \
    "whose token it is"
expect_exit 0 login_at_dash "$tmp/word"
expect_text "$out" "already used"
expect_equal "$(tail -n 1 "$out")" 401 "the second time"
echo '{"invite":"fly-invite-1.x"}' >"$tmp/word"
expect_exit 0 login_at_dash "$tmp/word"
expect_equal "$(tail -n 1 "$out")" 400 "a word that is none"

step "of two who use one word at the same moment, one gets in"
expect_exit 0 at 1 flyrpc invite bob --json
word=$(json_get .invite)
for i in 1 2 3 4 5 6; do
    (at 4 flyrpc login --name "bob$i" "$word" >/dev/null 2>&1 && : >"$tmp/in.$i") &
    tries[i]=$!
done
wait "${tries[@]}"
expect_equal "$(find "$tmp" -maxdepth 1 -name 'in.*' | wc -l)" 1 "how many got in"

step "the founder's own word, from the laptop; his restart forgets no use of a word"
expect_exit 0 at 4 flyrpc login --name mine "$founders"
kill9_node h1
service 1
wait_for "$ready_s" "the founder to serve again" serves 1 2
expect_exit 77 at 4 flyrpc login "$word"
expect_text "$err" "already used"
expect_exit 77 at 4 flyrpc login "$founders"
expect_text "$err" "already used"

step "a word of another cluster, a cut one, one that has expired"
expect_exit 0 at 1 flyrpc invite eve --life 1s --json
word=$(json_get .invite)
sleep 1.1 # its life
expect_exit 77 at 4 flyrpc login "$word"
expect_text "$err" "expired"
expect_exit 64 at 4 flyrpc login "${word%???}"
expect_text "$err" "truncated"
expect_exit 0 at 4 flynode init --state "$tmp/home4/other" --region SIN --advertise 10.74.0.1 --json
expect_exit 77 at 4 flyrpc login "$(json_get .invite)"
expect_text "$err" "does not belong to the invite's cluster"

step "contexts: use another one, name one for a command, forget one"
expect_exit 0 at 4 flyrpc context list --json
expect_json 'map(select(.used) | .name) == ["mine"] and any(.[]; .subject == "ada")'
hers=$(jq -r '.[] | select(.subject == "ada") | .name' "$out")
expect_exit 0 at 4 flyrpc context use "$hers"
expect_exit 0 at 4 flyrpc list --json
expect_exit 0 at 4 env FLYRPC_CONTEXT=mine flyrpc invite eve
expect_exit 69 at 4 env FLYRPC_EDGE=127.0.0.1:1 flyrpc list
expect_exit 0 at 4 flyrpc context remove "$hers"
expect_exit 1 at 4 flyrpc context use "$hers"
expect_text "$err" "context list"

step "half of its life later a token is renewed by the way, and what it was for stays"
expect_exit 0 at 4 flyrpc context use mine
kept=$tmp/home4/.config/flylight/contexts/mine.json
before=$(jq -r .token "$kept")
expect_exit 0 at 4 flyrpc regions
expect_equal "$(jq -r .token "$kept")" "$before" "the token on the first day"
expect_exit 0 at 4 env FLY_CLOCK_AHEAD_S=$((20 * 86400)) LD_PRELOAD="$FLY_BIN/fly_clock.so" flyrpc regions
after=$(jq -r .token "$kept")
[ "$after" != "$before" ] || fail "the token is the old one"
for part in .subject .scope .id; do
    expect_equal "$(flyrpc token inspect "$after" --json 2>/dev/null | jq -r "$part")" \
        "$(flyrpc token inspect "$before" --json 2>/dev/null | jq -r "$part")" "$part of the token"
done
expect_exit 0 at 4 flyrpc regions
