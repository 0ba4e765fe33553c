#!/bin/bash
# Outages that no replica's state shows: a firewall between the proxies, a start that never ends, and a host that is
# off. Doctor names each, and the webhook hears of each once, although the first sender cannot reach it. Two hosts with
# default settings; about six minutes.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
needs nft python3
call_s=$((3 * call_s))

events() { jq -sr --arg key "$1" 'map(select(.key | startswith($key)).status) | join(" ")' "$tmp/events"; }
has_events() { [ "$(events "$1")" = "$2" ]; }
doctor_says() { ! fly doctor >"$out" 2>"$err" </dev/null && grep -q "^WRONG.*$1" "$out"; }
is_well() { fly doctor >"$out" 2>"$err" </dev/null; }
# block HOST input|output PORT
block() {
    expect_exit 0 at "$1" nft "add table inet $2; add chain inet $2 $2 { type filter hook $2 priority 0; };
        add rule inet $2 $2 tcp dport $3 reject"
    cut_off[$1]=1
}
unblock() { expect_exit 0 at "$1" nft "delete table inet $2" && unset "cut_off[$1]"; }

step "two hosts, a webhook, and an app that sleeps"
app_hosts_up 2
expect_exit 0 at 1 flyrpc invite root --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
start_webhook
mkdir "$tmp/shop" "$tmp/nap"
echo hello >"$tmp/nap/index.html"
expect_exit 0 fly deploy "$tmp/nap" --sleep 10s
sleeps() { fly ps nap --json >"$out" && jq -e '.[0].state == "sleeping"' "$out" >/dev/null; }
wait_for 120 "the app to sleep" sleeps
home=$(json_get '.[0].machine | .[4:5]')
wait_for 60 "a cluster that is well" is_well

step "a firewall blocks the proxies' port, and no node reaches the webhook"
block 1 output 9000
block 2 output 9000
block "$home" input 7406
wait_for 60 "the finding" doctor_says "nap: edge host$((3 - home)) cannot reach port 7406 on host$home"
wait_for 90 "the undelivered alert" doctor_says "not delivered.*nap: edge"

step "the node that does not run the checks delivers the alert"
expect_exit 0 fly members --json
second=$(json_get 'max_by(.id).name | .[4:5]')
unblock "$second" output
wait_for 150 "the alert" has_events app:root/nap firing
unblock "$home" input
wait_for 120 "the recovery" has_events app:root/nap "firing resolved"
sleeps || fail "the checks have woken the app"
refuse_text <(fly logs nap) waking

step "a deploy causes no alert, and a start that never ends causes one"
cat >"$tmp/shop/run.sh" <<'SH'
while [ -e /data/lock ]; do sleep 1; done
python3 -m http.server 8080 &
echo $! >/data/pid
wait $!
SH
expect_exit 0 fly deploy "$tmp/shop" --port 8080 --stop-timeout 1s -- sh run.sh
expect_exit 0 fly deploy "$tmp/shop" --env VERSION=2
expect_equal "$(events app:root/shop)" "" "the alerts of a deploy"
# shellcheck disable=SC2016
run fly exec shop -- sh -c 'touch /data/lock; kill -9 "$(cat /data/pid)"'
wait_for 90 "the finding" doctor_says "shop has 0 of 1 .*down for more than"
wait_for 90 "the alert" has_events app:root/shop firing
expect_exit 0 fly ps shop --json
expect_exit 0 fly exec "$(json_get '.[0].id')" -- rm /data/lock
wait_for 120 "the recovery" has_events app:root/shop "firing resolved"
unblock $((3 - second)) output

step "a host that is shut down is reported across restarts, until it is forgotten"
expect_exit 0 fly apps destroy shop
expect_exit 0 fly apps destroy nap
restart_first() { kill -KILL "${node_pid[h1]}" && start_host 1; }
kill -TERM "${node_pid[h2]}"
wait_for 60 "the finding" doctor_says "host2 is shut down"
wait_for 90 "the alert" has_events host:host2 firing
# A node that is killed before it has stored a delivery repeats the call.
wait_for 60 "the node to note the delivery" grep -q 'webhook.sent summary="host2' "$tmp/h1/log"
wait_for 60 "the finding" doctor_says "host2 is shut down"
restart_first
wait_for 60 "the finding after a restart" doctor_says "host2 is missing"
expect_exit 0 fly members forget host2
wait_for 120 "the recovery" has_events host:host2 "firing resolved"
restart_first
wait_for 60 "the restarted node" fly members
! doctor_says "nodes.*host2" || fail "doctor reports a forgotten host"
