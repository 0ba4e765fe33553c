#!/bin/bash
# Three users run 200 mixed jobs on twelve machines, while the peer that keeps the line loses power and returns. Some
# jobs are cancelled. No two jobs have the same machine or GPU at once, and each cancelled job cleans up.
# Labels: slow cost=90
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
own_etcd

peers=(p1 p2 p3)
users=(ana ben ci)
workers=10
jobs_each=20
seed=${SEED:-$default_seed}
echo "seed $seed"

{
    echo name,region,address,cores,memory_gb,labels,devices
    for i in {1..7}; do echo "b$i,SIN,10.9.0.$i,4,8,board=rpi$((3 + i % 2)),"; done
    for i in {1..3}; do echo "t$i,SIN,10.9.1.$i,4,8,tgen,"; done
    for i in 1 2; do echo "g$i,SIN,10.9.2.$i,16,64,gpu,gpu=4"; done
} >"$file"
cluster_init p1
for name in "${peers[@]}"; do
    [ "$name" = p1 ] || cluster_join "$name"
    start_member "$name"
done
use_edges regions,launch,read,destroy,admin,watch "${peers[@]}"
wait_for 60 "the peers" members_are alive "${peers[@]}"
expect_exit 0 flyrpc machines apply "$file"
start_move
wait_for 120 "the replicated store" shared 3
may_lose_a_node() { flyrpc cluster store 2>/dev/null | grep -i 'any one node may die' >/dev/null; }
wait_for 120 "a store that survives a loss" may_lose_a_node
settles 12
expect_exit 0 flyrpc users quota set ci --vms 5
declare -A token
for user in "${users[@]}"; do token[$user]=$(user_token "$user"); done

# A job takes a directory for each machine or GPU, so a second holder fails to create it.
mkdir "$tmp/held" "$tmp/jobs"
cat >"$tmp/job" <<'SH'
#!/bin/bash
# job NAME work|nest|hang
cd "${0%/*}" || exit
read -ra machines <<<"$FLY_MACHINE"
read -ra gpus <<<"${FLY_DEVICES_GPU:-}"
locks=()
for i in "${!machines[@]}"; do
    numbers=${gpus[i]:--}
    for number in ${numbers//,/ }; do locks+=("held/${machines[i]}.$number"); done
done
mkdir "${locks[@]}" 2>>overlaps || exit 1
trap 'sleep 0.2 && rmdir "${locks[@]}" && : >"jobs/$1.cleaned"; exit 143' TERM
: >"jobs/$1.running"
case $2 in
hang) while :; do sleep 0.1; done ;;
nest) flyrpc reserve --where tgen --wait-for-room 10m -- "$0" "$1-inner" work || exit ;;
*) sleep 0.1 ;;
esac
rmdir "${locks[@]}"
SH
chmod +x "$tmp/job"

kinds=(
    "--where board"
    "--where board=rpi4 --ttl 5m"
    "--where board --count 2"
    "--where board=rpi4 --and --where tgen"
    "--where tgen --and --where board --and --device gpu=1"
    "--device gpu=2"
    "--device gpu=3 --ttl 10m"
)
# run_job NAME USER - the job's own session gets the signal, as in a CI system
run_job() {
    local options action=work pid status=0 expected=0
    read -ra options <<<"${kinds[RANDOM % ${#kinds[@]}]}"
    case $((RANDOM % 10)) in
    0) action=hang expected=143 ;;
    1) [ "$2" = ci ] || options=(--where board) action=nest ;;
    esac
    FLYRPC_TOKEN=${token[$2]} setsid flyrpc reserve "${options[@]}" --lease 2m --wait-for-room 10m -- \
        "$tmp/job" "$1" "$action" >"$tmp/jobs/$1.log" 2>&1 </dev/null &
    pid=$!
    if [ "$action" = hang ]; then
        until [ -e "$tmp/jobs/$1.running" ] || has_ended "$pid"; do sleep 0.1; done
        : >"$tmp/jobs/$1.cancelled"
        kill -TERM -- "-$pid"
    fi
    wait "$pid" || status=$?
    [ "$status" = "$expected" ] || echo "job $1 ($action ${options[*]}) exited $status: $(cat "$tmp/jobs/$1.log")" >>"$tmp/failures"
    echo >>"$tmp/finished"
}
has_finished() { [ "$(wc -l <"$tmp/finished")" -ge "$1" ]; }

step "the jobs begin"
touch "$tmp/finished" "$tmp/failures" "$tmp/overlaps"
for ((worker = 0; worker < workers; worker++)); do
    (
        RANDOM=$((seed + worker))
        for ((job = 0; job < jobs_each; job++)); do run_job "$worker-$job" "${users[worker % 3]}"; done
    ) &
    waiter_pid[$worker]=$!
done
wait_for 300 "a quarter of the jobs" has_finished 50

step "the peer that keeps the line loses power"
expect_exit 0 flyrpc rpc call fly.v1.Line/List '{}'
acting=$(json_get .node)
session_members "${node_pid[$acting]}" | xargs -r kill -KILL
node_ended "$acting"
wait_for 400 "the jobs to go on without it" has_finished 130

step "it returns"
start_member "$acting"
wait_for 400 "all jobs" has_finished $((workers * jobs_each))
wait "${waiter_pid[@]}"

[ ! -s "$tmp/overlaps" ] || fail "two jobs had the same machine: $(cat "$tmp/overlaps")"
[ ! -s "$tmp/failures" ] || fail "$(cat "$tmp/failures")"
cancelled=("$tmp"/jobs/*.cancelled)
[ "${#cancelled[@]}" -ge 5 ] || fail "too few jobs were cancelled"
for mark in "${cancelled[@]}"; do
    [ -e "${mark%.*}.cleaned" ] || fail "job ${mark##*/} did not clean up"
done
expect_equal "$(ls "$tmp/held")" "" "what the jobs have left behind"
has_no_vm() { run flyrpc list --json && [ "$code" = 0 ] && jq -e 'length == 0' "$out" >/dev/null; }
wait_for 180 "all machines to be free" has_no_vm
wait_for 30 "an empty line" line_is
