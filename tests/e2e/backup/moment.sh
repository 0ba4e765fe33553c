#!/bin/bash
# On one node: a backup has an app's volumes from one moment or says why not, reuses the copies of unchanged volumes,
# and can be restored beside the live app.
# Labels: slow
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
needs restic

call_s=$((5 * call_s))
repository=$tmp/repository

inside() { flyrpc exec "$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
says() { inside "$1" "$2" && [ "$(xargs <"$out")" = "$3" ]; }
# back_up FILTER
back_up() {
    expect_exit 0 flyrpc backup now --json
    expect_json "$1"
}
# reuses COUNT - a backup keeps the copies of that many volumes, and never of more. It may keep fewer, because a keeper
# probes a volume with one transaction some seconds after a flush.
reuses() {
    back_up ".unchanged <= $1 and .one_by_one == [] and .pruned == 1"
    [ "$(json_get .unchanged)" -eq "$1" ]
}
copies_only_the_write() {
    inside shop 'echo two 1<>/idle/word' || fail "cannot write"
    reuses 2
    local result=$?
    expect_text "$err" "copying volume shop_idle"
    return "$result"
}

step "an app with three volumes, a published port and a schedule"
mkdir "$tmp/a" "$tmp/shop"
small_disk "$tmp/a" 900M || { echo "$script: skipped: nothing can be mounted here"; exit 77; }
cluster_init a --region SIN
start_member a --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
wait_for 30 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'
echo 'worker: exec sleep 100000' >"$tmp/shop/Procfile"
printf '[cron]\nclean = "0 3 1 1 * true"\n' >"$tmp/shop/flylight.toml"
free_port
published=$port
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --disk 10MB --publish "$published:9000" \
    --volume shop_rows:/rows:20MB --volume uploads:/uploads:20MB --volume shop_idle:/idle:20MB
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$repository" staple
RESTIC_PASSWORD=staple expect_exit 0 flyrpc backup setup "$repository" --keep-last 1 --keep-daily 0 --keep-weekly 0 \
    --keep-monthly 0

step "unchanged volumes keep their copies, and a write that was never synced is noticed"
inside shop 'echo one >/idle/word' || fail "cannot write"
back_up '.unchanged == 0 and .one_by_one == []'
wait_for 60 "a backup without a copy" reuses 3
wait_for 60 "a backup with one copy" copies_only_the_write

step "a backup under writes"
flyrpc exec shop -- sh -c 'until [ -e /tmp/enough ]; do echo >>/uploads/list && echo >>/rows/list; sleep 0.002; done' \
    >/dev/null 2>&1 </dev/null &
writer=$!
wait_for 30 "the first row" inside shop 'test -s /rows/list'
wait_for 60 "a backup with two copies" reuses 1
inside shop 'touch /tmp/enough && echo three >/idle/word' || fail "cannot write"
wait "$writer" || fail "the writer failed"

step "a copy beside the live app has every upload that its rows name"
expect_exit 64 flyrpc backup restore --app shop --as shop --yes
expect_exit 64 flyrpc backup restore --as trial
expect_exit 0 flyrpc backup restore --app shop --as trial --json
expect_json ".left_out == [\"the published port $published\", \"the schedule clean\"]"
wait_for 60 "the copy" says trial 'cat /idle/word' two
inside trial 'echo $(($(wc -l </uploads/list) - $(wc -l </rows/list)))' || fail "the copy has no rows"
grep -qx '[01]' "$out" || fail "the copy has $(cat "$out") more uploads than rows"
inside trial 'echo copy >/idle/word' || fail "cannot write"
says shop 'cat /idle/word' three || fail "the live app's data has changed"
expect_exit 0 flyrpc volume list --json
expect_json 'map(select(.apps == ["trial"]).name) | sort == ["trial.uploads", "trial_idle", "trial_rows"]'
expect_exit 0 flyrpc deploy "$tmp/shop" --name trial --json
expect_json '.change_summary | all(.kind | test("port|schedule|volume") | not)'
expect_text "$err" "a copy, so it stays without the schedules"
expect_exit 0 flyrpc deploy "$tmp/shop" --name trial --plan --json
expect_json '.change_summary | all(.kind != "schedule")'
expect_exit 0 flyrpc deploy "$tmp/shop" --name trial --plan --json --unset copy
expect_json '.change_summary | any(.kind == "schedule")'
expect_exit 64 flyrpc apps set trial --unset copy
expect_text "$err" "only a deploy ends it"
expect_exit 1 flyrpc backup restore --app shop --as trial --yes
expect_text "$err" "flyrpc apps destroy trial"
expect_exit 0 flyrpc apps destroy trial
expect_exit 0 flyrpc backup restore --app shop --as trial --yes
wait_for 60 "the second copy" says trial 'cat /idle/word' two

step "volumes that do not fit together are copied one by one"
inside shop 'for v in rows uploads idle; do head -c 12000000 /dev/urandom >/$v/large; done; sync' || fail "cannot write"
expect_exit 0 flyrpc trash empty # the host would take the space of the replaced volumes
trash_is_deleted() { [ -z "$(ls -A "$tmp/a/state/volumes/.trash")" ]; }
wait_for 60 "the trash's deletion" trash_is_deleted
fallocate -l "$(($(df --output=avail -m "$tmp/a" | tail -n 1) - 256 - 28))M" "$tmp/a/filler"
back_up '.complete and (.one_by_one | length == 1 and all(test("volumes of shop .* lacks the disk space")))'
expect_exit 0 flyrpc backup status
expect_text "$out" "are from different moments"
rm "$tmp/a/filler"
[ -z "$(find "$tmp/a/state/volumes" -name new -o -name frozen -o -name sums)" ] || fail "the backups left files behind"
