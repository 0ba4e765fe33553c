#!/bin/bash
# Text keys, drains and invites outlive the first slice and its successor. Watchers learn that their VMs are gone.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

scopes=regions,launch,destroy,read,watch,run,exec,admin
start() { start_member "$1" --machines "$tmp/$1.csv"; }
add_peer() {
    cluster_join "$1" --roles peer,edge,admit
    start "$1"
}
has_machines() {
    run flyrpc machines --json
    [ "$(json_get 'map(select(.state == "free")) | length')" = "$1" ]
}
launch() { flyrpc launch --cores 1 --memory 1 --json "$@"; }
keyed() { launch --region SIN --key "$@"; }
login() { XDG_CONFIG_HOME=$tmp/login env -u FLYRPC_ADDR -u FLYRPC_TOKEN flyrpc login "$1"; }
invite() { expect_exit 0 flyrpc users invite ada --scope read && cat "$out"; }
slice_of() { expect_exit 0 flyrpc cluster slice list --json && json_get ".[] | select(.owner == \"$1\").slice"; }
has_finding() {
    run flyrpc doctor --json
    grep -q successor_waits "$out"
}
lose() {
    kill9_node "$1"
    wait_for 60 "$1 to be dead" members_are dead "$1"
}

# expect_one_vm KEY EDGE... - retries draw different slices, and must all find the same VM
expect_one_vm() {
    local edge id=
    for edge in "${@:2}" "${@:2}" "${@:2}"; do
        FLYRPC_ADDR=127.0.0.1:${node_port[$edge]} expect_exit 0 keyed "$1"
        expect_equal "$(json_get .id)" "${id:=$(json_get .id)}" "the VM of the key $1 at $edge"
    done
}

# agrees_with_list FILE... - the VMs that these lines of `watch --json` leave are those that `list` shows
agrees_with_list() {
    run flyrpc list --json
    [ "$(jq -c 'map(.id) | sort' "$out")" = "$(jq -cs 'reduce .[] as $e ({};
        if $e.type == "reset" then with_entries(select(.value != $e.slice)) + ($e.vms | map({(.id): .slice}) | add)
        elif $e.type == "vm_started" then .[$e.vm] = $e.slice
        elif $e.type == "vm_destroyed" then del(.[$e.vm]) else . end) | keys' "$@")" ]
}

for node in a b c d; do
    printf '%s\n' name,region,cores,memory_gb "${node}1,SIN,64,64" "${node}2,SIN,64,64" >"$tmp/$node.csv"
done
echo far,NRT,1,1 >>"$tmp/a.csv" # the key of a launch there is minted for the first slice
cluster_init a --roles-for-join peer,edge,admit
start a
add_peer b
add_peer c
use_edges "$scopes" b
wait_for 60 "all machines" has_machines 7
first=$(slice_of a)
expect_exit 0 flyrpc cluster slice list --json
since=$(json_get 'map("\(.slice):\(.incarnation):0") | join(",")')
flyrpc watch --json --since "$since" >"$tmp/events" 2>"$tmp/watch.err" &
watcher=$!
expect_exit 0 launch --region NRT
minted=$(json_get .key)
for key in old-{1..6}; do expect_exit 0 keyed "$key"; done
used=$(invite)
unused=$(invite)
expect_exit 0 login "$used"
wait_for 30 "the watcher's VMs" agrees_with_list "$tmp/events"
cp "$tmp/events" "$tmp/before"

step "no successor is recorded while a remaining peer is away, and every answer names that peer"
stop_node c
lose a
expect_exit 0 flyrpc cluster slice forget "$first" --yes
expect_text "$err" "may start a second VM"
refuse_text "$err" "if so"
expect_text "$err" "peer c is unavailable"
expect_exit 75 keyed new --timeout 4s
expect_text "$err" "flyrpc machines remove c"
expect_exit 75 flyrpc users invite ada --timeout 4s
expect_text "$err" "peer c is unavailable"
has_finding || fail "doctor does not say that the successor waits"
expect_exit 0 launch --candidates b1

step "a restart, after which gossip lists no other peer, changes nothing"
stop_node b
start b
expect_exit 75 keyed new --timeout 4s
expect_text "$err" "peer c is unavailable"

step "with that peer back, each text key has one VM, and minted keys of the lost slice stay expired"
start c
wait_for 60 "the remaining machines" has_machines 4
for key in new old-{1..6}; do expect_one_vm "$key" b c; done
! has_finding || fail "doctor still says that the successor waits"
expect_exit 1 launch --candidates b1 --key "$minted"
expect_text "$err" "expired"
expect_exit 0 flyrpc machines drain b1
expect_exit 0 flyrpc machines uncordon b1

step "no earlier invite works, and a new one works once"
for code_word in "$used" "$unused"; do
    expect_exit 77 login "$code_word"
    expect_text "$err" "declared lost"
done
second=$(invite)
expect_exit 0 login "$second"
expect_exit 77 login "$second"
expect_text "$err" "already used"

step "a watcher gets one reset, also if it resumes from an older cursor at an edge that has restarted"
wait_for 60 "the watcher's VMs" agrees_with_list "$tmp/events"
kill "$watcher"
expect_equal "$(jq -r 'select(.type == "reset").slice' "$tmp/events")" "$first" "the slices that were reset"
flyrpc watch --json --since "$(jq -rs 'last.cursor' "$tmp/before")" >"$tmp/resumed" 2>"$tmp/watch.err" &
watcher=$!
wait_for 60 "the resumed watcher's VMs" agrees_with_list "$tmp/before" "$tmp/resumed"
kill "$watcher"

step "a peer that joins later finds the same home"
expect_exit 0 flyrpc cluster join-token create --roles peer,edge,admit
join_token=$(grep -om1 'fly-join-1[^ ]*' "$out")
add_peer d
expect_one_vm new b d

step "the successor can be removed too"
home=b other=c
[[ $(slice_of b) < $(slice_of c) ]] || home=c other=b
use_edges "$scopes" "$other"
lose "$home"
for option in --plan --yes; do
    expect_exit 0 flyrpc machines remove "$home" "$option" --accept-loss unchecked
    expect_text "$err" "may start a second VM"
done
expect_one_vm newer "$other" d
expect_exit 77 login "$second"
expect_exit 0 login "$(invite)"

step "the record survives a power cut"
expect_exit 0 keyed newer
vm=$(json_get .id)
for node in "$other" d; do kill9_node "$node"; done
for node in "$other" d; do start "$node"; done
expect_exit 0 keyed newer
expect_equal "$(json_get .id)" "$vm" "the key's VM"
stop_node d
stop_node "$other"
