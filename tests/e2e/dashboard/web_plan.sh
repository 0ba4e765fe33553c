#!/bin/bash
# A lab plans its week in browsers in Berlin and Tokyo: periods, refusals with offers, moves, guests, a hand-over, SSH
# keys and a team's machine, through a change of daylight time and a restart.
# Labels: slow browser no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
needs ssh-keygen

free_port
export DASH_URL=http://127.0.0.1:$port
start() { start_member alpha --http "${DASH_URL#http://}"; }
restart() {
    stop_node alpha
    start
}
find_idle() { # MACHINE VM
    flyrpc machines tend --idle 'exit 10' --where "name=$1" >"$tmp/idle-$1" 2>&1 </dev/null &
    local tend=$!
    wait_for 60 "the idle reservation" grep -qs "$2" "$tmp/idle-$1"
    kill "$tend"
    wait "$tend" || fail "the end of tend"
}
cluster_init alpha
start
use_edges regions,launch,read,destroy,watch,admin alpha
{
    echo name,region,address,cores,memory_gb,labels,devices,clean,teams
    echo fw-1,FRA,10.0.1.1,4,8,board=stm32,,,fw
    echo gpu-1,FRA,10.0.1.2:2222,24,128,gpu=a100 rack=1,gpu=4,,
    echo 'pdu-1,FRA,<b>pdu</b>;reboot,4,8,power,,,'
    echo rig-1,FRA,10.0.1.3,4,8,scope,,10m,
    for i in {1..12}; do echo "pi-$i,FRA,10.0.2.$i,4,8,board=rpi4,,,"; done
} >"$tmp/lab.csv"
wait_for 30 "the machines file" flyrpc machines apply "$tmp/lab.csv" --yes
wait_for 30 "the line" flyrpc list --waiting
ssh-keygen -q -t ed25519 -N '' -C ana@laptop -f "$tmp/key"
KEY_FILE=$tmp/key DASH_TOKEN=$FLYRPC_TOKEN direct plan 600
stop_node alpha
