#!/bin/bash
# A cordon has an author and a reason at every edge, and opening a peer ends only that peer's cordon.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

# notes_are JSON - each cordoned machine's name, author and reason, in the client and in the HTTP API
notes_are() {
    local filter="map(select(.cordoned) | [.name, .cordoned_by, .cordon_reason]) | sort == $1"
    machines_are "$filter" &&
        curl -fsS -H "Authorization: Bearer $FLYRPC_TOKEN" "$api/v1/machines" | jq -e ".machines | $filter" >/dev/null
}

write_rows 2
cluster_init a --roles-for-join peer,edge,dash
start_member a --machines "$file"
cluster_join e --roles edge,dash
free_port
api=http://127.0.0.1:$port
start_member e --http "${api#http://}"
use_edges regions,launch,run,exec,read,destroy,watch,admin e
settles 2
as() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope read,admin </dev/null; }
ada=$(as ada) bob=$(as bob)

step "a bad reason changes nothing"
expect_exit 64 flyrpc machines cordon m1 --reason $'two\nlines'
expect_exit 64 flyrpc machines cordon m1 --reason "$(printf '%0201d' 0)"
settles 2

step "a machine's cordon"
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc machines cordon m1 --reason 'Lüfter <defekt>'
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc machines cordon m1
m1='["m1", "ada", "Lüfter <defekt>"]'
wait_for 30 "the note" notes_are "[$m1]"
expect_exit 0 flyrpc machines
expect_text "$out" "ada: Lüfter <defekt>"
expect_exit 0 flyrpc why --region SIN --cores 1 --memory 1
expect_text "$out" "ada: Lüfter <defekt>"

step "a peer's cordon, and a restart"
expect_exit 0 flyrpc machines drain a --reason first
wait_for 30 "the drain's reason" machines_are 'any(.[]; .cordon_reason == "first")'
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc machines cordon a --reason reboot
stop_node a
start_member a --machines "$file"
wait_for 30 "both notes" notes_are "[$m1, [\"m2\", \"bob\", \"reboot\"]]"

step "opening the peer leaves the machine under repair"
wait_for 30 "the peer to open" flyrpc machines uncordon a
expect_exit 0 flyrpc machines uncordon a --json
expect_json '.machines == [] and .still_cordoned == ["m1"]'
expect_exit 0 flyrpc machines uncordon a
expect_text "$err" "still cordoned: m1"
wait_for 30 "one note" notes_are "[$m1]"
expect_exit 0 flyrpc machines uncordon m1
wait_for 30 "no note" notes_are '[]'

step "the history, also of cordons that a pass over the machines finds first"
for _ in 1 2 3 4; do
    sleep 0.6 # a pass follows a change at once only after its pause
    FLYRPC_TOKEN=$ada expect_exit 0 flyrpc machines cordon m2
    expect_exit 0 flyrpc machines uncordon m2
done
expect_exit 0 flyrpc history --type machine_cordoned --json
expect_json 'all(.[]; .by != null)'
expect_json "map([.machine, .by, .cordon_reason]) | index([$m1]) and index([[\"m2\", \"bob\", \"reboot\"]])"
expect_exit 0 flyrpc history --subject ada
expect_text "$out" "reason: Lüfter <defekt>"
stop_node e
stop_node a
