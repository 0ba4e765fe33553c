#!/bin/bash
# The commands of the README's "Try it" print what the README shows. They run unchanged, with default settings and
# ports, in a network namespace that has only loopback.
if [ "${1:-}" != --inside ]; then
    if ! unshare --net true || ! hash crun slirp4netns haproxy; then
        echo "${0##*/}: skipped: needs root, network namespaces, crun, slirp4netns and HAProxy"
        exit 77
    fi
    exec unshare --net bash "$0" --inside
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/manual.sh"
needs mke2fs

ip link set lo up
unset "${!FLYNODE_@}"
export FLY_BIN HOME=$tmp
mkdir "$tmp/clone"
cp -r "$root/deploy" "$root/data" "$tmp/clone"
cd "$tmp/clone" || fail "cannot enter the clone"

finish() {
    local status=$?
    "$tmp/clone/deploy/down" 2>/dev/null
    (exit "$status")
    cleanup
}
trap finish EXIT

check_cluster() {
    expect_exit 0 curl -fsS --noproxy '*' http://hello.localhost:7480/
    expect_equal "$(cat "$out")" '<h1>Hello</h1>' "the app's page"
    expect_exit 0 curl -fsS --noproxy '*' -H "Authorization: Bearer $FLYRPC_TOKEN" http://127.0.0.1:7403/v1/vms
    expect_json '[.vms[].name] == ["hello"]'
    checked=yes
}

run_line() {
    [ "$2" != ./deploy/down ] || check_cluster
    case $2 in
    ". "*) expect_exit 0 eval "$2" ;;
    *) expect_exit 0 bash -ec "$2" ;;
    esac
}

checked=no
call_s=$((3 * call_s))
follow_page "$root/README.md" 'Try it'
expect_equal "$checked" yes "whether the README stops the cluster"
expect_exit 69 flyrpc regions --timeout 1s
