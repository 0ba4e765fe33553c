#!/bin/bash
# jobs/work_kills.sh - jobs are put and done while peers and edges are killed and stopped, and workers vanish.
# In the end the auditor holds the logs against all that anybody was told.
#
# WORK_JOBS (3000), WORK_KILLS (6), WORK_SEED. --long: 100,000 jobs and 100 kills.
# Labels: slow no-asan
. "$(dirname "$0")/../lib/lib.sh"

[ "${1:-}" != --long ] || { : "${WORK_JOBS:=100000}" "${WORK_KILLS:=100}"; }
jobs=${WORK_JOBS:-3000}
kills=${WORK_KILLS:-6}
RANDOM=${WORK_SEED:=$default_seed}
printf '%s: WORK_SEED=%s\n' "$script" "$WORK_SEED"
{
    echo name,region,address,cores,memory_bytes,status
    for i in 0 1 2; do
        echo "sin-$i,SIN,10.0.0.$i:1,16,64000000000,available"
    done
} >"$tmp/machines.csv"

start() { # VERB NAME
    case $2 in
    p*) "$1" "$2" --roles peer --machines "$tmp/machines.csv" --share "${2#p}/3" ;;
    *) "$1" "$2" --roles edge ;;
    esac
}

step "three peers and two edges"
cluster_init p1 --region SIN
start start_member p1
for name in p2 p3 e1 e2; do
    cluster_join "$name"
    start launch_member "$name"
done
use_edges run,read e1 e2
wait_for "$ready_s" "all to be alive" members_are alive p1 p2 p3 e1 e2

step "$jobs jobs, and $kills processes that are killed or stopped meanwhile"
fly_jobs "$FLYRPC_ADDR" "$tmp/jobs" "$jobs" "${WORK_PUTTERS:-8}" 16 >"$tmp/told" 2>"$tmp/trouble" &
load=$!
nodes=(p1 p2 p3 e1 e2)
for ((i = 0; i < kills; i++)); do
    sleep "0.$((RANDOM % 9))"
    name=${nodes[RANDOM % 5]}
    if [ $((RANDOM % 3)) -eq 0 ]; then
        freeze "$name"
        sleep "$((RANDOM % 3)).5"
        thaw "$name"
    else
        kill9_node "$name" 2>/dev/null
        sleep "0.$((RANDOM % 9))"
        start start_member "$name"
    fi
done
wait "$load" || fail "jobs are stuck: $(cat "$tmp/told"; tail -n 3 "$tmp/trouble")"
cat "$tmp/told"

step "no job is lost, none has two results, and all have ended"
for name in "${nodes[@]}"; do
    stop_node "$name"
done
expect_exit 0 fly_audit --complete "$tmp"/{p1,p2,p3}/state "$tmp/jobs"
expect_json '.jobs == $jobs and .jobs_told >= $jobs' --argjson jobs "$jobs"
jq -c 'del(.violations)' "$out"
