#!/bin/bash
# PostgreSQL with two volumes and a standby, on three hosts, while a client inserts rows: a move and a drain lose no
# row, a killed daemon needs no full transfer, a failover starts the database on the standby, and the returning host
# keeps its old copy unchanged.
# Labels: slow cost=200 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/database_images.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
needs umoci "$postgres_bin/psql" python3:psycopg2

call_s=$((3 * call_s))
password=correct-horse
volumes=(db extra)

deploy() {
    expect_exit 0 fly deploy "$tmp/postgres.tar" --name db --volume db:/data:300MB --volume extra:/extra:20MB \
        --secret "POSTGRES_PASSWORD=$password" "$@"
}
row_count() { wc -l <"$tmp/rows"; }
rows_over() { [ "$(row_count)" -gt "$1" ]; }
more_rows() { wait_for 120 "more rows" rows_over "$(($(row_count) + 5))"; }
# has_rows COUNT - the first COUNT acknowledged rows are there
has_rows() {
    query 'select id from rows' >"$tmp/stored" 2>"$err" &&
        ! head -n "$1" "$tmp/rows" | awk '{print $1}' | grep -vxFf "$tmp/stored" >"$out"
}
expect_all_rows() {
    more_rows
    wait_for 10 "every acknowledged row" has_rows "$(row_count)"
}
vm_id() { fly list --name db --json | jq -r 'map([.id, .restarts]) | tostring'; }
# next_round - waits for a round that was cut after this call
next_round() {
    await_group '.copy.time != null'
    local since=$SECONDS
    has_round() { group_is ".state == \"current\" and .copy.age_ms < ($SECONDS - $since - 1) * 1000"; }
    wait_for 120 "a new round" has_round
}
is_direct() { ! mountpoint -q "$(image_on "$1" db)" && [ -f "$(image_on "$1" db)" ]; }
no_copies() { [ -z "$(ls "$tmp"/home*/state/standby/* 2>/dev/null)" ]; }

step "PostgreSQL on three hosts"
with_etcd
slices_move_at_start= # only a failover needs the quorum
app_hosts_up 3
expect_mounts
postgres_image "$tmp/postgres.tar"
deploy
postgres_at db
wait_for 60 "the database" answers
expect_exit 0 query 'create table rows (id bigint primary key)'
touch "$tmp/rows"
call_s=2000 at "$laptop" python3 "$root/tests/e2e/lib/standby/rows.py" "$database" "$tmp" &
more_rows

step "refusals"
expect_exit 1 fly volume standby nothing
expect_text "$err" "no app has this volume"
expect_exit 64 fly volume standby db --interval 1ms
run fly volume move db nowhere
expect_text "$err" "no such host: nowhere"
run fly volume promote db
expect_text "$err" "has no standby"

step "a standby"
expect_exit 0 fly volume standby db --interval 1s
expect_text "$out" extra
await_current
wait_for 60 "the standby's age in the list" list_says "$out" " s old"
expect_text "$out" "host$standby, "
expect_all_rows
next_round
await_group '.last_round.changed_bytes > 0' # a round may fall between two inserts
expect_json '.last_round.changed_bytes < 10000000'

step "the standby's node restarts, and the database keeps running"
# A restart for a standby is not counted in `restarts`, but it replaces the keeper.
keeper() { pgrep -of "flykeeper .*/vms/$(vm_id | jq -r '.[0][0]')" || fail "the database has no keeper"; }
before=$(vm_id)
keeper_before=$(keeper)
kill -KILL "${node_pid[h$standby]}"
more_rows
start_host "$standby"
next_round
expect_equal "$(vm_id)" "$before" "the database's VM"
expect_equal "$(keeper)" "$keeper_before" "the database's keeper"

step "a move"
from=$primary
expect_exit 0 fly volume move db
expect_all_rows
await_current
expect_equal "$standby" "$from" "the standby after a move"

step "a shorter interval takes effect at once"
expect_exit 0 fly volume standby "${volumes[0]}" --interval 24h
await_group '.copy.age_ms > 3000'
expect_exit 0 fly volume standby "${volumes[0]}" --interval 1s
next_round

step "a deploy, a snapshot and a growth work as without a standby"
deploy --env RELEASE=2
expect_exit 0 fly volume snapshot db
snapshot=$(dirname "$(image_on "$primary" db)")/snapshot-1
expect_exit 0 e2fsck -fn "$snapshot"
expect_exit 0 debugfs -R 'cat /pg/PG_VERSION' "$snapshot"
expect_text "$out" "$postgres_version"
run fly volume grow extra 40MB
[ "$code" -eq 0 ] || expect_text "$err" "--off first" # without CAP_SYS_RESOURCE, only a stopped volume can grow
expect_exit 0 fly volume remove db 1
expect_all_rows

step "the daemon is killed"
kill -KILL "$(daemon_of "$primary")"
next_round
expect_all_rows

step "a failover"
await_quorum
expect_exit 0 fly volume standby db --failover 10s
await_current
next_round
safe=$(row_count)
next_round
from=$primary
power_off "$from"
reboot_mounts "$from"
sum=$(cksum <"$(image_on "$from" db)")
await_group ".primary != \"host$from\" and .writable"
more_rows
has_rows "$safe" || fail "rows from before the last round are missing"

step "the former primary returns"
power_on "$from"
await_group '.state == "current" and (.other_copies | length) == 1'
expect_equal "$(cksum <"$(group_get '.other_copies[0].directory')/db/disk")" "$sum" "the old copy"
wait_for 60 "the old copy in the list" list_says "$err" "host$from keeps an old copy"
expect_exit 0 fly volume remove db --old
expect_text "$err" "flyrpc trash restore"
await_group '.other_copies == []'

step "both copies are equal"
expect_exit 0 fly stop db
wait_for 120 "equal images" images_are_equal
expect_exit 0 fly start db
more_rows

step "without a standby, a drain moves the volumes by the direct path"
expect_exit 0 fly volume standby db --off
is_direct "$primary" || fail "the volume still has the daemon"
more_rows
: >"$tmp/rows"
more_rows
expect_exit 0 at 1 flyrpc drain "host$primary"
expect_all_rows
expect_exit 0 fly volume list --json
expect_json "length == 2 and all(.machine[4:5] != \"$primary\")"
is_direct "$(json_get '.[0].machine[4:5]')" || fail "the moved volume has the daemon"
wait_for 60 "the source's copy to be deleted" no_copies
