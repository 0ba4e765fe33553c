# member.sh - what the member of the nodes' own etcd in a state folder says of itself.
# shellcheck shell=bash

# member_says STATE METRIC... - their values on one line, in etcd's order; nothing if there is no member
member_says() {
    local seat names=${*:2}
    { read -r && read -r _ seat _; } 2>/dev/null <"$1/etcd/seat" && [ "$seat" != 0 ] || return 0
    (cd "$1/etcd" && exec curl -sf -m 20 --unix-socket client-*-"$seat":1 http://etcd/metrics) |
        awk "/^etcd_server_(${names// /|}) / { printf \"%s%s\", n++ ? \" \" : \"\", \$2 }"
}

member_votes() { [ "$(member_says "$1" has_leader is_learner)" = "1 0" ]; }
