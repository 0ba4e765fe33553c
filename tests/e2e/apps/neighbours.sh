#!/bin/bash
# A neighbour that spins, leaks memory or fills its disk causes no failed request in another app. The host offers 450 MB,
# which is less than the neighbour's limit. PostgreSQL and the shop have no stated size.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/database_images.sh"
needs umoci
for library in libicuuc.so libxml2.so; do # PostgreSQL loads them
    [[ $(ldconfig -p) == *"$library."* ]] || skip "needs $library"
done

export XDG_CACHE_HOME=$tmp/cache
total_kb=$(awk '$1 == "MemTotal:" { print $2 }' /proc/meminfo)
others() { flyrpc list --json | jq -c 'map(select(.name != "bad") | [.id, .restarts, .health]) | sort'; }
bad_is() { flyrpc list --name bad --json | jq -e ".[0] | $1" >/dev/null; }
uses_over() { flyrpc stats "$1" --json | jq -e "[.. | objects | .$2 // empty] | add > $3" >/dev/null; }
misbehave() { run flyrpc exec bad -- sh -c "$1"; }
# evicted COUNT - the neighbour was killed so often, and runs again
evicted() { wait_for 60 "eviction $1" bad_is ".restarts == $1 and .health == \"healthy\" and .reason == \"host_memory\""; }
hold() { echo "python3 -c 'import time; kept = b\"x\" * $1; time.sleep(1e6)'"; }

cluster_init one --region SIN
start_member one --host --host-reserve "0/$((total_kb * 1024 / 1000000 - 450))MB" --names "$at"
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/shop" "$tmp/worker"
echo "$program" >"$tmp/shop/web.py"
echo 'web: python3 web.py' >"$tmp/shop/Procfile"
echo hello >"$tmp/worker/file"
postgres_image "$tmp/db.tar"
expect_exit 0 flyrpc deploy "$tmp/shop"
expect_exit 0 flyrpc deploy "$tmp/db.tar" --name db --secret POSTGRES_PASSWORD=word
expect_exit 0 flyrpc deploy "$tmp/worker" --name stated --worker --memory 240MB -- sh -c "$(hold 200000000)"
expect_exit 0 flyrpc deploy "$tmp/worker" --name steady --worker -- sh -c "$(hold 50000000)"
expect_exit 0 flyrpc deploy "$tmp/worker" --name bad --worker --disk 100MB -- sleep 1000000
wait_for 60 "the stated replica to use its memory" uses_over stated memory_used_bytes 200000000
wait_for 60 "shop to answer" answers shop.localhost 200
before=$(others)
load

step "a program sees its own memory limit"
misbehave 'cd /sys/fs/cgroup; cat memory.max memory/memory.limit_in_bytes'
expect_text "$out" 512000000

step "it spins in more processes than the host has cores"
misbehave "for i in \$(seq $((4 * $(nproc)))); do timeout 3 sh -c 'while :; do :; done' & done; wait; echo spun"
expect_text "$out" spun

step "it fills its disk"
misbehave 'cat /dev/zero >/data/full; rm /data/full'
expect_text "$err" "No space left"

step "it leaks memory, and is killed although the stated replica is larger"
misbehave "python3 -c 'import time
kept = []
while len(kept) < 400: kept.append(b\"x\" * 1000000); time.sleep(0.01)
time.sleep(60)'"
evicted 1
expect_exit 0 flyrpc ps bad
expect_text "$out" "the host ran out of memory"
expect_exit 0 flyrpc logs bad
expect_text "$out" "the host ran out of memory"

step "it fills a tmpfs, whose memory belongs to no process"
misbehave 'head -c 400000000 /dev/zero >/dev/shm/full; sleep 60'
evicted 2

none_failed
expect_equal "$(others)" "$before" "the other replicas"
stop_node one
