# shrunk_store.sh - stops peers as 0.19.0 did, which removed their etcd members. Clusters and copies of state
# directories may still be in that state. After lib.sh and listed_peers.sh.
# shellcheck shell=bash disable=SC2034,SC2154

seat_of() { awk '$1 == "seat" { print $2 }' "$tmp/$1/state/etcd/seat"; }

# ask_member PEER METHOD JSON
ask_member() {
    (cd "$tmp/$1/state/etcd" && curl -fsS -m 5 --unix-socket client-*-"$(seat_of "$1")":1 -d "$3" \
        "http://localhost/v3/cluster/member/$2") 2>"$err"
}

# remove_member PEER LAST - etcd refuses for some seconds after a member has joined
remove_member() {
    local id
    id=$(ask_member "$2" list '{}' |
        jq -r --arg seat "-$(seat_of "$1")" '.members[] | select(.name | endswith($seat)).ID') || return 1
    [ -z "$id" ] || ask_member "$2" remove "{\"ID\": \"$id\"}" >"$out"
}

# leave_store PEER LAST [STOPPED...] - PEER removes the members of the stopped peers and its own, and stops
leave_store() {
    local name
    for name in "${@:3}" "$1"; do wait_for 30 "the removal of $name's member" remove_member "$name" "$2"; done
    stop_node "$1"
    printf 'flylight-seat 1\nseat 0 existing\nmembers \n' >"$tmp/$1/state/etcd/seat"
}

# Afterwards, p3 has the only member.
shrink_and_stop() {
    stop_node p1
    leave_store p2 p3 p1
    stop_node p3
}
