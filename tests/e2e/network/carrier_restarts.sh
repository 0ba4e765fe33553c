#!/bin/bash
# Under HTTP load, and with a PostgreSQL session between two hosts, both nodes restart and get another executable, and
# the app is deployed. No request fails. The session survives it all, and never pauses for more than a second. Revoking
# a host then ends its traffic.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs nft "$postgres_bin/psql"

machine() { fly machines --json </dev/null | jq -r ".[] | select(.name | startswith(\"host$1\")) | .name"; }
# on HOST COMMAND... - the command's new VMs go there
on() {
    local other
    other=$(machine $((3 - $1)))
    expect_exit 0 at 1 flyrpc cordon "$other"
    expect_exit 0 "${@:2}"
    expect_exit 0 at 1 flyrpc uncordon "$other"
}
lines() { wc -l <"$tmp/$1"; }
has_lines() { [ "$(lines "$1")" -ge "$2" ]; }
session_advances() {
    [ ! -s "$tmp/session.err" ] || fail "the session has failed: $(cat "$tmp/session.err")"
    has_lines session "$1"
}
# Both kinds of traffic advance, and nothing has failed so far.
flows() {
    wait_for 30 "the session" session_advances $(($(lines session) + 10))
    wait_for 30 "the visitors" has_lines visits $(($(lines visits) + 20))
    ! grep -v '^200 ' "$tmp/visits" >"$out" || fail "requests have failed"
}
start() {
    start_host "$1"
    wait_for 60 "both hosts" has_hosts 2
    flows
}
deploy() {
    expect_exit 0 fly deploy "$tmp/shop" --count 2 --link db --env ROUND="$1"
    flows
}
has_new_carrier() { [ "/proc/$(carrier_of "$1")/exe" -ef "$tmp/next/flynode" ]; }

app_hosts_up 2
mkdir "$tmp/shop" "$tmp/next"
cp "$root/tests/e2e/lib/private/visitors.py" "$tmp/shop"
echo "web: python3 visitors.py serve" >"$tmp/shop/Procfile"
postgres_image "$tmp/db.tar"
on 2 fly deploy "$tmp/db.tar" --name db --private --volume rows:/data:200MB --secret POSTGRES_PASSWORD=word
on 1 fly deploy "$tmp/shop" --name client --link db --worker -- sleep 100000
client=$(jq .pid "$tmp"/home1/state/vms/*/state.json)
db=$(nsenter --target "$client" --net --mount getent hosts db | awk '{ print $1 }')
expect_exit 0 fly deploy "$tmp/shop" --count 2 --link db

sql() { PGPASSWORD=word nsenter --target "$client" --net "$postgres_bin/psql" -h "$db" -U postgres -XAt "$@"; }
wait_for 60 "PostgreSQL" sql -c 'select 1' >"$out" 2>"$err"
touch "$tmp/session" "$tmp/visits"
sql -f - <<<'select pg_backend_pid(), extract(epoch from clock_timestamp()) \watch 0.05' \
    >"$tmp/session" 2>"$tmp/session.err" &
for edge in 1 2; do
    wait_for 60 "edge $edge" at "$laptop" curl -sf -H 'Host: shop.localhost' "http://10.74.0.$edge:7480/"
done
call_s=0 at "$laptop" python3 "$tmp/shop/visitors.py" visit "$tmp/enough" 10.74.0.{1,2} >"$tmp/visits" &
flows
settled=$(lines session)

for host in 1 2; do
    step "the node of host $host restarts, and keeps its carrier"
    carrier=$(carrier_of "$host") || fail "host $host has no carrier"
    stop_node "h$host"
    flows
    start "$host"
    expect_equal "$(carrier_of "$host")" "$carrier" "the carrier"
done

step "both nodes stop, and one starts without the other"
stop_node h1
stop_node h2
flows
start_host 1
flows
start 2

ln -s "$FLY_BIN"/fly* "$tmp/next"
cp --remove-destination "$FLY_BIN/flynode" "$tmp/next"
PATH=$tmp/next:$PATH
for host in 1 2; do
    step "host $host gets another executable, and replaces its carrier"
    stop_node "h$host"
    start "$host"
    wait_for 60 "the new carrier" has_new_carrier "$host"
    flows
done
step "the app is deployed"
deploy 1
touch "$tmp/enough"

read -r backends pause_ms < <(awk -F'|' -v settled="$settled" 'NF == 2 {
        backends += !seen[$1]++
        if (NR > settled && $2 - last > longest) longest = $2 - last
        last = $2
    } END { printf "%d %d\n", backends, 1000 * longest }' "$tmp/session")
step "$(lines visits) requests have succeeded, and the longest time between two queries was $pause_ms ms"
expect_equal "$backends" 1 "the number of sessions"
[ "$pause_ms" -le 1000 ] || fail "the session paused for $pause_ms ms"

step "a revoked host loses its connection, although its node cannot tell its carrier"
freeze h2
expect_exit 0 at 1 flyrpc members revoke host2 --force
is_connected() { ip netns exec "$(space 1)" ss -Htnp state established | grep >/dev/null flylight-carry; }
wait_for 5 "host 1 to close the connection" eval '! is_connected'
PGCONNECT_TIMEOUT=2 expect_exit 2 sql -c 'select 1'
kill -KILL "${node_pid[h2]}"
wait_for 10 "the carrier of host 2 to exit" eval '! carrier_of 2 >/dev/null'
