#!/bin/bash
# A large round on a slow link continues where it stopped after the standby's host was cut off.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
needs tc

volumes=(data)
# has_over BYTES - of the round in `incoming`, which a new round would replace
has_over() {
    incoming=${incoming:-$(compgen -G "$tmp/home$standby/state/standby/*/in-*")}
    [ "$(stat -c %s "$incoming" 2>/dev/null || echo 0)" -gt "$1" ]
}

step "a round of 30 MB begins"
app_hosts_up 2
expect_mounts
mkdir "$tmp/app"
echo app >"$tmp/app/file"
expect_exit 0 fly deploy "$tmp/app" --name app --worker --volume data:/v:100MB -- sleep 100000
expect_exit 0 fly exec app -- sh -c 'head -c 30000000 /dev/urandom >/v/big && sync -f /v'
for i in 1 2; do expect_exit 0 at "$i" tc qdisc add dev eth0 root tbf rate 8mbit burst 64k latency 200ms; done
expect_exit 0 fly volume standby data --no-wait
await_group '.machine != null'
wait_for 120 "a part of the round" has_over 1000000

step "the connection is lost, and returns"
cut "$standby"
wait_for 120 "a failed piece" grep -q 'standby.failed.*error="host' "$tmp/h$primary/log"
size=$(stat -c %s "$incoming")
mend "$standby"
wait_for 120 "the same round to continue" has_over $((size + 2000000))
for i in 1 2; do expect_exit 0 at "$i" tc qdisc del dev eth0 root; done
await_current
wait_for 120 "equal images" images_are_equal
