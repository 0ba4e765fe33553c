#!/bin/bash
# A restore or an import replaces nothing that the trash cannot keep, unless it has --purge.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
needs restic

export RESTIC_PASSWORD=battery-staple
call_s=$((5 * call_s))
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
leave_mb() { fallocate -l "$(($(df --output=avail -m "$tmp/one" | tail -n 1) - $1))M" "$tmp/one/filler" || fail "no filler"; }
expect_note() { expect_equal "$(flyrpc volume export data </dev/null | tar -xO --wildcards '*note')" "$1" "the note"; }
# refused COMMAND...
refused() {
    expect_exit 1 "$@"
    expect_text "$err" "in its trash: free disk space there, or add --purge"
}

mkdir "$tmp/one" "$tmp/shop" "$tmp/files"
small_disk "$tmp/one" 2000M || skip "nothing can be mounted here"
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec,admin one
wait_for 60 "the host" has_host
for day in monday friday; do
    echo "$day" >"$tmp/files/note"
    tar -C "$tmp/files" -cf "$tmp/$day.tar" .
done
echo 'worker: sleep 1000' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-timeout 1s
expect_exit 0 flyrpc volume import data "$tmp/monday.tar" --size 10MB
expect_exit 0 flyrpc volume snapshot data
expect_exit 0 flyrpc backup setup "$tmp/repository"
expect_exit 0 flyrpc backup now
expect_exit 0 flyrpc volume import data "$tmp/friday.tar" --yes

step "the new data itself leaves the trash no room"
expect_exit 0 flyrpc trash empty --yes
leave_mb 800
refused flyrpc volume import data "$tmp/monday.tar" --yes --size 400MB
expect_note friday
rm "$tmp/one/filler"

step "the trash has no room to begin with"
expect_exit 0 flyrpc exec shop -- sh -c 'mkdir uploads && echo photo >uploads/photo && sync uploads/photo'
leave_mb 420
refused flyrpc volume restore data --yes
refused flyrpc volume import data "$tmp/monday.tar" --yes
refused flyrpc backup restore --volume data --yes
expect_note friday
refused flyrpc backup restore --app shop --yes
expect_exit 0 flyrpc exec shop -- cat uploads/photo

step "--purge replaces the data"
expect_exit 0 flyrpc volume restore data --yes --purge
expect_note monday
expect_exit 0 flyrpc volume import data "$tmp/friday.tar" --yes --purge
expect_note friday
expect_exit 0 flyrpc backup restore --volume data --yes --purge
expect_note monday
expect_exit 0 flyrpc backup restore --app shop --yes --purge
expect_exit 0 flyrpc trash list --json
expect_json 'all(.kind != "snapshot")'
stop_node one
