# fleet.sh - three bare machines that have only systemd, sshd, sudo and ufw, which is off: two with Debian 13 and one
# with Debian 12. They boot in namespaces, on a bridge in the test's own network namespace. After lib.sh, and after
# fleet_disks.sh has made their disks:
#
#   fleet_up                 # 10.0.0.1 to .3; this script is the laptop, at 10.0.0.100, and its tools are in $tmp/bin
#   on 1 'ufw status'        # as root
# shellcheck shell=bash disable=SC2016,SC2034,SC2154
[ -n "${FLY_ISOLATED:-}" ] || fail "needs namespaces"
names=(- alpha beta gamma)
suites=(- trixie bookworm trixie)
export HOME=$tmp FLYRPC_TIMEOUT=3m RESTIC_PASSWORD=secret
mkdir "$tmp/bin"
PATH=$tmp/bin:$PATH
cd "$tmp" || exit

# shellcheck disable=SC2029
on() { ssh "ada@10.0.0.$1" "sudo sh -c $(quoted "$2")"; }

# `ip netns exec` would hide the cgroups. tests/runner/isolate removes those whose names begin with fly-.
boot() {
    awk '$3 ~ /^cgroup2?$/ { print $2, $3, $4 }' /proc/mounts >"$tmp/disk$1.cgroups"
    ip netns add "${names[$1]}"
    ip link add "port$1" type veth peer name eth0 address "02:00:00:00:00:0$1" netns "${names[$1]}"
    ip link set "port$1" master lan up
    PATH=/usr/sbin:/usr/bin setsid nsenter --net="/run/netns/${names[$1]}" \
        "$root/tests/e2e/lib/boot_container" "$tmp/disk$1" "${names[$1]}" "fly-fleet-$$-$1" </dev/null &
    node_pid[$1]=$!
}

unplug() {
    ip link delete "port$1"
    ip netns delete "${names[$1]}"
}

answers() { on "$1" true 2>/dev/null; }

prepare_laptop() {
    printf '%s\n' "IdentityFile $root/build/guest/key" "UserKnownHostsFile $tmp/known_hosts" 'BatchMode yes' \
        'StrictHostKeyChecking accept-new' 'LogLevel error' >"$tmp/ssh_config"
    printf '#!/bin/bash\nexec %q -F %q "$@"\n' "$(command -v ssh)" "$tmp/ssh_config" >"$tmp/bin/ssh"
    chmod 755 "$tmp/bin/ssh"
    hash -r
    ip link add lan type bridge
    ip address add 10.0.0.100/24 dev lan
    ip link set lan up
}

page_is() { [ "$(curl -fsS -m 10 --noproxy '*' -H "Host: $2.local" "http://10.0.0.$1/" 2>/dev/null)" = "$3" ]; }
notes_are() { [ "$(flyrpc exec notes -- cat /data/notes 2>/dev/null)" = "$1" ]; }
spares_a_node() {
    [[ $(flyrpc store 2>/dev/null) == *"Any one node may die"* ]] &&
        flyrpc slice list --json 2>/dev/null | jq -e 'all(.[]; .state == "serving" or .state == "forgotten")' >/dev/null
}
is_protected() { flyrpc volume list --json | jq -e '.. | objects | select(.failover_armed? and .state == "current")' >/dev/null; }
replicas() {
    for i in 1 2 3; do
        on "$i" 'grep -lxE "flysite|flyinit" /proc/[0-9]*/comm 2>/dev/null; cat /proc/sys/kernel/random/boot_id'
    done
}
# record_replicas - sets `before`, if the site's two processes and that of `notes` run. Protection restarts the latter.
record_replicas() { before=$(replicas) && [ "$(grep -c comm <<<"$before")" -eq 3 ]; }
packages() { for i in 1 2 3; do on "$i" 'dpkg-query -W -f "\${Version}\n" flylight'; done | sort -u; }

# btrfs_state I - before fleet_up: that machine gets a second disk for its state directories
btrfs_state() {
    truncate -s 8G "$tmp/disk$1.state"
    expect_exit 0 mkfs.btrfs -q "$tmp/disk$1.state"
    expect_exit 0 unshare --mount sh -ec 'mount --mkdir -o loop "$0" "$0.top" && cd "$0.top"
        btrfs subvolume create flylight && btrfs subvolume create flyagent' "$tmp/disk$1.state"
}

fleet_up() {
    local i
    prepare_laptop
    for i in 1 2 3; do
        cp --sparse=always "$root/build/guest/${suites[i]}/fleet" "$tmp/disk$i"
        boot "$i"
    done
    for i in 1 2 3; do
        wait_for 60 "${names[i]} to boot" answers "$i"
        expect_exit 0 on "$i" '! command -v gcc && ! command -v crun && ! command -v flynode && cat /etc/debian_version'
        cat "$out"
    done
}

# protect_notes - deploys the app `notes`, whose volume has the text "one"
protect_notes() {
    wait_for 60 "the cluster to replicate its state" spares_a_node
    mkdir notes
    expect_exit 0 flyrpc deploy notes --name notes --worker --volume notes:/data --timeout 10m -- sleep 1d
    expect_exit 0 flyrpc exec notes -- sh -c 'echo one >/data/notes && sync'
    expect_exit 0 flyrpc protect notes --timeout 10m
    cat "$out"
    wait_for 60 "failover to be armed" is_protected
}
