#!/bin/bash
# The first node is lost while the slices are local. Each refusal names the next step, and replication resumes.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
call_s=$((3 * call_s))

store_is() { fly store --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
is_replicated() { store_is '.summary == "Any one node may die."'; }
are_local() { ! compgen -G "$tmp/home[123]/state/slices/*/moved" >/dev/null; }
is_dead() { fly members --json 2>"$err" </dev/null | jq -e 'any(.name == "host1" and .state == "dead")' >/dev/null; }
resumes() { fly store together >"$out" 2>"$err" </dev/null; }

step "three hosts with local slices"
with_etcd
app_hosts_up 3
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
wait_for 300 "replicated slices" is_replicated
expect_exit 0 fly store local --addr 10.74.0.2
wait_for 60 "the slices to be local" are_local
wait_for 60 "all nodes to know that" store_is 'all(.slices[]; .together | not)'

step "the first node is lost, and a new host replaces it"
power_off 1
wait_for 60 "host1 to be dead" is_dead
expect_exit 75 fly store together
slice=$(grep -oP 'flyrpc cluster slice forget \K\w+' "$err") || fail "the refusal names no slice"
expect_exit 0 fly members revoke host1
expect_exit 0 fly slice forget "$slice" --yes
expect_exit 0 fly join-token create
join_token=$(grep -om1 'fly-join-1[^" ]*' "$out")
host_count=5
host 5
expect_exit 0 at 5 flynode join --host --region SIN "$join_token"
start_host 5
wait_for 60 "the command to be accepted" resumes
wait_for 180 "replicated slices" is_replicated

step "an app can have failover again"
volumes=(stock)
mkdir "$tmp/shop"
echo 'exec python3 -m http.server -d /stock 8080' >"$tmp/shop/run.sh"
expect_exit 0 fly deploy "$tmp/shop" --port 8080 --stop-timeout 1s --volume stock:/stock:20MB -- sh run.sh
for i in 2 3 5; do image_on "$i" stock; done >>"$tmp/mounts"
expect_exit 0 fly protect shop
await_current
group_is .failover_armed || fail "failover is not armed"
