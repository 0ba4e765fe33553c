#!/bin/bash
# The disk of the coordinator fails while its machine keeps running. A protected volume fails over, a replica with a
# lease and a web replica move, new apps avoid the host, and `doctor` and the webhook name the disk. A full disk causes
# none of that.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
. "$root/tests/e2e/lib/disk_faults.sh"

call_s=$((6 * call_s))
volumes=(db)

inside() { fly exec "$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
machine_of() { fly machines --json | jq -r --arg host "host$1" '.[].name | select(split("-")[0] == $host)'; }
# runs_elsewhere APP
runs_elsewhere() {
    fly ps "$1" --json >"$out" 2>"$err" </dev/null &&
        jq -e --arg host "host$sick" 'any(.healthy and (.machine | split("-")[0]) != $host)' "$out" >/dev/null
}
# heard EVENT STATUS
heard() { jq -se --arg e "$1" --arg s "$2" 'any(.event == $e and .status == $s)' "$tmp/events" >/dev/null; }

step "three apps on the coordinator"
with_etcd
for i in 1 2 3; do ext4_disk "$tmp/home$i" 2G; done
app_hosts_up 3
expect_mounts
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
await_quorum
start_webhook
sick=$(fly members --json | jq -r 'min_by(.id).name[4:]')
mapfile -t others < <(seq 3 | grep -vx "$sick")
mkdir "$tmp/worker" "$tmp/site"
echo 'worker: sleep 10000' >"$tmp/worker/Procfile"
echo hello >"$tmp/site/index.html"
for i in "${others[@]}"; do expect_exit 0 fly cordon "$(machine_of "$i")"; done
expect_exit 0 fly deploy "$tmp/worker" --name db --memory 100MB --volume db:/v
expect_exit 0 fly deploy "$tmp/worker" --name leased --memory 100MB --failover 20s
expect_exit 0 fly deploy "$tmp/site"
for i in "${others[@]}"; do expect_exit 0 fly uncordon "$(machine_of "$i")"; done
for app in leased site; do expect_exit 0 fly restart "$app"; done
expect_exit 0 fly protect db
await_current
wait_for 60 "a write" inside db 'echo paid >/v/order && sync -f /v'
wait_for 120 "equal images" images_are_equal

step "a full disk is no failure"
fill_disk "$tmp/home$sick" || true
wait_for 240 "the webhook to hear of the full disk" heard disk_low firing
! heard disk_failed firing || fail "a full disk counts as failed"
await_group .writable
expect_equal "$primary" "$sick" "the primary"
rm "$tmp/home$sick"/filler*
await_current

step "the disk fails"
fail_disk "$tmp/home$sick"
await_group ".primary != \"host$sick\" and .writable"
for app in db leased site; do wait_for 120 "$app on another host" runs_elsewhere "$app"; done
wait_for 60 "the database" inside db 'touch /v/new && cat /v/order'
expect_text "$out" paid
expect_exit 0 fly deploy "$tmp/site" --name late
runs_elsewhere late || fail "a new app went to the failed host"

step "doctor and the webhook name the disk"
expect_exit 1 fly doctor
expect_text "$out" "the disk of host$sick has failed"
for advice in "apt install" "disk is slow" "filled its disk" "enough free disk space: 3" "start the node"; do
    refuse_text "$out" "$advice"
done
wait_for 240 "the webhook to hear of the failure" heard disk_failed firing

step "the alert stays open while the host is off"
power_off "$sick"
wait_for 240 "the webhook to hear of the host" heard host_down firing
! heard disk_failed resolved || fail "the alert has ended"
