#!/bin/bash
# The commands of docs/guides/LAN.md print what the guide shows, on four nodes and a laptop in network namespaces, with
# default settings. The test pastes the printed codes.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/manual.sh"

declare -A number=([alpha]=1 [beta]=2 [gamma]=3 [delta]=4 [laptop]=5)
hosts_up 5
rm -r "$tmp"/home?/.config
invite=
call_s=$((3 * call_s))

# on_machine NAME COMMAND...
on_machine() { at "${number[$1]}" env -C "$tmp/home${number[$1]}" "$tmp/named" "$@"; }

finish() {
    local status=$? i
    for i in "${number[@]}"; do ip netns pids "$(space "$i")" | xargs -r kill -KILL; done 2>/dev/null
    (exit "$status")
    hosts_end
}
trap finish EXIT

# shows MACHINE COMMAND LINES - gossip and events reach an edge a moment after the change
shows() {
    run on_machine "$1" bash -ec "$2"
    [ "$code" -eq 0 ] && is_shown "$3"
}

run_line() {
    local i=${number[$1]} line=$2
    line=${line/fly-join-1.…/$join_token}
    line=${line/fly-invite-1.…/$invite}
    case $line in
    "flynode run "*)
        ln -s "$tmp/home$i/node.log" "$tmp/h$i/log"
        node_port[h$i]=7401
        on_machine "$1" bash -ec "$line" >/dev/null </dev/null
        wait_for "$ready_s" "$1 to serve" serves "$i"
        ;;
    "flyrpc watch "*)
        on_machine "$1" bash -ec "$line" >"$tmp/events" 2>&1 </dev/null
        await_watcher on_machine "$1" flyrpc
        cp "$tmp/events" "$out"
        ;;
    "flyrpc members" | "flyrpc regions" | "flyrpc candidates "*) wait_for 60 "the guide's output" shows "$1" "$line" "$3" ;;
    "flyrpc launch "*)
        expect_exit 0 on_machine "$1" bash -ec "$line"
        add_event vm_started
        ;;
    *) expect_exit 0 on_machine "$1" bash -ec "$line" ;;
    esac
    join_token=$(grep -om1 'fly-join-1[^ ]*' "$out" || echo "$join_token")
    invite=$(grep -om1 'fly-invite-1[^ ]*' "$out" || echo "$invite")
}

follow_page "$root/docs/guides/LAN.md" '[0-9]'

step "the replacement leaves two key holders"
expect_exit 0 on_machine laptop flyrpc members --json
expect_json '[.[] | select(.state == "alive" and (.roles | index("admit")))] | length == 2'

step "the watcher outlives the change of peers"
wait_for 30 "its join" grep -q ' member_joined  name=delta' "$tmp/events"
run_line laptop "flyrpc launch --region AMS --memory 1 --cores 1"

step "the invite code signs in at the separate dashboard, which shows all machines"
dashboard() {
    on_machine laptop curl -fsS --cacert "$tmp/home1/node/tls-ca.pem" -b cookies -c cookies \
        -H "Origin: https://10.74.0.3:7403" "https://10.74.0.3:7403$1" "${@:2}"
}
expect_exit 0 dashboard /v1/login --json "{\"invite\": \"$invite\"}"
expect_exit 0 dashboard /v1/session --json "$(jq -c '{token}' "$out")"
expect_exit 0 dashboard /v1/machines
expect_json '[.machines[].name] | sort == ["ams-01", "nrt-01", "nrt-02", "sin-01", "sin-02"]'
