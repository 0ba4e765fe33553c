#!/bin/bash
# A wrong clock gives backups a wrong date and does nothing else: it prunes none, and after its correction the
# schedule resumes and a restore takes the backup that was made last.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/clock.sh"
needs restic openssl
LD_PRELOAD=$FLY_BIN/fly_clock.so flynode version >/dev/null 2>&1 || skip "a sanitizer takes no preload"
export RESTIC_PASSWORD=battery-staple

days_ahead() {
    set_clock "$(($1 * 86400))"
    shifted use_edges run,read,admin a
}
back_up() { # back_up QUEUE - the backup is the first to have that queue
    expect_exit 0 flyrpc work put "$1" --data job
    expect_exit 0 flyrpc backup now --json
    made=$(json_get .backup)
}
days_from_now='def days: (sub("[.][0-9]+"; "") | fromdate - now) / 86400 | round;'

set_clock 0
cluster_init a --region SIN
shifted start_member a
days_ahead 0
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" "$RESTIC_PASSWORD"
expect_exit 0 flyrpc backup setup "$tmp/repository" --every 365d --keep-last 1 --keep-daily 2 --keep-weekly 0 \
    --keep-monthly 0
back_up first
first=$made
expect_exit 0 flyrpc token list
refuse_text "$out" flylight-backup # doctor would warn of the expiry of the job's token

step "a jump prunes nothing"
for days in 100 200; do
    days_ahead "$days"
    back_up "ahead$days"
    expect_json '.pruned == 0'
done
expect_text "$err" "not pruned yet"

step "after the correction, the schedule resumes and doctor names the date"
days_ahead 0
expect_exit 0 flyrpc backup status --json
expect_json "$days_from_now"' (.last.started_at | days) == 200 and (.next_at | days) == 0'
run flyrpc doctor --json
expect_json 'any(.about == "backups" and (.ok | not) and (.what | contains("in the future")))'

step "a new backup has the right date, and is the one to restore"
back_up corrected
expect_exit 0 flyrpc backup status --json
expect_json "$days_from_now"' (.last.started_at | days) == 0'
expect_exit 0 flyrpc backup restore --dry-run --json
expect_equal "$(json_get .backup)" "$made" "the backup to restore"
expect_exit 0 flyrpc backup list --json
expect_json "$days_from_now"' map(.time | days) | .[:3] == [0, 200, 100]'
# The older backup of today has expired as usual, unless midnight lies between the two.
expect_json 'length == 3 or (.[3].id == $first and .[3].time[:10] != .[0].time[:10])' --arg first "$first"

step "a first start without a saved clock prunes nothing either"
stop_node a
rm "$tmp/a/state/clock"
set_clock $((300 * 86400))
shifted start_member a
days_ahead 300
back_up upgraded
expect_json '.pruned == 0'
expect_text "$err" "not pruned yet"
stop_node a
