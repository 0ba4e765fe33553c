#!/bin/bash
# Snapshots stay on their host when a volume moves, leaves its group or is promoted. The commands name them, never
# restore another moment in their place, and their advice works. Old copies go to the trash.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

volumes=(shop_data shop_more)

# A busy machine would skip an automatic snapshot.
mkdir "$tmp/shims" "$tmp/shop"
printf '#!/bin/sh\ncase "$*" in +%%s%%3N) echo 0; exit ;; esac\nexec %s "$@"\n' "$(command -v date)" >"$tmp/shims/date"
printf '#!/bin/sh\ncase $1 in *e-3) shift; exec "$@" ;; esac\nexec %s "$@"\n' "$(command -v timeout)" \
    >"$tmp/shims/timeout"
chmod +x "$tmp"/shims/*
PATH=$tmp/shims:$PATH

inside() { fly exec "shop/$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
write() { wait_for 90 "a write" inside "${2:-db}" "echo $1 >/v/word && sync -f /v"; }
expect_word() {
    wait_for 120 "the service" inside db 'cat /v/word'
    expect_equal "$(cat "$out")" "$1" "the volume"
}
deploy_version() {
    echo "{services: {db: {image: 'tools:$1', init: true, volumes: ['data:/v']},
           extra: {image: 'tools:1', init: true, volumes: ['more:/v']}}, volumes: {data: {}, more: {}}}" \
        >"$tmp/shop/compose.yaml"
    stack_deploy "$tmp/shop"
}
move_to() {
    expect_exit 0 fly volume move shop_data "host$1"
    await_current
}
# is_stranded VOLUME JSON - a list of [host, whether it is in the standby]
is_stranded() {
    fly volume list --json >"$out" 2>"$err" </dev/null &&
        jq -e ".[] | select(.name == \"$1\") | .stranded_snapshots | map([.machine, .in_standby]) == $2" \
            "$out" >/dev/null
}
await_stranded() { wait_for 60 "the snapshots of $1 to be $2" is_stranded "$@"; }
# expect_trashed VOLUME DETAIL WORD - restores the entry whose detail begins so
expect_trashed() {
    local copy=copy$((++copies))
    expect_exit 0 fly trash list --json
    expect_exit 0 fly trash restore --name "$copy" \
        "$(json_get "map(select(.name == \"$1\" and (.detail | startswith(\"$2\"))))[0].id")"
    expect_exit 0 fly volume export "$copy" "$tmp/$copy.tar"
    expect_equal "$(tar -xOf "$tmp/$copy.tar" --wildcards '*word')" "$3" "the entry '$2' of $1"
}
copies=0

step "a project with a numbered and an automatic snapshot"
stack_hosts_up
expect_mounts
image_begin tools
image_push tools:1 --config.cmd sleep --config.cmd 100000
touch "$tree/second"
image_push tools:2 --config.cmd sleep --config.cmd 100000
deploy_version 1
write numbered
write more extra
for volume in "${volumes[@]}"; do expect_exit 0 fly volume snapshot "$volume"; done
write automatic
deploy_version 2
write present
for volume in "${volumes[@]}"; do expect_exit 0 fly volume standby "$volume" --interval 1s; done
await_current
a=$primary b=$standby

step "after a move, the commands say where the snapshots are"
move_to "$b"
await_stranded shop_data "[[\"host$a\", true]]"
expect_exit 0 fly volume list
expect_text "$err" "snapshot 1 of volume 'shop_more'"
for command in "volume restore shop_data" "volume restore shop_data 1" "rollback shop --with-data"; do
    # shellcheck disable=SC2086
    expect_exit 1 fly $command
    expect_text "$err" "flyrpc volume move shop_data host$a"
    expect_text "$err" "nothing was changed"
done
run fly volume export shop_data "$tmp/none.tar" --snapshot 1
expect_text "$err" "stayed on host$a"
expect_word present
expect_exit 0 at 1 flyrpc token create --subject bob --scope read,run
expect_exit 0 at "$laptop" env FLYRPC_TOKEN="$(cat "$out")" flyrpc rpc call --json fly.v1.Standby/List '{}'
expect_json '(.snapshots // []) == []'

step "a volume that leaves the group keeps its snapshot, as an old copy"
expect_exit 0 fly volume standby shop_more --off
volumes=(shop_data)
await_stranded shop_more "[[\"host$a\", false]]"
expect_exit 0 fly volume remove shop_more --old --machine "host$a"
expect_trashed shop_more "snapshot 1" more

step "after the move back, a rollback restores its snapshot"
expect_exit 0 fly volume snapshot shop_data
move_to "$a"
expect_exit 0 fly rollback shop --with-data
expect_word automatic

step "an earlier snapshot does not stand in for one on another host"
await_stranded shop_data "[[\"host$b\", true]]"
expect_exit 1 fly volume restore shop_data
expect_text "$err" "the latest snapshot is not on host$a"
move_to "$b"
write later
deploy_version 2
move_to "$a"
expect_exit 1 fly rollback shop --with-data
expect_text "$err" "flyrpc volume move shop_data host$b"
expect_word later

step "after a promotion, the old copy goes to the trash with its snapshot and its last write"
expect_exit 0 fly volume standby shop_data --interval 24h
await_group '.copy.age_ms > 5000'
write last
power_off "$a"
reboot_mounts "$a"
await_group '.reachable | not'
expect_exit 0 fly volume promote shop_data --yes
expect_word later
run fly volume restore shop_data 2
expect_text "$err" "host host$a does not answer"
power_on "$a"
await_stranded shop_data "[[\"host$a\", false]]"
expect_exit 0 fly volume list
expect_text "$err" "flyrpc volume remove shop_data --old --machine host$a"
expect_exit 0 fly volume remove shop_data --old --machine "host$a" --json
expect_json '.[0].trash_ids | length == 2'
expect_text "$err" "flyrpc trash restore"
expect_trashed shop_data "snapshot 1" numbered
expect_trashed shop_data "old copy" last

step "the end of a standby keeps its snapshot, which --purge deletes"
await_current
move_to "$a"
expect_exit 0 fly volume standby shop_data --off
await_stranded shop_data "[[\"host$b\", false]]"
expect_exit 0 fly volume remove shop_data --old --purge
await_stranded shop_data "[]"
expect_exit 0 fly trash list --json
expect_json 'all(.detail | contains("old copy") | not)'
