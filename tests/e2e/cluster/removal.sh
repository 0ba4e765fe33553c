#!/bin/bash
# `flyrpc machines remove` on three hosts with etcd: it names what would be lost, moves the rest, can be repeated after
# an interruption, and works for a dead machine and for the first one. A removed machine can join again under its name.
# Labels: long
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

volumes=(data)

remove() { fly machines remove "$@"; }
expect_losses() {
    expect_json '[.losses[] | select(.accepted | not) | .name] | sort | join(" ") == $names' --arg names "$1"
}
lists() { [ "$(fly "$1" --json 2>/dev/null | jq -r 'map(.name) | sort | join(" ")')" = "$2" ]; }
is_in_state() { fly members --json 2>/dev/null | jq -e "any(.name == \"$1\" and .state == \"$2\")" >/dev/null; }
tolerates_loss() { fly store 2>/dev/null | grep >/dev/null 'Any one node may die'; }
is_well() {
    run fly doctor --json
    jq -e 'map(select(.ok | not) | .about) == ["backups"]' "$out" >/dev/null # the volume has none
}
has_word() { fly exec keeper -- cat /data/word >"$out" 2>"$err" </dev/null && [ "$(cat "$out")" = kept ]; }
serves_site() { [ "$(at "$laptop" curl -sS -m 30 -H 'Host: site.local' "http://10.74.0.$1/" 2>"$err")" = hello ]; }
signs_in() {
    run fly invite "$1"
    [ "$code" -eq 0 ] || return 1
    run at "$laptop" env XDG_CONFIG_HOME="$tmp/$1" flyrpc login "$(cat "$out")"
    [ "$code" -eq 0 ]
}

readdress() { ip -n "$(space 3)" addr del "$1/24" dev eth0 && ip -n "$(space 3)" addr add "$2/24" dev eth0; }

# expect_cluster NAMES - these are the only nodes and machines, and the apps have their data
expect_cluster() {
    wait_for 60 "the nodes $1" lists members "$1"
    wait_for 60 "the machines $1" lists machines "$1"
    wait_for 90 "the volume's data" has_word
    wait_for 60 "the site" serves_site "${1: -1}"
    expect_exit 0 fly list --token "$token"
}

# add_again HOST VIA - with an empty disk
add_again() {
    power_off "$1"
    reboot_mounts "$1"
    mv "$tmp/home$1/state" "$(mktemp -d "$tmp/former.XXXX")"
    mend "$1"
    # The kernel takes a moment to use the link again, and to forget the neighbours that it could not reach.
    wait_for 30 "the link" at "$1" bash -c "exec 2>/dev/null <>/dev/tcp/10.74.0.$2/7401"
    expect_exit 0 at "$1" flynode join --host --region SIN --via "10.74.0.$2" "$join_token"
    start_host "$1"
    wait_for 60 "three machines" lists machines "host1 host2 host3"
    wait_for 180 "copies of the cluster's state" tolerates_loss
}

# queue_on HOST - sets `queue` to a new queue in that host's slice
queue_on() {
    local i slice
    expect_exit 0 fly machines --json
    slice=$(json_get ".[] | select(.name == \"host$1\") | .slice")
    for ((i = 0; i < 100; i++)); do
        expect_exit 0 fly work put "mail$i" --data hello
        expect_exit 0 fly work stats --json
        queue=$(jq -r --arg slice "$slice" '.[] | select(.slice == $slice) | .queue' "$out")
        [ -z "$queue" ] || return 0
    done
    fail "no queue is in the slice of host $1"
}

step "new machines have the names of their nodes"
with_etcd
app_hosts_up 3
expect_mounts
lists machines "host1 host2 host3" || fail "the machines have other names: $(fly machines)"
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
mkdir "$tmp/site" "$tmp/keeper"
echo hello >"$tmp/site/index.html"
echo 'worker: sleep 100000' >"$tmp/keeper/Procfile"
expect_exit 0 fly cordon host3
expect_exit 0 fly deploy "$tmp/site" --count 2
expect_exit 0 fly uncordon host3
expect_exit 0 fly cordon host1
expect_exit 0 fly cordon host2
expect_exit 0 fly deploy "$tmp/keeper" --volume data:/data:20MB --stop-timeout 1s
expect_exit 0 fly exec keeper -- sh -c 'echo kept >/data/word && sync -f /data'
expect_exit 0 fly launch --region SIN --memory 64MB --cores 0.1 --wait --volume scratch:/data:10MB --json \
    -- sleep 100000
vm=$(json_get .id)
expect_exit 0 fly uncordon host1
expect_exit 0 fly uncordon host2
expect_exit 0 fly volume snapshot data
expect_exit 0 fly token create --scope read --ttl 1h
token=$(cat "$out")
wait_for 180 "copies of the cluster's state" tolerates_loss
queue_on 3

step "bad input and losses are refused, and nothing changes"
expect_exit 64 remove host3 --accept-loss everything
expect_exit 64 remove host3 -- -oProxyCommand=true
expect_exit 1 remove host9
expect_exit 77 remove host3 --token "$token"
expect_exit 1 remove host3 --json
expect_losses "queue:$queue snapshots:ada/data vm:$vm volume:ada/scratch"
expect_exit 1 remove host3 --accept-loss "queue:$queue,vm:$vm,volume:ada/data,snapshots:ada/data"
expect_text "$err" "add --accept-loss volume:ada/scratch"
losses=queue:$queue,snapshots:ada/data,vm:$vm,volume:ada/scratch
expect_exit 0 remove host3 --accept-loss "$losses" --plan
expect_exit 0 fly machines --json
expect_json 'length == 3 and all(.cordoned | not)'

step "the plan names an app that only this machine may run, even without a replica"
expect_exit 0 fly apps set site --machine host1
expect_exit 0 fly scale site 0
expect_exit 1 remove host1 --plan --json
expect_json 'any(.losses[]; .name == "replicas:ada/site")'
expect_exit 0 fly apps set site --unset machine
expect_exit 0 fly cordon host3
expect_exit 0 fly scale site 2
expect_exit 0 fly uncordon host3

step "a volume that cannot move stops the removal"
expect_exit 0 fly cordon host1
expect_exit 0 fly cordon host2
expect_exit 1 remove host3 --accept-loss "$losses" --json
expect_losses "replicas:ada/keeper volume:ada/data"
expect_text "$err" "flyrpc machines uncordon host3"
expect_exit 0 fly uncordon host1
expect_exit 0 fly uncordon host2

step "a removal is killed while the node stops, and is repeated"
remove host3 --accept-loss "$losses" >"$tmp/first" 2>&1 &
wait_for 180 "the node to be told" grep -qE 'node\.removed|was not removed' "$tmp/h3/log" "$tmp/first"
kill_processes_of "$laptop"
wait_for 60 "the node to stop" node_stopped h3
! serves_site 3 || fail "the removed machine still serves the site"
expect_exit 0 remove host3 --accept-loss "queue:$queue" --json
expect_json '. == {node: "host3", removed: true, uninstalled: false}'
expect_cluster "host1 host2"
expect_exit 0 fly keys --json
expect_json '[.revoked[].name] == ["host3"] and ([.gossip_keys[0], .token_keys[0]] | all(.exposed | not))'
expect_exit 0 remove host3
wait_for 120 "doctor to find nothing wrong" is_well

step "the machine joins again"
add_again 3 1
expect_exit 0 fly volume move data host3
expect_exit 0 fly protect keeper --interval 1s
await_current

step "doctor names a machine that has come back with another address"
power_off 3
reboot_mounts 3
readdress 10.74.0.3 10.74.0.33
settings=$(jq 'del(.follows)' "$tmp/home3/state/node.json") # as after --advertise
echo "$settings" >"$tmp/home3/state/node.json"
mend 3
launch_host 3
wait_for 120 "the node to give up" node_stopped h3
expect_exit 1 fly doctor
expect_text "$out" "host3 cannot start, because its machine has come back with another address, 10.74.0.33"
readdress 10.74.0.33 10.74.0.3

step "a dead machine is removed once its volume has failed over"
await_group '.primary != "host3" and .writable'
expect_exit 1 remove host3 --json
expect_losses "failover unchecked"
expect_exit 0 remove host3 --accept-loss failover,unchecked
expect_cluster "host1 host2"
add_again 3 1
await_current

step "the first machine is removed through itself, and invites still work"
expect_exit 0 remove host1 --addr 10.74.0.1 --accept-loss failover
expect_cluster "host2 host3"
wait_for 60 "a new user" signs_in bob
expect_exit 0 fly work stats
add_again 1 2
expect_cluster "host1 host2 host3"
wait_for 120 "doctor to find nothing wrong" is_well

step "a lost volume is not blamed on the new machine with the same name"
volumes+=(lost)
expect_mounts
expect_exit 0 fly deploy "$tmp/keeper" --name lost --machine host1 --volume lost:/data:20MB --stop-timeout 1s
power_off 1
wait_for 60 "host1 to be dead" is_in_state host1 dead
expect_exit 1 remove host1 --json
expect_exit 0 remove host1 --accept-loss "$(json_get '[.losses[].name] | join(",")')"
wait_for 60 "two nodes" lists members "host2 host3"
expect_exit 1 fly doctor
expect_text "$out" "flyrpc backup restore --app lost"
refuse_text "$out" "start the node on host1"
add_again 1 2
expect_exit 1 fly doctor
expect_text "$out" "flyrpc backup restore --app lost"
refuse_text "$out" "start the node on host1"
