#!/bin/bash
# jobs/work_cluster.sh - queues of a cluster: any edge takes a job and gives it out, a queue whose node is away says so
# and loses nothing, and jobs are found when a slice has come since.
# Labels: slow
. "$(dirname "$0")/../lib/lib.sh"

{
    echo name,region,address,cores,memory_bytes,status
    for i in 0 1 2; do
        echo "sin-$i,SIN,10.0.0.$i:1,16,64000000000,available"
    done
} >"$tmp/machines.csv"

peer() { # VERB NAME K
    "$1" "$2" --roles peer --machines "$tmp/machines.csv" --share "$3/3"
}

# serving N - the edge in use follows so many slices
serving() {
    flyrpc slice list --json </dev/null | jq -e --argjson n "$1" 'map(select(.state == "serving")) | length == $n' \
        >/dev/null
}

# spread N - one more queue, and whether so many slices have one. Slices' ids are random, and with them where a
# name is at home.
spread() {
    expect_exit 0 flyrpc work put "r$RANDOM" --data x
    flyrpc work stats --json | jq -e --argjson n "$1" '[.[].slice] | unique | length == $n' >/dev/null
}

step "two peers and two edges"
cluster_init p1 --region SIN
peer start_member p1 1
for name in p2 e1 e2; do
    cluster_join "$name"
done
peer launch_member p2 2
launch_member e1 --roles edge
launch_member e2 --roles edge
for name in e2 e1; do
    use_edges run,read "$name"
    wait_for "$ready_s" "all to be alive" members_are alive p1 p2 e1 e2
    wait_for "$ready_s" "$name to follow both slices" serving 2
done

step "queues are spread over the peers, and each edge serves each queue"
for i in 0 1 2 3 4 5 6 7 8 9; do
    expect_exit 0 flyrpc work put "q$i" --data "$i"
done
use_edges run,read e2
expect_exit 0 flyrpc work stats --json
expect_json 'length == 10'
wait_for 30 "both slices to have a queue" spread 2
for i in 0 1 2 3 4 5 6 7 8; do
    expect_exit 0 flyrpc work run "q$i" --once -- cat
done
expect_exit 0 flyrpc work list --status worked --json
expect_json 'length == 9'

step "a token that a peer is shown while it stands still is good there afterwards"
use_edges run,read e2
freeze p2
run flyrpc work stats --timeout 3s &
sleep 1.3
thaw p2
wait $!
wait_for 30 "the edge to follow both again" serving 2
expect_exit 0 flyrpc work stats

step "and so is one that waited while 255 others came, and an older one was used"
older=$FLYRPC_TOKEN
use_edges run,read e2
waited=$FLYRPC_TOKEN
expect_exit 0 flyrpc work stats
FLYRPC_TOKEN=$older expect_exit 0 flyrpc work stats
for ((i = 0; i < 255; i++)); do
    FLYRPC_TOKEN=$(token_of p1 read) expect_exit 0 flyrpc work stats
done
FLYRPC_TOKEN=$waited expect_exit 0 flyrpc work stats

step "data that is too large for the log lies at both peers, and comes back whole"
head -c 700000 /dev/urandom >"$tmp/large"
id=$(flyrpc work put q0 <"$tmp/large") || fail "it was not taken"
sum=$(b2sum -l 256 "$tmp/large" | cut -d ' ' -f 1)
expect_equal "$(find "$tmp"/p?/state/work -name "$sum" | wc -l)" 2 "copies of the data"
rm "$tmp"/p1/state/work/*/"$sum" # a disk that lost it
expect_exit 0 flyrpc work run q0 --once -- cat
expect_exit 0 flyrpc work result "$id"
cmp "$out" "$tmp/large" || fail "the result is not the data"

step "a copy that a disk lost is made again"
for name in p1 p2; do
    stop_node "$name"
done
two_copies() { [ "$(find "$tmp"/p?/state/work -name "$sum" | wc -l)" -eq 2 ]; }
rm -f "$tmp"/p1/state/work/*/"$sum"
peer start_member p1 1
sleep 1 # where the queue is its own, it has asked for the copy in vain by now
peer start_member p2 2
wait_for 60 "two copies" two_copies
wait_for "$ready_s" "the edge to follow both again" serving 2

step "a job of a queue whose node is away: try again, and nothing is lost"
home=$(flyrpc work stats --json | jq -r '.[] | select(.queue == "q9") | .slice')
owner=$(flyrpc members --json | jq -r --arg slice "$home" '.[] | select(.slices | index($slice) != null or
    any(.[]?; (.slice? // .) == $slice)) | .name')
[ "$owner" = p1 ] || [ "$owner" = p2 ] || fail "nobody has slice $home: $(flyrpc members --json)"
kill9_node "$owner"
expect_exit 75 flyrpc work put q9 --data more
expect_exit 75 flyrpc work stats
peer start_member "$owner" "${owner#p}"
wait_for "$ready_s" "the edge to follow both again" serving 2
expect_exit 0 flyrpc work run q9 --once -- cat
expect_exit 0 flyrpc work put q9 --data more

step "a slice comes: queues stay where they are, and jobs of before are still done"
for i in 0 1 2 3 4 5 6 7 8 9; do
    expect_exit 0 flyrpc work put "q$i" --data before
done
for i in 0 1 2 3 4 5 6 7 8 9; do
    expect_exit 0 flyrpc work cron "q$i" rarely '0 3 1 1 *'
done
cluster_join p3
peer start_member p3 3
wait_for 30 "the third slice to have a queue" spread 3
for i in 0 1 2 3 4 5 6 7 8 9; do
    flyrpc work run "q$i" -- cat >>"$tmp/workers" 2>&1 &
done
all_done() {
    flyrpc work stats --json | jq -e 'map(select(.queue | startswith("q")) | .pending + .working) | add == 0' \
        >/dev/null
}
wait_for 60 "all jobs of before to be done" all_done

step "and a plan is replaced wherever it was"
for i in 0 1 2 3 4 5 6 7 8 9; do
    expect_exit 0 flyrpc work cron "q$i" rarely '0 4 1 1 *'
done
expect_exit 0 flyrpc work cron --json
expect_json 'length == 10 and all(.times == "0 4 1 1 *")'
