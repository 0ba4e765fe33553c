#!/bin/bash
# Three users and their CI jobs share twelve lab machines on three peers, with the default lease. A job is killed, a
# client is suspended, a peer loses power and another reboots. No two held commands ever run on one machine.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
own_etcd

# job UNTIL - uses its machine until that file exists. A child holds the lock too, and ignores SIGTERM.
cat >"$tmp/job" <<'SCRIPT'
#!/bin/bash
cd "$(dirname "$0")" && exec 9>"$FLY_MACHINE.lock" || exit
flock -n 9 || echo "$FLY_MACHINE $FLY_VM" >>overlaps
echo "$FLY_VM" >"$1.vm"
echo "$FLY_MACHINE" >>runs
(trap '' TERM && sleep 0.3 && until [ -e "$1" ]; do sleep 0.5; done) &
wait
SCRIPT
chmod +x "$tmp/job"
declare -A token=() client=()

# start_job NAME USER OPTION... - it runs until `finish_job NAME`
start_job() {
    : >"$tmp/$1.said"
    FLYRPC_TOKEN=${token[$2]} flyrpc reserve "${@:3}" -- "$tmp/job" "$1" 2>"$tmp/$1.said" </dev/null &
    client[$1]=$!
}
job_has_started() {
    cp "$tmp/$1.said" "$err"
    ! has_ended "${client[$1]}" || fail "the client of the job $1 has ended"
    [ -s "$tmp/$1.vm" ]
}
await_job() { wait_for 120 "the job $1 to start" job_has_started "$1"; }
finish_job() {
    touch "$tmp/$1"
    cp "$tmp/$1.said" "$err"
    expect_end "${client[$1]}" 0
}
# Short jobs, one after the other. Only a launch may fail, and only as "try again".
run_ci() {
    until [ -e "$tmp/closed" ]; do
        FLYRPC_TOKEN=${token[ci]} flyrpc reserve --where board=rpi4 --wait-for-room 3m -- "$tmp/job" always 2>"$tmp/ci$1.said" ||
            { [ $? = 75 ] && ! grep -q 'is yours' "$tmp/ci$1.said"; } || cat "$tmp/ci$1.said" >>"$tmp/ci.failures"
        sleep 1
    done </dev/null
}
ci_has_run() { [ "$(wc -l <"$tmp/runs")" -ge "$1" ]; }
await_ci() { wait_for 120 "further CI jobs" ci_has_run $(($(wc -l <"$tmp/runs") + 3)); }
may_lose_a_node() { flyrpc cluster store 2>/dev/null | grep -i 'any one node may die' >/dev/null; }
await_renewals() {
    local name vm
    local -A before=()
    for name in "$@"; do before[$name]=$(end_of "$(cat "$tmp/$name.vm")"); done
    for name in "$@"; do
        vm=$(cat "$tmp/$name.vm")
        wait_for 60 "a renewal of $name" is_renewed "$vm" "${before[$name]}"
    done
}

write_rows 12
sed -i '1s/$/,labels/; 2,$s/$/,lab/' "$file"
cluster_init p1
start_member p1
for name in p2 p3; do
    cluster_join "$name"
    start_member "$name" --roles peer,edge
done
use_edges regions,launch,read,destroy,run,exec,admin,watch p1 p2 p3
wait_for 60 "the peers" members_are alive p1 p2 p3
expect_exit 0 flyrpc machines apply "$file"
start_move
wait_for 120 "the replicated store" shared 3
settles 12
for name in ana ben cleo ci; do token[$name]=$(user_token "$name"); done

# The peer with the most machines loses power. It has the first board, and most jobs.
slice=$(flyrpc machines --json | jq -r 'group_by(.slice) | max_by(length)[0].slice')
victim=$(flyrpc cluster slice list --json | jq -er --arg slice "$slice" '.[] | select(.slice == $slice).owner')
mapfile -t names < <(names_in "$slice" && flyrpc machines --json | jq -r --arg slice "$slice" '.[] | select(.slice != $slice).name')
sed -i -E "/^(${names[0]}|${names[11]}),/s/lab\$/board=rpi4/; /^${names[10]},/s/lab\$/gpu/" "$file"
expect_exit 0 flyrpc machines apply "$file"
wait_for 60 "the labels" machines_are 'map(select(.labels != ["lab"])) | length == 3'

step "a user reserves the GPU machine and extends it, and a colleague sees who has it"
FLYRPC_TOKEN=${token[ana]} expect_exit 0 flyrpc reserve --where gpu --ttl 2h --json
gpu=$(json_get .id)
FLYRPC_TOKEN=${token[ana]} expect_exit 0 flyrpc extend "$gpu" 4h --json
gpu_end=$(json_get .ends_at)
FLYRPC_TOKEN=${token[ben]} expect_exit 2 flyrpc launch --region any --where gpu --cores shared --memory 1
FLYRPC_TOKEN=${token[ben]} expect_exit 0 flyrpc list
expect_text "$out" ana

step "jobs hold machines, and others wait for them"
touch "$tmp/always"
# This client knows only the edge that will fail.
FLYRPC_ADDR=127.0.0.1:${node_port[$victim]} start_job long ana --candidates "${names[1]}"
start_job killed ben --candidates "${names[2]}"
start_job suspended cleo --candidates "${names[3]}"
start_job elsewhere ben --candidates "${names[9]}"
for name in long killed suspended elsewhere; do await_job "$name"; done
start_job after_long cleo --candidates "${names[1]}" --wait-for-room 10m
start_job after_killed ana --candidates "${names[2]}" --wait-for-room 10m
start_job after_suspended ben --candidates "${names[3]}" --wait-for-room 10m
for i in 1 2 3; do
    run_ci "$i" &
    client[ci$i]=$!
done
await_ci

step "a job is killed, a client is suspended, and $victim loses power"
kill -KILL "${client[killed]}"
kill -STOP "${client[suspended]}"
# Unlike a kill, a power cut closes no connection.
etcd=$(pgrep -x -P "${node_pid[$victim]}" etcd) || fail "$victim runs no etcd"
kill -STOP "${node_pid[$victim]}" "$etcd"
await_renewals long elsewhere
await_ci
kill -KILL "$etcd" "${node_pid[$victim]}"
node_ended "$victim"
start_member "$victim" --roles peer,edge

step "their machines go to the waiters"
await_job after_killed
await_job after_suspended
kill -CONT "${client[suspended]}"
expect_end "${client[suspended]}" 75

step "another peer reboots"
wait_for 120 "the store to be whole" may_lose_a_node
other=$([ "$victim" = p1 ] && echo p2 || echo p1)
stop_node "$other"
await_renewals long elsewhere after_killed after_suspended
start_member "$other" --roles peer,edge
await_ci

step "no reservation was lost, and no commands overlapped"
[ ! -e "$tmp/after_long.vm" ] || fail "a waiter got the machine of a running job"
finish_job long
await_job after_long
touch "$tmp/closed"
for name in elsewhere after_long after_killed after_suspended; do finish_job "$name"; done
for i in 1 2 3; do expect_end "${client[ci$i]}" 0; done
drift_s=$(($(date -d "$(end_of "$gpu")" +%s) - $(date -d "$gpu_end" +%s)))
[ "${drift_s#-}" -le 1 ] || fail "the end of the extended reservation has moved by $drift_s s"
[ ! -e "$tmp/ci.failures" ] || fail "a CI job failed: $(cat "$tmp/ci.failures")"
[ ! -e "$tmp/overlaps" ] || fail "two commands ran on one machine: $(cat "$tmp/overlaps")"
only_the_gpu_is_reserved() { [ "$(flyrpc list --json | jq -r '.[].id')" = "$gpu" ]; }
wait_for 90 "all other machines to be free" only_the_gpu_is_reserved
