#!/bin/bash
# The webhook gets each of 2,000 simultaneous notices once, and doctor does not blame it meanwhile.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

count=2000
free_port
hook=$port
{
    echo name,region,cores,memory_gb
    seq -f 'm%g,SIN,8,64' "$count"
} >"$file"
cluster_init p
start_member p --machines "$file"
use_edges regions,launch,read,destroy,watch,admin p
settles "$count"
: >"$tmp/events"
python3 "$root/tests/e2e/lib/webhook_receiver.py" "$hook" "$tmp/events" >"$tmp/hook.log" 2>&1 </dev/null &
listener=$!
expect_exit 0 flyrpc notify set "http://127.0.0.1:$hook/"
expect_exit 0 flyrpc notify notices on
ana=$(user_token ana)
for ((i = 0; i < count; i += 250)); do
    FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --count 250 --ttl 8h --json
done
expect_exit 0 flyrpc list --json
mapfile -t vms < <(jq -r '.[].id' "$out")
expect_exit 0 flyrpc destroy --yes "${vms[@]:0:count/2}"
expect_exit 0 flyrpc destroy --yes "${vms[@]:count/2}"

has_received() { [ "$(grep -c reservation_ended "$tmp/events")" -ge "$1" ]; }
for ((goal = count / 4; goal <= count; goal += count / 4)); do
    step "$goal notices"
    wait_for 300 "$goal notices" has_received "$goal"
    run flyrpc doctor --json
    expect_json 'length > 0 and all(.[]; .code != "ALERTS_FAILING")'
done
expect_equal "$(jq -cs 'map(select(.owner == "ana").machine) | [length, (unique | length)]' "$tmp/events")" "[$count,$count]"
kill "$listener"
stop_node p
