#!/bin/bash
# The commands of docs/guides/FIRST-LAB.md print what the guide shows, with default settings and a real sshd. The test
# pastes the printed codes, and starts the node as the package's service would.
# Labels: slow no-asan cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/manual.sh"

guide=$root/docs/guides/FIRST-LAB.md
boards_up 1 ana
ip addr add 10.0.0.1/32 dev lo
mkdir "$tmp/home/root"
unset "${!FLYNODE_@}"
export FLYNODE_STATE=$tmp/state
invite=

has_line() { cp "$tmp/$1" "$out" && grep -q "$2" "$out"; }
board_is() {
    run as_user admin flyrpc machines --json
    jq -e --arg state "$1" 'map(.state) == [$state]' "$out" >/dev/null
}

run_line() {
    local line=${2/fly-invite-1.…/$invite}
    if [[ $line == *' &' ]]; then
        start_as "$1" bash -c "exec ${line% &}" >"$tmp/tend" 2>&1
        wait_for 60 "tend to start" has_line tend tending
    elif [ "$1" = board ]; then
        expect_exit 0 on_board 1 bash -ec "exec 2>&1; $line"
    else
        expect_exit "$([[ $3 == *denied* ]] && echo 255 || echo 0)" as_user "$1" bash -ec "exec 2>&1; $line"
        sed -i 's/\r$//' "$out"
    fi
    invite=$(grep -om1 'fly-invite-1[^ ]*' "$out" || echo "$invite")
    if [[ $line == "flynode init "* ]]; then
        start_as root flynode run 2>"$tmp/node.log"
        wait_for "$ready_s" "the node to serve" grep -qs node.serving "$tmp/node.log"
    fi
}
follow_page "$guide" '[0-9]'

step "the cleaning is that of the lab's guide, which has the harder test"
script_of() { sed -n '/cat >wipe.sh/,/^EOF/p' "$1"; }
expect_equal "$(script_of "$guide")" "$(script_of "$root/docs/guides/LAB.md")" "the script"

step "the former holder stays out, and the check closes a dead board"
expect_exit 255 as_user ana ssh lab@10.0.2.1 true
wait_for 60 "the last cleaning" board_is free
expect_exit 0 as_user admin flyrpc doctor
board_off 1
wait_for 120 "the check" board_is down
