# upgrades.sh - a Compose project whose stand-in database has several images. After lib.sh and run.sh, and before a
# node starts. Each image appends its version to a file in both volumes when it starts:
#
#   1, 2       run
#   crash      exits without having accepted a connection
#   served     accepts one connection, stores an order, and exits
#   pulls      stores what it fetches from the address in the file /data/source, and then exits
#
# The files $tmp/hold-COMMAND stop the hosts' scripts at that command.
# shellcheck shell=bash disable=SC2154,SC2016
. "$root/tests/e2e/lib/database_images.sh"

needs skopeo umoci
call_s=$((3 * call_s))
shop=$tmp/shop
mkdir -p "$shop" "$tmp/shims"

# shim COMMAND PATTERN ACTION - runs ACTION first if the arguments match
shim() {
    printf '#!/bin/sh\ncase "$*" in %s) %s ;; esac\nexec %s "$@"\n' "$2" "$3" "$(command -v "$1")" >"$tmp/shims/$1"
    chmod +x "$tmp/shims/$1"
}
hold() { echo "while [ -e $tmp/hold-$1 ]; do echo \$\$ >$tmp/held; sleep 0.1; done"; }
shim cp '--reflink=always\ *' "[ ! -e unserved ] || $(hold cp)" # a snapshot's copy
shim mv 'restoring/id\ *' "$(hold mv)"
PATH=$tmp/shims:$PATH

# kill_held COMMAND - kills the script that waits at the command
kill_held() {
    local pid
    wait_for 60 "a script at $1" test -s "$tmp/held"
    until read -r pid <"$tmp/held"; do :; done
    kill -KILL -- "-$(awk '{ print $5 }' "/proc/$pid/stat")"
    wait_for 60 "the end of the script" test ! -e "/proc/$pid/cwd"
    rm "$tmp/hold-$1" "$tmp/held"
}

# push_images [VERSION...] - these too
push_images() {
    start_registry
    busybox_image "$tmp/busybox.tar"
    push_versions "$tmp/busybox.tar" db 1 2 crash served "$@"
}

cat >"$shop/db.sh" <<'SH'
read -r version </version
echo "$version" >>/data/log
echo "$version" >>/wal/log
case $version in
crash) sleep 1 && exit 1 ;;
served) nc -l -p 9000 >/dev/null; echo order >>/data/log; exit 1 ;;
pulls) nc $(cat /data/source) >>/data/log; exit 1 ;;
esac
trap exit TERM
: >/dev/shm/started
sleep 100000 &
wait
SH

# project VERSION [MOUNT] - `client` keeps trying to connect to `db`, and may have a further mount
project() {
    cat >"$shop/compose.yaml" <<YAML
services:
  db:
    image: $registry/db:$1
    command: [sh, /db.sh]
    healthcheck:
      test: [CMD, sh, -c, 'read v </version; [ \$\$v -gt 0 ] && until [ -e /dev/shm/started ]; do sleep 0.1; done']
      interval: 1s
    volumes: ["data:/data", "wal:/wal", "./db.sh:/db.sh:ro"]
  client:
    image: $registry/db:1
    command: [sh, -c, 'trap exit TERM; while :; do echo order | nc -w 1 db 9000 2>/dev/null; sleep 0.3; done']
    stop_grace_period: 1s
    volumes: [${2:-}]
volumes: {data: {}, wal: {}}
YAML
}

app_is() {
    flyrpc rpc call --json fly.v1.Apps/Get '{"name":"shop"}' >"$out" 2>"$err" </dev/null &&
        jq -e ".status | $1" "$out" >/dev/null
}
await_rollout() { wait_for 120 "the rollout to end" app_is '.app.rollout == null and .settled and .state == "running"'; }
write() { expect_exit 0 flyrpc exec shop/db -- sh -c "echo $1 >>/data/log"; }

# expect_logs DATA WAL - the lines of the two files
expect_logs() {
    expect_exit 0 flyrpc exec shop/db -- sh -c 'echo $(cat /data/log) / $(cat /wal/log)'
    expect_equal "$(cat "$out")" "$1 / $2" "the volumes"
}

# expect_trashed DETAIL LINES - the newest such entry of shop_data has these lines
expect_trashed() {
    local copy=copy$((++copies))
    expect_exit 0 flyrpc trash list --json
    expect_exit 0 flyrpc trash restore --name "$copy" \
        "$(jq -r --arg detail "$1" 'map(select(.name == "shop_data" and .detail == $detail))[0].id' "$out")"
    expect_exit 0 flyrpc volume export "$copy" "$tmp/$copy.tar"
    expect_equal "$(tar -xOf "$tmp/$copy.tar" --wildcards '*log' | xargs)" "$2" "the entry '$1'"
}
copies=0
