# line.sh - starts waiters, and watches the line; after lib.sh and held.sh.
# shellcheck shell=bash disable=SC2034,SC2154

declare -A waiter_pid

# waits NAME COMMAND... - starts a command of flyrpc that must take a place
waits() {
    : >"$tmp/$1.err"
    flyrpc "$2" --name "$1" --wait-for-room 10m --timeout 60s "${@:3}" >"$tmp/$1.out" 2>"$tmp/$1.err" </dev/null &
    waiter_pid[$1]=$!
    wait_for 30 "$1 to take a place" grep -q "position [0-9]* in the line" "$tmp/$1.err"
}
# is_served NAME - waits for its end, and sets `vm` to the id of its VM if it has --json
is_served() {
    err=$tmp/$1.err expect_end "${waiter_pid[$1]}" 0
    vm=$(jq -r '.id // .vms[0].id' "$tmp/$1.out" 2>/dev/null) || vm=
}
gives_up() {
    kill -INT "${waiter_pid[$1]}"
    expect_end "${waiter_pid[$1]}" 130
}
# line_is NAME...
line_is() {
    run flyrpc list --waiting --json
    [ "$code" = 0 ] && [ "$(jq -r 'map(.name) | join(" ")' "$out")" = "$*" ]
}
expect_line() { line_is "$@" || fail "the line is not '$*'"; }
