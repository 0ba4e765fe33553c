#!/bin/bash
# With real sshd and the gate, invited users store keys, reserve, name a guest and hand a board over. Each can open a new
# login exactly while entitled, also through the power cut of the board's peer.
# Labels: slow no-asan cost=60
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/three_peers.sh"
own_etcd

boards_up 1 ana ben cy
cluster_init p1
start_member p1
for name in p2 p3; do
    cluster_join "$name" --roles peer
    start_member "$name"
done
use_edges regions,launch,read,destroy,watch,admin p1
wait_for 60 "the peers" members_are alive p1 p2 p3
{ echo name,region,cores,memory_gb,address,clean && seq -f 'm%g,FRA,4,8,,1m' 20; } >"$file"
expect_exit 0 flyrpc machines apply "$file"
start_move
wait_for 120 "the replicated store" shared 3
settles 20
board=$(names_in "$(slice_led_by p3)" | sed -n 1p)
sed -i "s/^$board,FRA,4,8,/&10.0.2.1/" "$file"
expect_exit 0 flyrpc machines apply "$file"
for user in ana ben cy; do
    sign_in "$user"
    expect_exit 0 as_user "$user" flyrpc users key add "$tmp/keys/$user.pub"
done
expect_exit 0 flyrpc users invite gate --scope read
expect_exit 0 on_board 1 /usr/lib/flylight/ssh-gate-setup --invite "$(cat "$out")" --machine "$board" \
    --shared lab --personal ana --personal ben

does() { expect_exit 0 as_user "$1" flyrpc "${@:2}"; }
# admits USER... - exactly these can log in as lab, and to their personal accounts
admits() {
    local user code
    for user in ana ben cy; do
        [[ " $* " = *" $user "* ]] && code=0 || code=255
        expect_exit "$code" as_user "$user" ssh lab@10.0.2.1 true
        [ "$user" = cy ] || expect_exit "$code" as_user "$user" ssh "$user@10.0.2.1" true
    done
}
# leaves_running USER ACCOUNT SECONDS
leaves_running() { expect_exit 0 as_user "$1" ssh "$2@10.0.2.1" "setsid -f sleep $3 >/dev/null 2>&1"; }
runs() { on_board 1 pgrep -U "$1" -fx "sleep $2" >/dev/null; }
has_stopped() { ! runs "$@"; }
# works USER SECONDS - in a session of flyrpc ssh; sets $client
works() {
    start_as "$1" flyrpc ssh "lab@$board" -- sleep "$2" 2>"$tmp/work"
    client=$!
    wait_for 60 "the work of $1" runs lab "$2"
}
# is_cut_off SECONDS TEXT
is_cut_off() {
    wait_for 60 "the session's work to end" has_stopped lab "$1"
    wait "$client"
    expect_equal $? 75 "the exit code of flyrpc ssh"
    expect_text "$tmp/work" "$2"
}

step "a guest can log in until the owner takes that back"
admits
does ana reserve "$board" --ttl 1h
admits ana
expect_exit 77 as_user ben flyrpc ssh "lab@$(flyrpc list --json | jq -r '.[0].id')" -- true
does ana ssh "lab@$board" -- 'echo results >file'
leaves_running ana lab 1001
leaves_running ana ana 1002
does ana allow "$board" ben
does ana allow "$board" -- --help # a name must not become an option of the gate's flyrpc
admits ana ben
expect_exit 255 as_user ben ssh ana@10.0.2.1 true
leaves_running ben ben 1003
works ben 1004
does ana allow "$board" ben --remove
admits ana
is_cut_off 1004 "your access as a guest has ended"
has_stopped ben 1003 || fail "a former guest's personal account still has a process"

step "the guest and the offer outlast the peer's power cut, and an offer alone admits nobody"
does ana allow "$board" cy
does ana give "$board" ben
kill9_node p3
expect_exit 0 as_user cy ssh lab@10.0.2.1 true # the gate waits for the takeover
admits ana cy

step "a hand-over spares the files and the shared account, and ends the giver's own work"
works ana 1005
leaves_running ana ana 1006
does ben reserve --take "$board"
admits ben
is_cut_off 1005 "the reservation has ended"
has_stopped ana 100. || fail "the giver's personal account still has a process"
runs lab 1001 || fail "the hand-over has ended the shared account's process"
does ben ssh "lab@$board" -- cat file
expect_equal "$(cat "$out")" results
machines_are "any(.name == \"$board\" and .care == null)" || fail "the hand-over has caused a cleaning"

step "everybody's access ends with the reservation"
does ben allow "$board" ana
admits ana ben
does ben destroy "$board" --yes
admits
wait_for 30 "the gate to end the processes" has_no_process 1 lab
machines_are "any(.name == \"$board\" and .state == \"cleaning\")" || fail "the last holder leaves no cleaning"
