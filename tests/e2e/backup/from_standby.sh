#!/bin/bash
# Restores of a Compose project with a standby, on three hosts: as a copy, over the live volumes, during a rollout, past
# a surviving standby, and after the loss of both copies. Each refusal's advice is followed.
# Labels: long
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
. "$root/tests/e2e/lib/standby/advice.sh"
needs restic

volumes=(shop_rows)

backup() { at 1 env RESTIC_PASSWORD=staple flyrpc backup "$@"; }
admin() { at 1 flyrpc "$@"; }
holds() { [ "$(fly exec "$1/web" -- cat /rows/word /uploads/word 2>"$err" </dev/null | xargs)" = "$2 $2" ]; }
expect_word() { wait_for 120 "$1 to hold '$2'" holds "$@"; }
write_word() { expect_exit 0 fly exec "$1/web" -- sh -c "echo $2 >/rows/word && echo $2 >/uploads/word && sync"; }
# describe KEYS - further keys of the service
describe() {
    echo "{services: {web: {image: 'tools:1', init: true, volumes: ['rows:/rows', './data/uploads:/uploads'], $1}},
           volumes: {rows: {}}}" >"$tmp/shop/compose.yaml"
}
# refused TEXT COMMAND...
refused() {
    expect_exit 1 "${@:2}"
    expect_text "$err" "$1"
}
lose() {
    power_off "$1"
    umount -l "$tmp/home$1"/state/volumes/ada/*/disk 2>/dev/null
    wait_for 60 "host $1 to count as dead" is_dead "$1"
}
is_dead() { admin members --json </dev/null | jq -e "any(.name == \"host$1\" and .state == \"dead\")" >/dev/null; }
is_unchanged() { backup now --json >"$out" 2>"$err" </dev/null && jq -e '.unchanged == 2' "$out" >/dev/null; }

step "a project whose volumes and standby are not on the first host"
stack_hosts_up
image_begin tools
image_push tools:1 --config.cmd sleep --config.cmd 100000
mkdir -p "$tmp/shop/data/uploads"
describe 'ports: ["8080:80/udp"]'
expect_exit 0 admin cordon host1
stack_deploy "$tmp/shop"
expect_exit 0 fly volume list --json
mapfile -t volumes < <(json_get 'map(.name) | sort | reverse[]')
expect_mounts
expect_exit 0 fly volume standby shop_rows --interval 2s
await_current
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
expect_exit 0 backup setup "$tmp/repository"

step "rounds do not hide a change from the backup, nor make one"
write_word shop one
expect_exit 0 backup now
wait_for 120 "a backup without a copy" is_unchanged
expect_exit 0 fly exec shop/web -- sh -c 'echo two >/rows/word; echo two >/uploads/word'
wait_for 60 "the standby to have the change" images_are_equal
fly exec shop/web -- sh -c 'until [ -e /tmp/enough ]; do echo >>/uploads/list; echo >>/rows/list; done' \
    >/dev/null 2>&1 </dev/null &
writer=$!
wait_for 30 "the first row" fly exec shop/web -- sh -c '[ -s /rows/list ]'
expect_exit 0 backup now --json
expect_json '.unchanged == 0 and .one_by_one == []'
expect_exit 0 fly exec shop/web -- touch /tmp/enough
wait "$writer" || fail "the writer failed"

step "a copy has the volumes that a deploy under its name finds"
expect_exit 0 backup restore --app shop --as trial
expect_word trial two
expect_exit 0 fly exec trial/web -- sh -c 'echo $(($(grep -c "" /uploads/list) - $(grep -c "" /rows/list)))'
grep -qx '[01]' "$out" || fail "the copy has $(cat "$out") more uploads than rows"
write_word trial copy
describe 'hostname: trial'
stack_deploy "$tmp/shop" --name trial
expect_word trial copy
expect_word shop two
expect_exit 0 fly apps destroy trial

step "a restore during a rollout replaces the live volumes, which get a new standby"
write_word shop three
describe 'healthcheck: {test: "exit 1", start_period: 1h}'
fly deploy "$tmp/shop" >/dev/null 2>&1 </dev/null &
deployer=$!
wait_for 60 "the rollout" stack_is shop '.app.rollout != null'
expect_exit 0 backup restore --app shop --yes
expect_text "$err" "cancelling the rollout"
wait "$deployer"
expect_word shop two
await_group '.state == "current" and .writable and .interval_ms == 2000'
wait_for 60 "the standby to have the restored data" images_are_equal

step "a surviving standby is passed over only with --yes, and stays as an old copy"
write_word shop four
wait_for 60 "the standby to have the change" images_are_equal
lose "$primary"
refused "does not answer" backup restore --app shop --skip-existing
follow_advice
refused "flyrpc volume promote" backup restore --app shop --skip-existing
refused "first" backup restore --volume shop_rows --yes
expect_exit 0 backup restore --app shop --yes
expect_word shop two
await_group '.state == "none" and (.other_copies | map(.old)) == [true]'
expect_exit 0 admin uncordon host1
await_group '.state == "current" and .writable and .interval_ms == 2000'

step "both copies are lost"
expect_exit 0 admin cordon host1
first=$primary
host_count=5
host 5
expect_exit 0 at 5 flynode join --host --region SIN "$join_token"
start_host 5
wait_for 60 "a standby on the new host" fly volume standby shop_rows --to host5
await_group '.state == "current" and .machine == "host5" and (.other_copies | all(.old))'
expect_exit 0 admin uncordon host1
lose "$first"
lose 5
for _ in primary standby; do
    refused "does not answer" backup restore --app shop --skip-existing
    follow_advice
done
expect_exit 0 backup restore --app shop --skip-existing
expect_word shop two
