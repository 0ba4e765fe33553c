#!/bin/bash
# Replicas leave a drained host for hosts that lack their files, and leave a dead host whose slice a standby serves.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/etcd.sh"

replicas() { flyrpc list --name "$1" --json --timeout 10s >"$out" 2>"$err" && jq -e "$2" "$out" >/dev/null; }
deploy() { expect_exit 0 flyrpc deploy "$tmp/job" --memory 64MB --disk 20MB --json "$@"; }
host() {
    take_vm_ports
    start_member "$1" --host --host-cores 8 --vm-ports "$vm_ports" --etcd "$etcd_urls"
}
machines() { flyrpc machines --json | jq -e "length == $1" >/dev/null; }

etcd_make 1
etcd_start 0
cluster_init a --region SIN
host a
use_edges regions,launch,run,read,destroy,watch,exec,admin a
mkdir "$tmp/job"
echo 'worker: sleep 1000' >"$tmp/job/Procfile"
deploy --name db --volume data:/data:10MB
cluster_join b --region SIN
host b
wait_for 30 "two hosts" machines 2
deploy --count 2
cluster_join c --region SIN
host c
wait_for 30 "three hosts" machines 3

step "a drain spreads replicas, and moves an app with its volume"
expect_exit 0 flyrpc cordon a
run flyrpc run db -- true
expect_text "$err" "has the app's volumes and is cordoned"
expect_exit 0 flyrpc drain a
replicas db 'length == 1 and .[0].node != "a"' || fail "the app with a volume has not moved: $(cat "$out")"
refuse_text "$err" "limited to one replica"
replicas job 'map(.node) | sort == ["b", "c"]' || fail "the replicas are not spread: $(cat "$out")"
expect_exit 0 flyrpc uncordon a
expect_exit 0 flyrpc volume move data a

step "an identical deploy replaces the replica of a dead host, and does not wait for it to stop"
kill -KILL "${node_pid[c]}"
wait_for 90 "a standby to report the host" replicas job 'any(.reason == "host")'
expect_exit 0 flyrpc ps job
expect_text "$out" "unknown: the host is unreachable"
expect_exit 75 flyrpc logs job
expect_text "$out" "fly started"
grep -q 'machine c.* is unreachable, so the log of replica' "$err" || fail "the host is not named"
deploy
expect_json '.started == 1'
expect_text "$err" "host c is unreachable"
refuse_text "$err" "waiting for replica"
wait_for 60 "the standby to remove the old replica" replicas job 'map(.node) | sort == ["a", "b"]'
host c
expect_exit 0 flyrpc apps destroy job
expect_exit 0 flyrpc apps destroy db
wait_for 60 "the old replica to be removed" nothing_left c
