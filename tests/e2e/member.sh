# member.sh - what the member of the nodes' own etcd in a state folder says of itself.
# shellcheck shell=bash

seat_of() { awk '$1 == "seat" { print $2 }' "$1/etcd/seat" 2>/dev/null; }

# member_says STATE METRIC - its value; nothing if there is no member
member_says() {
    (cd "$1/etcd" && curl -sf -m 20 --unix-socket "$(echo client-*-"$(seat_of "$1")":1)" http://etcd/metrics) |
        awk -v name="etcd_server_$2" '$1 == name { print $2 }'
}

member_votes() { [ "$(member_says "$1" has_leader)" = 1 ] && [ "$(member_says "$1" is_learner)" = 0 ]; }
