#!/bin/bash
# The store of a protected app while whole hosts come and go: three hosts shut down in turn, and `flyrpc store local`
# and `together` while the first node is down, and after it was removed. About five minutes.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
call_s=$((3 * call_s))
volumes=(stock)

store_is() { fly store --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
doctor_says() { ! fly doctor >"$out" 2>"$err" </dev/null && grep -q "^WRONG.*$1" "$out"; }
shop_serves() { at "$laptop" curl -fsS -m 30 -H 'Host: shop.localhost' "http://10.74.0.$1:7480/" >"$out" 2>"$err"; }
is_dead() { fly members --json 2>"$err" </dev/null | jq -e "any(.name == \"$1\" and .state == \"dead\")" >/dev/null; }
are_local() {
    local i
    for i in "$@"; do ! compgen -G "$tmp/home$i/state/slices/*/moved" >/dev/null || return 1; done
}
# The first node's slice records the used invites.
signs_in() {
    run fly invite "$1"
    [ "$code" -eq 0 ] || return 1
    run at "$laptop" env XDG_CONFIG_HOME="$tmp/$1" flyrpc login "$(cat "$out")"
    [ "$code" -eq 0 ]
}

await_protection() {
    wait_for 180 "replicated slices" store_is '.summary == "Any one node may die." and .failover_apps == ["shop"]'
    await_current
}

stop_host_node() {
    kill -TERM "${node_pid[h$1]}"
    wait_for 60 "the node of host $1 to stop" node_stopped "h$1"
}

shut_down() {
    expect_exit 0 "$root/deploy/stop-vms" --evacuate "$tmp/home$1/state"
    expect_exit 0 "$root/deploy/stop-vms" "$tmp/home$1/state"
    stop_host_node "$1"
    power_off "$1"
}

# Does not wait for the node, which serves only with a quorum.
boot() {
    reboot_mounts "$1"
    expect_exit 0 "$root/deploy/stop-vms" --resume "$tmp/home$1/state"
    mend "$1"
    launch_host "$1"
}

step "three hosts and a protected app"
with_etcd
app_hosts_up 3
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
mkdir "$tmp/shop"
echo 'exec python3 -m http.server -d /stock 8080' >"$tmp/shop/run.sh"
expect_exit 0 fly deploy "$tmp/shop" --port 8080 --stop-timeout 1s --volume stock:/stock:20MB -- sh run.sh
expect_mounts
wait_for 300 "a quorum" store_is '.summary == "Any one node may die."'
expect_exit 0 fly protect shop
await_protection

step "the hosts shut down in turn, and the app on the last one keeps serving"
expect_exit 0 fly drain host1
refuse_text "$err" "etcd has no quorum"
shut_down 1
wait_for 60 "two members" store_is '.replicas | map(select(.up)) | length == 2'
await_current
run fly drain host2 # a standby may have nowhere to go
expect_text "$err" "once host2 is off, etcd has no quorum"
shut_down 2
wait_for 60 "the finding" doctor_says "Start host[12], host[12]"
store_is '.suspended_apps == ["shop"]' || fail "failover is not suspended"
expect_exit 75 fly apps stop shop --timeout 20s
expect_text "$err" "etcd has no quorum: start host"
for _ in $(seq 20); do # longer than a lease
    shop_serves 3 || fail "the app on the last host has stopped"
    sleep 1
done

step "failover resumes with the quorum, and is suspended again"
boot 2
wait_for 60 "failover to resume" store_is '.failover_apps == ["shop"]'
shop_serves 3 || fail "the app has stopped"
stop_host_node 2
store_is '.suspended_apps == ["shop"]' || fail "failover is not suspended"
power_off 2
shut_down 3
refuse_text "$tmp/h3/log" "not replaced in time"

step "the first two hosts return, and the app waits for the writes of the third"
boot 1
boot 2
wait_for 120 "the app's outage" doctor_says "host host3 is unreachable, and has the volume"
boot 3
wait_for 120 "three hosts" has_hosts 3
for i in 1 2; do wait_for 60 "host $i to serve" fly uncordon "host$i" >"$out" 2>"$err"; done
await_protection

step "the slices become local while the first node is down, and it follows when it returns"
power_off 1
wait_for 60 "host1 to be dead" is_dead host1
wait_for 60 "a new user" signs_in bob
wait_for 120 "the app" shop_serves 2
expect_exit 0 fly store local
expect_text "$err" "stays in etcd: host1"
wait_for 60 "the slices to be local" are_local 2 3
store_is '.suspended_apps == ["shop"]' || fail "failover is not suspended"
wait_for 60 "a new user" signs_in carl
boot 1
wait_for 60 "all slices to be local" are_local 1 2 3
wait_for 60 "a new user" signs_in dora
expect_exit 0 fly store together --addr 10.74.0.3
await_protection

step "the first node is removed for good, and a new host replaces it"
power_off 1
wait_for 60 "host1 to be dead" is_dead host1
expect_exit 0 fly members revoke host1
expect_exit 0 fly join-token create
join_token=$(grep -om1 'fly-join-1[^" ]*' "$out")
host_count=5
host 5
image_on 5 stock >>"$tmp/mounts"
expect_exit 0 at 5 flynode join --host --region SIN "$join_token"
start_host 5
await_protection

step "without a first node, the slices become local, stay so through restarts, and are replicated again"
expect_exit 0 fly store local
expect_text "$err" "stays in etcd"
wait_for 60 "the slices to be local" are_local 2 3 5
for i in 2 3 5; do
    stop_host_node "$i"
    start_host "$i"
    wait_for 60 "a new user" signs_in "user$i"
    are_local 2 3 5 || fail "a slice has returned to etcd"
done
wait_for 60 "the summary" store_is '.summary | contains("its slice stays in etcd")'
wait_for 60 "the app" shop_serves 5
expect_exit 0 fly store together
await_protection
