#!/bin/bash
# One user's apps on one host, each with three releases: no limit of one part stops them.
#
#   many.sh [RUNNING SLEEPING]    default: 100 and 1000, which takes about 20 minutes
# Labels: long no-ci
[ -n "${OWN_NETWORK:-}" ] || OWN_NETWORK=1 exec unshare --net bash "$0" "$@"
ip link set lo up
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"
unset FLYNODE_VM_PORTS
export XDG_CACHE_HOME=$tmp/cache
running=${1:-100} sleeping=${2:-1000}
total=$((running + sleeping))

# deploy_all RELEASE - every directory differs from all others
deploy_all() {
    # shellcheck disable=SC2016
    seq "$total" | xargs -P 8 -n 1 sh -c '
        mkdir -p "$0/app$3" && echo "$3 $1" >"$0/app$3/index.html" || exit 255
        [ "$3" -le "$2" ] || sleep=--sleep=1s
        flyrpc deploy "$0/app$3" $sleep || exit 255' "$tmp" "$1" "$running" >/dev/null 2>"$tmp/deploys" ||
        fail "a deploy failed: $(tail "$tmp/deploys")"
}
count_is() { [ "$(flyrpc apps --json </dev/null | jq "map(select(.state == \"$1\")) | length")" = "$2" ]; }
page() { curl -sS -m 60 --noproxy '*' -H "Host: app$1.localhost" "http://$at/"; }
page_is() { [ "$(page "$1")" = "$1 $2" ]; }
has_vms() { [ "$(find "$(vms_of a)" -mindepth 1 -maxdepth 1 | wc -l)" -eq "$1" ]; }

cluster_init a --region SIN
start_member a --host --names "$at"
scopes=regions,launch,run,read,destroy,exec
use_edges "$scopes" a
FLYRPC_TOKEN=$(token_of a "$scopes" 12h) # a busy machine needs more than the usual hour
for release in 1 2 3; do
    step "release $release of $total apps"
    deploy_all "$release"
done
wait_for 300 "the apps to sleep" count_is sleeping "$sleeping"
wait_for 300 "the old replicas to be deleted" has_vms "$total"
used_mb=$(du -sm "$tmp/a/state/vms" | cut -f 1)
[ "$used_mb" -le $((2 * total)) ] || fail "$total VMs take $used_mb MB"

step "each app answers, and the first and the last can roll back"
for n in $(seq "$total"); do
    expect_equal "$(page "$n")" "$n 3" "the page of app$n"
done
for n in 1 "$total"; do
    expect_exit 0 flyrpc rollback "app$n" 1
    wait_for 60 "the first release of app$n" page_is "$n" 1
done

kill9_node a
cat "$(vms_of a)"/*/lock | xargs kill # all at once, which is faster than the usual cleanup
