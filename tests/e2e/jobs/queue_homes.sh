#!/bin/bash
# jobs/queue_homes.sh - queues keep their keys, limits, schedules and workers while peers join and leave.
# Labels: slow no-asan cost=20
. "$(dirname "$0")/../lib/lib.sh"

peer() { # VERB NAME
    printf 'name,region,cores,memory_bytes\nm-%s,SIN,4,8000000000\n' "$2" >"$tmp/$2.csv"
    "$1" "$2" --roles peer,edge --machines "$tmp/$2.csv"
}
stats() { flyrpc work stats --json </dev/null | jq -e "$1" >/dev/null; }
workers_wait() { flyrpc work workers --json </dev/null | jq -e 'length == 4' >/dev/null; }
unchanged() {
    for i in "${!jobs[@]}"; do
        expect_exit 0 flyrpc work put "mail$i" --data x --key once
        expect_equal "$(cat "$out")" "${jobs[i]}" "the job of the key"
        run flyrpc work put "mail$i" --data y
        expect_text "$err" "the queue is full"
        expect_exit 0 flyrpc work cron "mail$i" yearly '0 3 1 1 *'
        expect_exit 0 flyrpc work list "mail$i" --json
        expect_json 'map(.status) | sort == ["pending", "planned"]'
    done
}

step "one peer has full queues, a large job and waiting workers"
cluster_init a --region SIN
peer start_member a
use_edges run,read,admin a
jobs=() workers=() puts=()
for i in 0 1 2 3 4 5; do
    expect_exit 0 flyrpc work set "mail$i" --max 1
    expect_exit 0 flyrpc work put "mail$i" --data x --key once
    jobs[i]=$(cat "$out")
done
unchanged
head -c 200000 /dev/urandom >"$tmp/large"
large=$(flyrpc work put scans --key scan <"$tmp/large") || fail "the large job was refused"
for i in 0 1 2 3; do
    flyrpc work run "idle$i" -- cat >>"$tmp/workers" 2>&1 &
    workers+=($!)
done
wait_for 30 "the workers to wait" workers_wait

step "two edges use new queues at once while a peer joins"
cluster_join b
peer start_member b
for name in a b; do
    use_edges run,read,admin "$name"
    for i in 0 1 2 3 4 5; do
        flyrpc work put "new$i" --data x --key first --timeout 60s >"$tmp/new$i.$name" &
        puts+=($!)
    done
done
for pid in "${puts[@]}"; do wait "$pid" || fail "a put failed"; done
for i in 0 1 2 3 4 5; do cmp "$tmp/new$i.a" "$tmp/new$i.b" || fail "one key made two jobs"; done

step "the new edge finds the queues and their workers"
unchanged
expect_equal "$(flyrpc work put scans --key scan <"$tmp/large")" "$large" "the large job"
for i in 0 1 2 3; do
    expect_exit 0 flyrpc work put "idle$i" --data hello --wait --timeout 60s
done
kill "${workers[@]}"
founder_slice=$(flyrpc work stats --json | jq -r '.[] | select(.queue == "scans") | .slice')
elsewhere="map(select(.slice != \"$founder_slice\"))[0]"
spread() { flyrpc work put "r$RANDOM" --data x >/dev/null && stats "$elsewhere"; }
wait_for 60 "a queue in the new slice" spread
expect_exit 0 flyrpc work stats --json
away=$(json_get "$elsewhere.queue") away_slice=$(json_get "$elsewhere.slice")

step "a stopped peer blocks its own queues and no others, even at a restarted edge"
stop_node b
stop_node a
peer start_member a
use_edges run,read,admin a
unchanged
expect_exit 75 flyrpc work put "$away" --data x

step "the queues of a forgotten slice start empty, and the others stay"
wait_for 60 "the slice to be forgotten" flyrpc slice forget --yes "$away_slice"
expect_exit 0 flyrpc work put "$away" --data x
unchanged
expect_exit 0 flyrpc work run scans --once -- cat
expect_exit 0 flyrpc work result "$large"
cmp "$out" "$tmp/large" || fail "the large job changed"
