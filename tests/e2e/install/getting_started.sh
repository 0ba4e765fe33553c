#!/bin/bash
# The commands of docs/start/GETTING-STARTED.md print what the guide shows, on three hosts in network namespaces
# with default settings. To run offline, the test departs from the guide in these ways:
#
# - It uses the built programs and starts the nodes itself. tests/e2e/system/guest covers deploy/install and systemd.
# - An image of Debian's PostgreSQL, with its data in /data, replaces postgres:16.
# - A directory replaces the SFTP repository. The sections without a number need a domain or a project, and are left out.
# - sudo selects the home directory whose settings name the node. The user's own home starts empty.
# Labels: slow cost=200 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/database_images.sh"
. "$root/tests/e2e/lib/manual.sh"
needs restic qemu-storage-daemon haproxy umoci python3:psycopg2

declare -A number=([alpha]=1 [beta]=2 [gamma]=3)
variables=("HOME=$tmp/user")
invite=
call_s=$((3 * call_s))
hosts_up 3

finish() {
    local status=$? i
    # shellcheck disable=SC2317
    (cleanup() { :; } && cleanup_vms)
    for i in 1 2 3; do ip netns pids "$(space "$i")" | xargs -r kill -KILL; done 2>/dev/null
    umount -l "$tmp"/home?/state/volumes/ada/db/disk 2>/dev/null # a volume with a standby is a FUSE mount
    (exit "$status")
    hosts_end
}
trap finish EXIT

start_service() {
    env -i PATH="$PATH" HOME="$tmp/home$1" ASAN_OPTIONS="$ASAN_OPTIONS" LSAN_OPTIONS="$LSAN_OPTIONS" \
        setsid nsenter --net="/run/netns/$(space "$1")" unshare --uts "$tmp/named" "host$1" \
        flynode run </dev/null >>"$tmp/h$1/log" 2>&1 &
    node_pid[h$1]=$!
    node_port[h$1]=7401
    wait_for "$ready_s" "host $1 to serve" serves "$1"
    wait_for "$ready_s" "the first node to list host $1" lists_machines "$1"
}
lists_machines() { [ "$(at 1 flyrpc machines --json | jq length)" = "$1" ]; }

check_install_step() {
    local packages
    case $1 in
    ./deploy/install) expect_exit 0 test -x "$root/$1" ;;
    "sudo apt install "*)
        read -ra packages <<<"${1#sudo apt install }"
        expect_exit 0 dpkg -s "${packages[@]}"
        ;;
    *) fail "unknown installation step" ;;
    esac
}

run_line() {
    [ "$1" != all ] || { check_install_step "$2"; return; }
    local place=${number[$1]} line=${2/fly-join-1.…/$join_token}
    line=${line/fly-invite-1.…/$invite}
    case $line in
    "export "*) eval "variables+=(${line#export })" ;;
    "sudo "*) expect_exit 0 at "$place" bash -ec "${line#sudo }" ;;
    *) expect_exit 0 at "$place" env -C "$tmp/user" "${variables[@]}" bash -ec "$line" ;;
    esac
    case $line in
    *"flynode init"*) join_token=$(grep -om 1 'fly-join-1\.\S*' "$out") ;&
    *"flynode join"*) start_service "$place" ;;
    *"flyrpc invite"*) invite=$(cat "$out") ;;
    esac
}

mkdir "$tmp/user"
postgres_image "$tmp/postgres.tar"
sed "s|10\.0\.0\.|10.74.0.|; s|postgres:16|$tmp/postgres.tar|; s|/var/lib/postgresql/data|/data|
    s|sftp:[^ ]* --ssh-key [^ ]*|$tmp/repository|" \
    "$root/docs/start/GETTING-STARTED.md" >"$tmp/guide.md"
follow_page "$tmp/guide.md" '[0-9]'

step "both apps run, and the app answers on another machine"
run_line alpha 'flyrpc apps --json'
expect_json 'map([.name, .state]) | sort == [["db", "running"], ["visits", "running"]]'
run_line gamma 'curl --retry 5 http://visits.localhost:7480/visit'
expect_shown 'Hello, visitor 5'
