#!/bin/bash
# sync_power_cuts.sh [COUNT [EVENT...]] - PostgreSQL with a synchronous standby loses no commit in COUNT [30] power cuts.
#
#   EVENT   primary        the primary loses power
#           blackout       all hosts do, and the primary stays off until the database serves
#           import         the primary loses power during an import
#           catch_up       the standby loses power, and the primary does while the standby catches up (two cuts)
#           full_standby   the standby's disk fills, and the primary loses power
#           full_primary   the primary's disk fills, and it loses power
#
# The events take turns. Each host has its own disk, which forgets what was not synced. After each event, all
# acknowledged rows exist, pg_amcheck passes, and so does e2fsck on a snapshot.
# Labels: long no-ci
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/database_images.sh"
. "$root/tests/e2e/lib/disk_faults.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
needs "$postgres_bin/pg_amcheck" e2fsck tc

count=${1:-30}
events=("${@:2}")
[ $# -gt 1 ] || events=(primary blackout import catch_up full_standby full_primary)
call_s=$((5 * call_s))
password=correct-horse
volumes=(db)
cuts=0
RANDOM=$default_seed
echo "seed $default_seed"

acknowledged() { wc -l <"$tmp/rows"; }
has_acknowledged() { [ "$(acknowledged)" -ge "$1" ]; }
more_rows() { wait_for 120 "more commits" has_acknowledged $(($(acknowledged) + 10 + RANDOM % 20)); }
await_synchronous() { await_group '.sync == "synchronous" and .writable and .failover_armed'; }
# A host whose disk was full may have lost its etcd member, and another cut would then end the quorum.
survives() { fly apps show db --json >"$out" 2>"$err" </dev/null && jq -e .host_loss.survives "$out" >/dev/null; }
import() { query "insert into imported select repeat(md5(i::text), 30) from generate_series(1, $1) i"; }

# expect_clean IMAGE - of a copy that the test may change
expect_clean() {
    e2fsck -p -E journal_only "$1" >"$out" 2>&1
    expect_exit 0 e2fsck -fn "$1"
    rm "$1"
}

# lose_power HOST...
lose_power() {
    local i image
    for i in "$@"; do cut "$i"; done
    for i in "$@"; do fail_disk "$tmp/home$i"; done
    for i in "$@"; do
        image=$(losetup -nO BACK-FILE "$(findmnt -no SOURCE "$tmp/home$i")")
        power_off "$i"
        umount -l "$tmp/home$i" || fail "cannot unmount the disk of host $i"
        # Mount namespaces of other hosts may keep the old file system.
        if ! { cp --sparse=always "$image" "$image.new" && mv "$image.new" "$image"; }; then fail "cannot copy a disk"; fi
        expect_exit 0 mount -o loop,discard,noinit_itable "$image" "$tmp/home$i"
        rm -f "$tmp/home$i"/filler*
    done
    cuts=$((cuts + 1))
}

boot() {
    mend "$1"
    launch_host "$1"
}

# A copy that a stall has just made stale must wait for its primary.
serves_or_is_stale() {
    has_acknowledged "$1" || group_is ".primary == \"host$primary\" and .sync == \"stale\""
}

# expect_failover - and then the former primary boots
expect_failover() {
    wait_for 120 "the failover" serves_or_is_stale $(($(acknowledged) + 5))
    boot "$primary"
}

event_primary() {
    lose_power "$primary"
    expect_failover
}

event_blackout() {
    lose_power 1 2 3
    boot "$standby"
    boot $((6 - primary - standby))
    expect_failover
}

has_imported() { [ "$(query "select pg_relation_size('imported') > $1")" = t ]; }

event_import() {
    import 40000 >/dev/null 2>&1 &
    wait_for 60 "the import" has_imported $(((2 + RANDOM % 10) * 1000000))
    event_primary
}

has_receiver() { [ -e "$(echo "$tmp/home$standby"/state/standby/[0-9a-f]*/stream)" ]; }

event_catch_up() {
    lose_power "$standby"
    more_rows
    expect_exit 0 at "$primary" tc qdisc add dev eth0 root tbf rate 30mbit burst 64k latency 20ms
    for _ in {1..20}; do import 1000 && sleep 0.5 || break; done >/dev/null 2>&1 &
    boot "$standby"
    wait_for 120 "the catch-up" has_receiver
    lose_power "$primary"
    kill $! 2>/dev/null
    expect_exit 0 at "$primary" tc qdisc del dev eth0 root
    boot "$primary"
}

event_full_standby() {
    fill_disk "$tmp/home$standby"
    expect_exit 0 import 10000
    await_group '.sync == "stale"'
    more_rows
    lose_power "$primary"
    rm "$tmp/home$standby"/filler*
    node_runs "h$standby" || boot "$standby"
    boot "$primary"
}

event_full_primary() {
    fill_disk "$tmp/home$primary"
    call_s=10 import 10000 >/dev/null 2>&1
    event_primary
}

verify() {
    local directory
    more_rows
    awk '{print $1}' "$tmp/rows" | sort >"$tmp/expected"
    wait_for 60 "the database" answers
    expect_exit 0 query 'select id from rows'
    expect_equal "$(sort "$out" | comm -13 - "$tmp/expected" | wc -l)" 0 "the number of lost commits"
    expect_exit 0 at "$laptop" "$postgres_bin/pg_amcheck" --install-missing --heapallindexed "$database connect_timeout=30"
    expect_exit 0 query 'truncate imported; checkpoint'
    wait_for 120 "three hosts" has_hosts 3
    await_synchronous
    directory=$(dirname "$(image_on "$primary" db)")
    (cd "$directory" && flyvolume --capture "$(losetup -nO NAME -j disk)") || fail "cannot take a snapshot"
    expect_clean "$directory/new"
    run fly volume remove db --old --purge --yes
}

step "a protected database"
for i in 1 2 3; do ext4_disk "$tmp/home$i" 3G; done
with_etcd
app_hosts_up 3
expect_mounts
postgres_image "$tmp/postgres.tar"
expect_exit 0 fly deploy "$tmp/postgres.tar" --name db --volume db:/data --memory 500MB --secret "POSTGRES_PASSWORD=$password"
expect_exit 0 fly protect db --sync
postgres_at db
wait_for 120 "the database" answers
expect_exit 0 query 'create table rows (id bigint primary key); create table imported (line text)'
: >"$tmp/rows"
call_s=0 at "$laptop" python3 "$root/tests/e2e/lib/standby/rows.py" "$database" "$tmp" &
for i in 1 2 3; do sync -f "$tmp/home$i"; done

failovers=0
for ((turn = 0; cuts < count; turn++)); do
    event=${events[turn % ${#events[@]}]}
    more_rows
    wait_for 180 "the database to survive the loss of a host" survives
    await_synchronous
    step "cut $((cuts + 1)): $event, with host$primary as the primary"
    from=$primary
    "event_$event" || fail "the event $event failed"
    verify
    [ "$primary" = "$from" ] || failovers=$((failovers + 1))
done
echo "$cuts power cuts, $failovers failovers, $(acknowledged) commits"
[ $# -gt 1 ] || [ $((2 * failovers)) -ge "$turn" ] || fail "too few cuts led to a failover"
