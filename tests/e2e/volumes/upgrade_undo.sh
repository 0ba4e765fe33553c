#!/bin/bash
# An upgrade takes a snapshot. A failed one is undone unless it took traffic, and `rollback --with-data` undoes any.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/upgrades.sh"

step "a project with two volumes"
free_port
dash_url=http://127.0.0.1:$port
dash_s=300
cluster_init a --region SIN
start_member a --host --http "${dash_url#http://}"
use_edges regions,launch,run,read,destroy,exec a
push_images
project 1
expect_exit 0 flyrpc deploy "$shop"
write first
expect_exit 1 flyrpc rollback shop 1 --with-data
expect_text "$err" "no automatic snapshot"

step "an image that fails without traffic is undone"
project crash
expect_exit 1 flyrpc deploy "$shop"
expect_text "$err" "the cluster restored volumes shop_data, shop_wal"
refuse_text "$err" "may have changed"
expect_logs "1 first 1" "1 1"
expect_trashed "after the failed release 2 of shop" "1 first crash"

step "an image that has accepted a connection is not, but the user can undo it"
project served
expect_exit 1 flyrpc deploy "$shop"
expect_text "$err" "the new image may have changed the data of db"
expect_text "$err" "may have taken traffic"
expect_text "$err" "flyrpc rollback shop 1 --with-data"
expect_logs "1 first 1 served order 1" "1 1 served 1"
expect_exit 1 script -qec "flyrpc rollback shop --with-data" /dev/null <<<n
expect_text "$out" "nothing was changed"
expect_exit 0 flyrpc rollback shop --with-data
expect_logs "1 first 1 1" "1 1 1"
expect_trashed "before release 4 of shop" "1 first 1 served order 1"

step "a plain rollback offers the snapshot of an upgrade, which has no number"
project 2
expect_exit 0 flyrpc deploy "$shop"
expect_text "$err" "took a snapshot of volumes shop_data, shop_wal"
write second
expect_exit 0 flyrpc volume list --json
expect_json 'all(.[]; .snapshots == [])'
expect_exit 0 flyrpc exec shop/db -- busybox fallocate -l 510000000 /data/large
is_large() { flyrpc volume list --json | jq -e '.[] | select(.name == "shop_data") | .used_bytes > 5e8' >/dev/null; }
wait_for 120 "the size of the data" is_large
expect_exit 0 flyrpc deploy "$shop" --plan --json
expect_json '.snapshots | map([.process, .snapshot]) == [["db", true]]'
expect_exit 0 flyrpc deploy "$shop" --plan --skip-snapshot
expect_text "$out" "a new image of db starts without a snapshot"
expect_exit 0 flyrpc rollback shop --skip-snapshot
expect_text "$err" "flyrpc rollback shop 4 --with-data"
expect_text "$err" "the user has waived it"
expect_logs "1 first 1 1 2 second 1" "1 1 1 2 1"
dash POST /v1/apps/shop/rollback -H 'Content-Type: application/json' -d '{"release":4,"with_data":true}'
http_is 202
wait_for 120 "the rollback" app_is '.app.current.number == 7'
expect_logs "1 first 1 1 1" "1 1 1 1"

step "a snapshot keeps its release through later deploys"
for edit in 1 2 3; do
    project 1
    echo "# edit $edit" >>"$shop/db.sh"
    expect_exit 0 flyrpc deploy "$shop"
done
expect_exit 0 flyrpc releases shop --json
expect_json 'map(.release) | index(4) != null and index(5) == null'

step "a removed snapshot, and what a restore or an import replaces, go to the trash"
expect_exit 0 flyrpc volume snapshot copy1
expect_exit 0 flyrpc volume remove copy1 1
removed=$(grep -oP 'flyrpc trash restore \K\w+' "$err") || fail "the snapshot is not in the trash"
expect_exit 0 flyrpc volume import copy1 "$tmp/copy2.tar" --yes
expect_text "$err" "the replaced data is in the trash"
expect_exit 0 flyrpc trash restore "$removed"
expect_exit 0 flyrpc volume restore copy1
replaced=$(grep -oP 'flyrpc trash restore \K\w+' "$err") || fail "the replaced data is not in the trash"
expect_exit 0 flyrpc trash restore "$replaced" --name copy3
for volume in copy1 copy3; do expect_exit 0 flyrpc volume export "$volume" "$tmp/now-$volume.tar"; done
expect_equal "$(tar -xOf "$tmp/now-copy1.tar" --wildcards '*log' | xargs)" "1 first crash" "the restored snapshot"
expect_equal "$(tar -xOf "$tmp/now-copy3.tar" --wildcards '*log' | xargs)" "1 first 1 served order 1" "the replaced data"

step "a service that has never run has no data, so its new image needs no snapshot"
for version in 1 2; do
    project 1
    sed -i "s|^services:|&\n  idle: {image: '$registry/db:$version', command: [sh], scale: 0, volumes: ['/idle']}|" "$shop/compose.yaml"
    expect_exit 0 flyrpc deploy "$shop"
done
expect_text "$err" "it does not exist on the host"

expect_exit 0 flyrpc apps destroy shop
stop_node a
