# two_sides.sh - two parts of a cluster serve without hearing of each other, and then meet. One side is frozen while the
# other runs, which needs no firewall. After lib.sh, listed_peers.sh and last_is_lost.sh.
# shellcheck shell=bash disable=SC2034,SC2154

# The edge f belongs to the second side, and is off at first.
add_second_edge() {
    cluster_join f --roles edge
    start_member f --roles edge
    wait_for 20 "f to be a member" members_are alive f
    stop_node f
}

use_edge() { export FLYRPC_ADDR=127.0.0.1:${node_port[$1]}; }
slice_of() { basename "$tmp/$1"/state/slices/??????; }
has_one_store() { [ "$(for name; do head -n 2 "$tmp/$name/state/etcd/era" | xargs; done | sort -u | wc -l)" -eq 1 ]; }
leads_own() { holds "any(.slice == \"$(slice_of "$1")\" and .owner == \"$1\" and .state == \"serving\")" slice list; }

# make_proven PEER - as if the peer had served with its store for five minutes, and had then restarted
make_proven() {
    kill9_node "$1"
    echo proven >>"$tmp/$1/state/etcd/era"
    start_member "$1" --roles peer
}

has_machine() { holds "any(.slice == \"$1\" and .state != \"unreachable\")" machines; }

# launch_in NAME PEER... - one VM in the slice of each peer; $tmp/NAME gets the lines "SLICE ID"
launch_in() {
    local name slice machine
    for name in "${@:2}"; do
        slice=$(slice_of "$name")
        wait_for 40 "a machine of $name" has_machine "$slice"
        machine=$(json_get "map(select(.slice == \"$slice\"))[0].name")
        expect_exit 0 launch --candidates "$machine" --timeout 30s
        json_get '.slice + " " + .id' >>"$tmp/$1"
    done
}

# expect_listed NAME PEER - that VM of the peer's slice is one of those that all_listed expects
expect_listed() {
    awk -v slice="$(slice_of "$2")" '$1 == slice { print $2 }' "$tmp/$1" | grep . >>"$tmp/kept" || fail "$1 has no VM of $2"
    sort -o "$tmp/kept" "$tmp/kept"
}

# accounted_for NAME... - whether each of those VMs is listed, or is named in a log that was set aside
accounted_for() {
    { ids && cut -f 1 "$tmp"/p?/state/slices/*.superseded-*/vms; } | sort -u >"$tmp/known"
    [ -z "$(cd "$tmp" && cut -d ' ' -f 2 "$@" | sort | comm -23 - known)" ]
}
