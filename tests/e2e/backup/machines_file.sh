#!/bin/bash
# A backup has the cluster's machines file. A restore fills a new cluster, and replaces another file only with --yes.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"
needs restic openssl
export RESTIC_PASSWORD=battery-staple
cd "$tmp" || exit

names_are() {
    expect_exit 0 flyrpc machines export --json
    expect_equal "$(json_get '.rows | map(.name) | join(" ")')" "$1" "the stored rows"
}

cluster_init a --region SIN
start_member a
use_edges run,read,admin a
printf 'name,region,cores,memory,labels\nm1,SIN,4,8GB,ssd rack=3\n' >machines.csv
expect_exit 0 flyrpc machines apply machines.csv --detach
saved=$(flyrpc machines export)
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" "$RESTIC_PASSWORD"
expect_exit 0 flyrpc backup setup "$tmp/repository" --every 365d
expect_exit 0 flyrpc cluster destroy-policy everyone
expect_exit 0 flyrpc backup now

step "a backup has a user's booking, and so does not skip it"
ana=$(user_token ana)
is_free() { machines_are 'any(.[]; .name == "m1" and .state == "free")'; }
wait_for 60 "the machine" is_free
FLYRPC_TOKEN=$ana wait_for 60 "the cluster's version" has_usage
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve m1 --at +2h --until +1h --json
booking=$(json_get .id)
expect_exit 0 flyrpc backup now --json
expect_json '.skipped == []'
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy "$booking" --yes

step "a later file is replaced only with --yes"
echo m2,SIN,4,8GB, >>machines.csv
expect_exit 0 flyrpc machines apply machines.csv --detach
expect_exit 1 flyrpc backup restore
expect_text "$err" "machines file"
expect_exit 0 flyrpc backup restore --skip-existing
names_are "m1 m2"
expect_exit 0 flyrpc backup restore --yes
expect_text "$err" "removes 1 of today's machines"
names_are m1
stop_node a

step "a new cluster gets the file, and the destroy policy that an admin has chosen"
cluster_init b --region SIN
start_member b
use_edges run,read,admin b
expect_exit 0 flyrpc backup restore "$tmp/repository"
expect_exit 0 flyrpc cluster destroy-policy --json
expect_json '.destroy_policy == "everyone"'
expect_equal "$(flyrpc machines export)" "$saved" "the restored file"
expect_exit 0 flyrpc list --booked --json
expect_json 'length == 1 and .[0].subject == "ana" and .[0].machine == "m1"'
