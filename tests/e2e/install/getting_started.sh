#!/bin/bash
# The commands of docs/start/GETTING-STARTED.md print what the guide shows, on a laptop and three hosts in network
# namespaces, with default settings. To run offline, the test departs from the guide in these ways:
#
# - The release wraps the built programs, and the hosts have no systemd. tests/e2e/system/fleet has the real ones.
# - An image of Debian's PostgreSQL, with its data in /data, replaces postgres:16.
# - A directory replaces the SFTP repository. The sections without a number need a domain or a project, and are left out.
# - The laptop's curl is told where the app's name leads. tests/e2e/network/mdns.sh covers multicast DNS.
# Labels: slow cost=200 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/ssh_hosts.sh"
. "$root/tests/e2e/lib/database_images.sh"
. "$root/tests/e2e/lib/manual.sh"
needs restic qemu-storage-daemon haproxy umoci python3:psycopg2

call_s=$((3 * call_s))
ssh_hosts_up alpha beta gamma
laptop_variables=("FLYRPC_RELEASE=$tmp/home$laptop/build/dist")

resolve_to() { echo "resolve = visits.local:80:10.74.0.$1" >"$tmp/home$laptop/.curlrc"; }

run_line() {
    local line=$2
    case $line in
    ./deploy/release) make_release "$tmp/home$laptop/build/dist" 1 && expect_exit 0 test -x "$root/$line" ;;
    "export "*) eval "laptop_variables+=(${line#export })" ;;
    "sudo ln "*)
        line=${line/-amd64/-$arch}
        expect_exit 0 laptop bash -ec "$(sed "s/^sudo //; s,/usr/local/bin,$tmp/laptop-tools," <<<"$line")"
        ;;
    *) expect_exit 0 laptop bash -ec "${line/apt install python3-psycopg2/test -d /usr/lib/python3/dist-packages/psycopg2}" ;;
    esac
}

postgres_image "$tmp/postgres.tar"
sed "s|10\.0\.0\.|10.74.0.|g; s|postgres:16|$tmp/postgres.tar|; s|/var/lib/postgresql/data|/data|
    s|sftp:[^ ]* --ssh-key [^ ]*|$tmp/repository|" \
    "$root/docs/start/GETTING-STARTED.md" >"$tmp/guide.md"
resolve_to 1
follow_page "$tmp/guide.md" '[0-9]'

step "both apps run, and the app answers on another machine"
run_line '' 'flyrpc apps --json'
expect_json 'map([.name, .state]) | sort == [["db", "running"], ["visits", "running"]]'
resolve_to 3
run_line '' 'curl --retry 5 http://visits.local/visit'
expect_shown 'Hello, visitor 5'
