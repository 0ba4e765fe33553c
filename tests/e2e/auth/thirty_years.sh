#!/bin/bash
# A key holder and a plain node run for 30 years, in steps of 300 days, while a user keeps a login in use. The cluster
# is founded in 1970, and its clocks are once far ahead. Each machine has its own network namespace, so TLS is in use.
# Labels: slow no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/clock.sh"

day=86400
set_clock 0
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

on() { at "$1" env FLY_CLOCK_FILE="$tmp/clock-offsets" LD_PRELOAD="$FLY_BIN/fly_clock.so" "${@:2}"; }
renewals() { grep -c node.credential_renewed "$tmp/h$1/log"; }
has_renewed() { [ "$(renewals "$1")" -gt "$2" ]; }
saved_token() { jq -r .token "$tmp/home3/.config/flylight/contexts/host1.json"; }
# The edge is host1, and the only machine of the region is host2.
launches() { on "$1" flyrpc launch --region NRT --memory 1 --cores 1 --ttl 1m --timeout 5s >"$out" 2>"$err"; }
renews_login() { on 3 flyrpc regions --timeout 5s >"$out" 2>"$err" && [ "$(saved_token)" != "$1" ]; }
start_host() {
    local before
    before=$(grep -sc node.serving "$tmp/h$1/log")
    if [ "$1" = 1 ]; then
        shifted service 1 --http 10.74.0.1:7403
    else
        shifted service "$1" --machines "$tmp/machines.csv"
    fi
    wait_for "$ready_s" "host$1 to serve" serves "$1" $((${before:-0} + 1))
}
# jump_to SECONDS - and waits until both nodes have renewed their credentials
jump_to() {
    local first second
    first=$(renewals 1) second=$(renewals 2)
    set_clock "$1"
    wait_for 60 "host1's renewal at $(($1 / day)) days" has_renewed 1 "$first"
    wait_for 60 "host2's renewal at $(($1 / day)) days" has_renewed 2 "$second"
}

hosts_up 4
printf '%s\n' name,region,address,cores,memory_bytes,status m2,NRT,10.0.0.1:1,64,256000000000,available \
    >"$tmp/machines.csv"

step "a cluster that was founded in 1970 works once it has the time, also on a node that was off then"
set_clock "30 * day - $(date +%s)"
expect_exit 0 on 1 flynode init --region SIN --advertise 10.74.0.1 --roles-for-join peer,edge --json
token=$(json_get .join_token)
start_host 1
expect_exit 0 on 2 flynode join --region NRT "$token"
start_host 2
stop_node h2
set_clock 0
wait_for 60 "host1 to restart with new certificates" serves 1 2
start_host 2
wait_for 60 "a launch" launches 1

step "certificates from a clock that was two years ahead are valid after the correction"
jump_to $((730 * day))
set_clock 0
stop_node h1
stop_node h2
start_host 1
start_host 2
wait_for 60 "a launch" launches 1

step "thirty years pass"
expect_exit 0 on 1 flyrpc invite ada --session 365d
expect_exit 0 on 3 flyrpc login "$(cat "$out")"
ca=$tmp/home3/.config/flylight/contexts/host1.pem
cp "$ca" "$tmp/first-ca.pem"
for ((days = 300; days <= 11100; days += 300)); do
    before=$(saved_token)
    if [ "$days" -lt 1000 ]; then # the credentials from the wrong clock last until then
        set_clock $((days * day))
    else
        jump_to $((days * day))
    fi
    wait_for 60 "the login's renewal after $days days" renews_login "$before"
done
wait_for 60 "a launch" launches 3
expect_exit 0 on 3 curl -fsS -o /dev/null --cacert "$ca" https://10.74.0.1:7403/
expect_exit 60 on 3 curl -fsS -o /dev/null --cacert "$tmp/first-ca.pem" https://10.74.0.1:7403/
restarts=$(grep -c node.restarting "$tmp/h2/log")
[ "$restarts" -le 4 ] || fail "host2 has restarted $restarts times"

step "a node still joins, and a user still signs in"
expect_exit 0 on 1 flyrpc join-token create --json
expect_exit 0 on 4 flynode join --region SIN "$(json_get .token)"
expect_exit 0 on 1 flyrpc invite root --scope regions,admin
expect_exit 0 on 1 flyrpc login "$(cat "$out")"

step "the hint of an expired login works, even on a key holder whose own login has expired"
jump_to $((11500 * day))
has_expired() { ! on 3 flyrpc regions --timeout 5s >"$out" 2>"$err" && grep -q "login has expired" "$err"; }
wait_for 60 "the hint" has_expired
read -ra words < <(sed -n "s/.*'sudo \(flyrpc users invite ada [^']*\)'.*/\1/p" "$err")
expect_exit 0 on 1 "${words[@]}"
expect_exit 0 on 3 flyrpc login "$(cat "$out")"
expect_equal "$(ls "$tmp/home3/.config/flylight/contexts/"*.json)" "${ca%.pem}.json" "the contexts"
wait_for 60 "a launch" launches 3

step "a revoked node renews nothing"
stop_node h2
wait_for 60 "the revocation" on 1 env XDG_CONFIG_HOME="$tmp/none" FLYNODE_STATE="$tmp/home1/state" \
    flyrpc members revoke host2 --force
cp "$tmp/home2/state/credential" "$tmp/credential"
set_clock $((11800 * day))
expect_exit 77 on 2 flynode run --runtime off --http off
set_clock $((11900 * day))
expect_exit 1 on 2 flynode run --runtime off --http off
cmp "$tmp/home2/state/credential" "$tmp/credential" || fail "the revoked node has a new credential"
stop_node h1
