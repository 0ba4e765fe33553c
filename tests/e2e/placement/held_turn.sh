#!/bin/bash
# A reservation keeps its machine from others, and two held commands take their turns after it.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"

printf '%s\n' name,region,cores,memory_gb b1,SIN,4,8 >"$file"
cluster_init a
start_member a --machines "$file"
use_edges regions,launch,read,destroy a
settles 1

expect_exit 0 flyrpc reserve --ttl 1h --name holder
expect_exit 2 flyrpc reserve -- true
for name in first second; do
    waits "$name" reserve -- sh -c "echo $name \$FLY_MACHINE >>'$tmp/ran'"
done
expect_line first second
expect_exit 0 flyrpc destroy holder --yes
is_served first
is_served second
expect_equal "$(paste -sd, "$tmp/ran")" "first b1,second b1" "the commands that have run"
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
