#!/bin/bash
# A volume moves to a host that dies while the previous host still has its copy. No deploy starts the app empty or waits
# for that copy, and the advice brings the data back.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

call_s=$((5 * call_s))
volumes=(uploads)

deploy() { fly deploy "$tmp/app" --name wiki --volume uploads:/v:20MB "$@"; }
inside() { fly exec wiki -- sh -c "$1" >"$out" 2>"$err" </dev/null; }
doctor_says() {
    run fly doctor --json
    grep -qF -- "$1" "$out"
}
removal_says() {
    run fly machines remove "$1"
    grep -qF -- "$2" "$err"
}
has_ended() {
    run fly rpc call --json fly.v1.Deploys/Get "{\"id\": \"$1\"}"
    grep -q 'DEPLOY_STATE_\(FAILED\|SUCCEEDED\)' "$out"
}
accept_losses() { expect_exit 0 fly machines remove "$1" --accept-loss "$(sed -n 's/.*add --accept-loss //p' "$err")"; }

step "the new host dies before the previous one has deleted its copy"
app_hosts_up 3
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
expect_mounts
mkdir "$tmp/app"
echo 'worker: sleep 100000' >"$tmp/app/Procfile"
for host in host2 host3; do expect_exit 0 fly cordon "$host"; done
expect_exit 0 deploy
wait_for 60 "a write" inside 'echo kept >/v/word && sync -f /v'
expect_exit 0 fly uncordon host3
# A host keeps its copy while a VM names the volume, which is normally a matter of seconds.
held=$tmp/home1/state/vms/held
mkdir "$held"
echo "{\"volumes\": [{\"source\": \"$(image_on 1 uploads)\"}]}" >"$held/vm.json"
expect_exit 0 fly volume move uploads host3
power_off 3
reboot_mounts 3
wait_for 60 "doctor's advice" doctor_says "flyrpc machines remove host3; then restore its volumes"
wait_for 60 "the list of losses" removal_says host3 "host1 keeps an earlier copy"
accept_losses host3

step "the previous host sets its copy aside, and a deploy names it"
wait_for 60 "the old copy" list_says "$err" "host1 keeps an old copy of volume 'uploads'"
rm -r "$held"
expect_exit 64 deploy
expect_text "$err" "would start empty, although host1 has an earlier copy"
expect_exit 0 fly uncordon host2
expect_exit 0 fly cordon host1
expect_exit 64 deploy
expect_text "$err" "flyrpc volume remove uploads --old"
expect_exit 0 fly uncordon host1

step "the node's own deploys are refused too, and so is a rollback from another volume"
expect_exit 0 fly rpc call --json fly.v1.Deploys/Start \
    '{"action": "DEPLOY_ACTION_SET_ENV", "app": "wiki", "env": [{"name": "A", "value": "b"}]}'
wait_for 60 "the end of that deploy" has_ended "$(json_get .id)"
expect_json '.exitCode == 64 and (.error | contains("host1 has an earlier copy"))'
expect_exit 0 fly deploy "$tmp/app" --name wiki --volume fresh:/v:20MB
expect_exit 64 fly rollback wiki
expect_text "$err" "host1 has an earlier copy"

step "the advice brings the data back"
expect_exit 0 fly volume remove uploads --old --yes --json
expect_exit 0 fly trash restore "$(json_get '.[0].trash_ids[0]')" --name uploads
expect_exit 0 deploy
wait_for 60 "the app" inside 'cat /v/word'
expect_equal "$(cat "$out")" kept "the volume"

step "a deploy does not pass over a standby either"
expect_exit 0 fly volume move uploads host2
expect_exit 0 fly volume standby uploads --to host1
await_current
power_off 2
reboot_mounts 2
wait_for 60 "the list of losses" removal_says host2 "keep it with 'flyrpc volume promote uploads'"
accept_losses host2
expect_exit 64 deploy
expect_text "$err" "flyrpc volume promote uploads --to host1"
expect_exit 0 fly volume promote uploads --to host1 --yes
wait_for 60 "the app" inside 'cat /v/word'
expect_equal "$(cat "$out")" kept "the volume"
