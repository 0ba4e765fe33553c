#!/bin/bash
# A protected Compose project on three hosts: its volumes form one group, also those that later deploys add, a volume
# can leave the group, the whole project fails over, also after a power cut of all hosts, and old copies do
# not pile up.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

volumes=(shop_db shop_uploads shop_more)

inside() { fly exec "shop/$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
# write SERVICE WORD
write() { wait_for 90 "a write" inside "$1" "echo $2 >/v/word && sync -f /v"; }
expect_word() {
    wait_for 120 "the service $1" inside "$1" 'cat /v/word'
    expect_equal "$(cat "$out")" "$2" "the word of $1"
}
# expect_starts SERVICE COUNT
expect_starts() {
    wait_for 90 "the service $1" inside "$1" 'grep -c . /v/starts'
    expect_equal "$(cat "$out")" "$2" "the starts of $1"
}
survives() { fly apps show shop --json >"$out" 2>"$err" </dev/null && jq -e .host_loss.survives "$out" >/dev/null; }
await_copy() {
    await_current
    wait_for 120 "equal images" images_are_equal
}
# project SERVICE:VOLUME... - with a cache that has no volume, and on which they depend
project() {
    local one
    {
        echo 'x-flylight: {protect: '"$wanted"'}'
        echo 'services:'
        echo '  cache: {image: "tools:1", init: true, restart: always}'
        for one; do
            echo "  ${one%:*}: {image: 'tools:1', init: true, restart: always, depends_on: [cache],"
            echo "    volumes: ['${one#*:}:/v'], command: [sh, -c, 'echo start >>/v/starts; exec sleep 100000']}"
        done
        echo 'volumes: {db: , uploads: , more: }'
    } >"$tmp/shop/compose.yaml"
}
lose_primary() {
    from=$primary
    power_off "$from"
    reboot_mounts "$from"
    await_group ".primary != \"host$from\" and .writable"
}

step "an unprotected project"
with_etcd
stack_hosts_up
expect_mounts
image_begin tools
image_push tools:1 --config.cmd sleep --config.cmd 100000
mkdir "$tmp/shop"
wanted=false
project db:db web:uploads
stack_deploy "$tmp/shop"
write db one
write web two
await_quorum
expect_exit 0 fly apps
expect_text "$out" "no: volume shop_"
run fly doctor --json
expect_json 'any(.about == "protection" and .ok and (.what | contains("flyrpc protect shop")))'

step "an app does not survive while an app that it links to does not"
expect_exit 0 fly deploy tools:1 --name caller --worker --link shop --stop-timeout 1s
expect_exit 75 fly protect caller
expect_text "$err" "it links to shop"

step "protect copies all volumes as one group, and restarts their services once"
expect_exit 0 fly protect shop --interval 1s --json
expect_json '.host_loss.survives and .host_loss.note == null and .protection.interval_ms == 1000'
await_group '(.volumes | length) == 2 and .failover_armed'
expect_starts db 2
expect_starts web 2
expect_exit 0 fly protect shop
expect_starts db 2
expect_exit 0 fly protect caller
expect_exit 0 fly apps destroy caller

step "a deploy renames a service and adds a volume"
project db:db site:uploads extra:more
stack_deploy "$tmp/shop"
expect_text "$err" "stays protected"
expect_starts db 3
write extra three
wait_for 120 "the protection" survives
await_group '(.volumes | length) == 3'
await_copy

step "the whole project fails over, twice from the same host"
first=$primary
lose_primary
expect_word db one
expect_word site two
expect_word extra three
wait_for 120 "the cache" inside cache :
power_on "$from"
await_group '.state == "current" and .failover_armed and (.other_copies | length) == 1'
expect_json '.other_copies[0].expires != null'
old=$(group_get '.other_copies[0].directory')
expect_exit 0 fly volume move shop_db "host$first"
wait_for 120 "the protection" survives
await_current
lose_primary
power_on "$from"
await_group ".state == \"current\" and (.other_copies | length == 1 and .[0].directory != \"$old\")"
expect_word db one

step "a volume that the project no longer uses leaves the group"
project db:db site:uploads
stack_deploy "$tmp/shop"
expect_exit 0 fly volume standby shop_more --off
expect_exit 0 fly volume remove shop_more --yes
volumes=(shop_db shop_uploads)
await_group '(.volumes | length) == 2'
write db four
await_copy
wait_for 120 "the protection" survives

step "after --off, separate standbys are joined by the file's request"
expect_exit 0 fly protect shop --off
! mountpoint -q "$(image_on "$primary" shop_db)" || fail "the volume still has the daemon"
expect_exit 0 fly volume standby shop_db
await_current
expect_exit 0 fly volume standby shop_uploads --to "host$((6 - primary - standby))"
expect_exit 0 fly apps show shop
expect_text "$out" "copied at different moments"
wait_for 90 "the service" inside site 'grep -c . /v/starts'
starts=$(cat "$out")
wanted=true
project db:db site:uploads
stack_deploy "$tmp/shop"
wait_for 120 "the protection" survives
await_group '(.volumes | length) == 2'
expect_starts site $((starts + 1))
await_copy
expect_word db four

step "all hosts lose power, and the primary stays off"
wait_for 120 "the protection" survives
from=$primary
for i in 1 2 3; do power_off "$i"; done
for i in 1 2 3; do reboot_mounts "$i"; done
for i in "$standby" $((6 - primary - standby)); do
    launch_host "$i"
done
sleep 35 # part of the event: a node waits 30 s for the others before it counts the peers
for i in "$standby" $((6 - primary - standby)); do mend "$i"; done
wait_for 60 "the absent primary's name" group_is "(.reachable | not) and (.primary | startswith(\"host$from\"))"
await_group '.reachable and .writable'
expect_word db four
