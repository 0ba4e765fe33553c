#!/bin/bash
# The commands of the README's "Try it" print what the README shows. They run unchanged, with default settings and
# ports, in a network namespace that has only loopback. strace shows that libnng carries the lookups, the launch and
# the watch.
if [ "${1:-}" != --inside ]; then
    if ! unshare --net true || ! hash crun slirp4netns haproxy; then
        echo "${0##*/}: skipped: needs root, network namespaces, crun, slirp4netns and HAProxy"
        exit 77
    fi
    exec unshare --net bash "$0" --inside
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/manual.sh"
needs_root
needs mke2fs strace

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

# run_traced COMMAND - LeakSanitizer does not work under strace
run_traced() {
    ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 expect_exit 0 strace -f -qq --decode-pids=comm -s 65536 -o "$tmp/trace" \
        -e trace=connect,readv bash -ec "$1"
}

# libnng_carried TEXT - only libnng's threads connected to an edge, and the text arrived through readv, which the
# socket transport does not use
libnng_carried() {
    awk -v text="$1" '
        / connect\(.*htons\(74[01]1\)/ { if ($1 ~ /<nng:/) dialled = 1; else bypassed = 1 }
        /readv/ && index($0, text) { received = 1 }
        END { exit !(dialled && received && !bypassed) }' "$tmp/trace"
}

# expect_over_nng COMMAND TEXT
expect_over_nng() {
    local words
    run_traced "$1"
    libnng_carried "$2" || fail "libnng did not carry the command"
    read -ra words <<<"$1"
    carried+=("${words[1]}")
}

run_line() {
    [ "$2" != ./deploy/down ] || check_cluster
    case $2 in
    ". "*) expect_exit 0 eval "$2" ;;
    "flyrpc regions"*)
        FLYRPC_TRANSPORT=socket run_traced "$2"
        ! libnng_carried Stockholm || fail "the check takes a plain socket for libnng"
        expect_over_nng "$2" Stockholm
        ;;
    "flyrpc candidates "*) expect_over_nng "$2" sin- ;;
    "flyrpc watch "*)
        eval "$2" >"$tmp/events" 2>&1
        await_watcher flyrpc
        ;;
    "flyrpc launch "*)
        expect_over_nng "$2" first
        add_event vm_started
        ;;
    "flyrpc destroy "*)
        expect_over_nng "flyrpc watch --for name=first" first
        expect_exit 0 bash -ec "$2"
        add_event vm_destroyed
        ;;
    "flyrpc reserve "*) expect_exit 0 bash -ec "$2 2>&1" ;;
    'kill $!') expect_exit 0 kill %% ;; # this script's process substitutions have changed $!
    *) expect_exit 0 bash -ec "$2" ;;
    esac
}

checked=no
carried=()
call_s=$((3 * call_s))
follow_page "$root/README.md" 'Try it'
expect_equal "$checked" yes "whether the README stops the cluster"
expect_equal "${carried[*]}" "regions candidates launch watch" "the commands that libnng carried"
expect_exit 69 flyrpc regions --timeout 1s
