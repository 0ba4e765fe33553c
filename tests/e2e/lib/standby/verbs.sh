# verbs.sh - standby volumes on the hosts of app_hosts.sh. Set `volumes` to the names in the app's group.
# shellcheck shell=bash disable=SC2034,SC2154
needs qemu-storage-daemon qemu-img
. "$root/tests/unpacked.sh"

volumes=()

await_quorum() { move_slices_into_etcd 3; }

image_on() { echo "$tmp/home$1/state/volumes/ada/$2/disk"; }

# A killed daemon leaves its mount, which the end of the script must remove.
expect_mounts() {
    local i volume
    for ((i = 1; i < laptop; i++)); do
        for volume in "${volumes[@]}"; do image_on "$i" "$volume"; done
    done >>"$tmp/mounts"
}

# reboot_mounts I - no mount survives a power cut
reboot_mounts() {
    local volume
    for volume in "${volumes[@]}"; do umount -l "$(image_on "$1" "$volume")" 2>/dev/null; done
    return 0
}

# group_is FILTER - of the first volume's group, which is then in $tmp/group
group_is() {
    fly volume list --json 2>"$err" </dev/null |
        jq --arg name "${volumes[0]}" 'map(select(.name == $name) | .standby | select(. != null))[0]' >"$tmp/group"
    cp "$tmp/group" "$out"
    jq -e "$1" "$tmp/group" >/dev/null 2>&1
}
group_get() { json_get "$1" "$tmp/group"; }

# await_group FILTER - sets `primary` and `standby` to the numbers of the hosts
await_group() {
    wait_for "${group_s:-120}" "the group to be $1" group_is "$1"
    primary=$(group_get '.primary[4:]')
    standby=$(group_get '(.machine // "")[4:]')
}
await_current() { await_group '.state == "current" and .writable and .cause == null and .failover_armed == (.failover_s > 0)'; }

# list_says FILE WORDS - `volume list` leaves out the copies of a host that is silent for two seconds
list_says() { fly volume list >"$out" 2>"$err" </dev/null && grep -qF -- "$2" "$1"; }

# daemon_of I - the process id of qemu-storage-daemon on that host
daemon_of() { pgrep -P "$(cat "$tmp/home$1"/state/standby/[0-9a-f]*/tracker)"; }

# Compares every byte, but need not read the holes of thin images.
images_are_equal() {
    local volume
    for volume in "${volumes[@]}"; do
        qemu-img compare -U -f raw -F raw "$(image_on "$primary" "$volume")" \
            "$(group_get .copy.directory)/$volume/disk" >"$out" 2>&1 || return
    done
}

# postgres_at APP - sets `database` to a connection string that tries every edge
postgres_at() {
    expect_exit 0 fly rpc call --json fly.v1.Apps/Get "{\"name\":\"$1\"}"
    database="host=$(seq -s, -f 10.74.0.%g 1 $((laptop - 1))) port=$(json_get .status.app.port) user=postgres"
    database+=" password=$password connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1"
}
query() { at "$laptop" "$postgres_bin/psql" "$database connect_timeout=30" -wAtc "$1"; }
answers() { query 'select 1' >"$out" 2>"$err"; }
