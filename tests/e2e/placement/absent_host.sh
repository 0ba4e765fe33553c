#!/bin/bash
# A program's refusal is temporary only if an absent peer's own machine could run it. The peer's listed machines run no
# programs, so they change no answer.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

holds() { flyrpc "${@:2}" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
launch() { flyrpc launch --region "$1" --cores "$2" --memory 64MB --timeout "${3:-30s}" -- true; }
candidates() { flyrpc candidates --program --region "$1" --cores "$2" --memory 64MB; }
blames_beta() {
    run "$@"
    [ "$code" -eq 75 ] && grep -q beta "$err"
}
expect_no_placement() {
    expect_exit 2 launch DEN 1
    expect_exit 2 launch DEN,SIN 1
    expect_exit 2 launch NRT 900
    expect_exit 2 candidates DEN 1
    expect_exit 2 candidates NRT 900
}

printf '%s\n' name,region,cores,memory_gb sin,SIN,8,8 >"$tmp/alpha.csv"
printf '%s\n' name,region,cores,memory_gb den,DEN,8,8 nrt,NRT,1000,8 >"$tmp/beta.csv"
cluster_init alpha --region SIN
start_member alpha --machines "$tmp/alpha.csv"
cluster_join beta --roles peer --region NRT
start_member beta --host --machines "$tmp/beta.csv"
use_edges regions,launch,run,read,admin alpha
wait_for 60 "all machines" holds 'map(select(.state == "free")) | length == 4' machines
wait_for 60 "the host" candidates NRT 0.1

step "all peers run"
expect_no_placement

step "the host is shut down"
stop_node beta
wait_for 30 "beta to have left" members_are left beta
expect_no_placement
wait_for 30 "the launch to name beta" blames_beta launch NRT 0.1 2s
wait_for 30 "the lookup to name beta" blames_beta candidates NRT 0.1
