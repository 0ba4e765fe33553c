#!/bin/bash
# Two hosts without etcd keep apps in their declared state: through a host's death and return, changes on both sides
# of an outage, and the loss of all records.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

declare -A ports=() regions=([a]=SIN [b]=NRT)
scopes=regions,launch,run,read,destroy,exec,watch,admin
host() { start_member "$1" --host --host-cores 16 --vm-ports "${ports[$1]}"; }
quietly() { "$@" >"$out" 2>"$err" </dev/null; }
# The list exits with 75 while a host is down.
replicas() { { quietly flyrpc list --name "$1" --json --timeout 10s || [ $? = 75 ]; } && jq -e "$2" "$out" >/dev/null; }
runs_on() { replicas "$1" "map(select(.state == \"started\") | .node) | sort == $2"; }
only_on() { replicas "$1" "all(.state == \"started\") and (map(.node) | sort) == $2"; }
says() { replicas "$1" 'length > 0' && [ "$(curl -sS -m 60 "$(json_get '.[0].url')" 2>"$err")" = "$2" ]; }
has_event() { { quietly flyrpc history "$1" || [ $? = 75 ]; } && grep -q "$2" "$out"; }
deploy() { expect_exit 0 flyrpc deploy "$tmp/site" --region NRT,any --memory 64MB --name "$@"; }
ids() { flyrpc list --json | jq -c 'map(.id) | sort'; }

step "two hosts"
cluster_init a --region SIN
for node in a b; do
    [ "$node" = a ] || cluster_join b --roles peer,edge --region "${regions[b]}"
    take_vm_ports
    ports[$node]=$vm_ports
    host "$node"
done
use_edges "$scopes" a
wait_for 30 "both hosts" sh -c 'flyrpc machines --json | jq -e "length == 2" >/dev/null'
mkdir "$tmp/site" "$tmp/job"
echo first >"$tmp/site/index.html"
echo 'worker: sleep 1000' >"$tmp/job/Procfile"
deploy site
deploy pair --count 2
deploy pinned --failover off
deploy doomed --count 2
deploy updated --count 2
expect_exit 0 flyrpc deploy "$tmp/job" --name db --region NRT --memory 64MB --volume data:/var/db:10MB
expect_exit 0 flyrpc deploy "$tmp/job" --region NRT,any --memory 64MB
expect_exit 0 flyrpc deploy "$tmp/job" --name migrates --region NRT --memory 64MB
echo 'release: echo began; sleep 1000' >>"$tmp/job/Procfile"
flyrpc deploy "$tmp/job" --name migrates >"$tmp/migration" 2>&1 </dev/null &
migration=$!
wait_for 60 "the release command" grep -qx began "$tmp/migration"
only_on site '["b"]' || fail "the preferred region was not used: $(cat "$out")"
only_on pair '["a", "b"]' || fail "the replicas are not spread: $(cat "$out")"

step "a host dies: web replicas are replaced without a command, and users go on changing apps"
kill -KILL "${node_pid[b]}"
wait_for 30 "its end" node_ended b
wait_for 60 "node a to miss it" members_are dead b
run flyrpc apps destroy doomed
echo second >"$tmp/site/index.html"
deploy updated
wait_for 60 "the site to move" runs_on site '["a"]'
says site first || fail "the replacement says: $(cat "$out" "$err")"
wait_for 60 "the pair to be complete" runs_on pair '["a", "a"]'
wait_for 30 "the move in the history" has_event site "moved a replica of web from b to a"
for name in pinned job; do
    replicas "$name" 'all(.node != "a")' || fail "$name was replaced"
    run flyrpc apps show "$name"
    expect_text "$out" "host b is unreachable"
done

step "commands for an app whose volume is on the dead host name that host, and do not wait for it"
expect_exit 75 flyrpc ps db
grep -Eq ' 1 +unknown .* b[-0-9a-f]* +worker$' "$out" || fail "the replica is missing: $(cat "$out")"
for command in "exec db -- true" "restart db" "start db" "start db --wait --timeout 1h" "scale db 1 --timeout 1h" \
    "rollback db"; do
    # shellcheck disable=SC2086
    expect_exit 75 flyrpc $command
    expect_text "$err" "host b"
done
run flyrpc doctor
expect_text "$out" "flyrpc backup restore --app db --skip-existing"
refuse_text "$out" "flyrpc start db"
expect_text "$out" "flyrpc start job"
expect_text "$out" "flyrpc machines remove b"
has_event site 'replica created' || fail "the history names no replica: $(cat "$out")"
! grep -q 'admin  *replica created' "$out" || fail "a user created the replacement: $(cat "$out")"

step "a deploy that has failed does not wait for a lost worker"
expect_exit 0 flyrpc rollback migrates --detach
wait "$migration" && fail "the deploy succeeded"
expect_text "$tmp/migration" "may have run only in part"
! sed -n '/release 2 failed/,$p' "$tmp/migration" | grep ' s)$' || fail "the deploy waited"

step "the host returns: surplus replicas, the old release and the destroyed app stop, and the pair spreads again"
host b
wait_for 60 "one replica of the site" only_on site '["a"]'
wait_for 60 "the pair to spread" only_on pair '["a", "b"]'
wait_for 60 "the destroyed app to go" replicas doomed 'length == 0'
wait_for 60 "the old release to go, and the new one to spread" \
    replicas updated 'all(.labels[0] | startswith("release=2-")) and (map(.node) | sort) == ["a", "b"]'
wait_for 60 "its replicas to start" only_on updated '["a", "b"]'
says updated second || fail "the updated app says: $(cat "$out" "$err")"
only_on pinned '["b"]' || fail "the pinned app runs as: $(cat "$out")"

step "changes on both sides of an outage: one prevails, and the other is reported"
stop_node b
expect_exit 0 flyrpc scale site 2
stop_node a
host b
use_edges "$scopes" b
expect_exit 0 flyrpc scale site 3 --detach
expect_exit 0 flyrpc scale site 4 --detach
run flyrpc doctor
refuse_text "$out" "machines remove a"
host a
wait_for 60 "four replicas" replicas site 'length == 4 and all(.state == "started")'
wait_for 30 "the history to say so" has_event site '"scaled to web=2" was superseded'
run flyrpc history
expect_text "$err" "the newest 50 events"
run flyrpc doctor
expect_text "$out" superseded
expect_exit 0 flyrpc scale site 1
run flyrpc doctor
refuse_text "$out" superseded

step "replicas without a record are adopted, and nothing restarts"
wait_for 60 "the pair to settle" only_on pair '["a", "b"]'
wait_for 60 "the updated app to settle" only_on updated '["a", "b"]'
before=$(ids)
stop_node a
stop_node b
rm "$tmp/a/state/apps"
truncate -s -1 "$tmp/b/state/apps"
host a
host b
grep -q apps.not_read "$tmp/b/log" || fail "the damaged file was not reported"
wait_for 60 "both hosts" members_are alive a b
wait_for 60 "the pair to be adopted" has_event pair "adopted the running release 1"
expect_equal "$(ids)" "$before" "the VMs"
replicas pair 'all(.restarts == 0)' || fail "a replica restarted: $(cat "$out")"
expect_exit 0 flyrpc destroy "$(json_get '.[0].id')"
wait_for 60 "the adopted app to heal" only_on pair '["a", "b"]'
for name in site pair pinned updated job db migrates; do
    expect_exit 0 flyrpc apps destroy "$name"
done
stop_node b
stop_node a
