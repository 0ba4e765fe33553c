#!/bin/bash
# A missing tend, an overdue machine, and checks that all fail or cannot be run reach doctor, the dashboard's checks,
# the metrics and the webhook, and so do their ends.
# Labels: slow cost=60 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/cleaning.sh"

cd "$tmp" || fail "cannot enter $tmp"
finds() { run flyrpc doctor --json && jq -se --arg c "$1" --arg t "$2" 'flatten | any(.code == $c and (.summary | contains($t)))' "$out" >/dev/null; }
overview_has() { flyrpc rpc call fly.v1.Checks/Get '{}' >"$out" </dev/null && grep -q "$1" "$out"; }
metric_is() { curl -fsS "http://$status/metrics" >"$out" && grep -qx "flynode_$1 $2" "$out"; }
has_heard() { jq -se --arg e "$1" --arg s "$2" 'any(.event == $e and .status == $s)' events >/dev/null; }
# alerts CODE TEXT METRIC
alerts() {
    wait_for 120 "the metric $3" metric_is "$3" 1
    wait_for 30 "doctor to report $1" finds "$1" "$2"
    wait_for 30 "the overview to have $1" overview_has "$1"
    wait_for 90 "the webhook to hear of $1" has_heard "$1" firing
}

printf '%s\n' name,region,cores,memory_gb,labels,clean dirty,FRA,4,8,,1s b{1,2},FRA,4,8,board, >"$file"
free_port
status=127.0.0.1:$port
cluster_init p1
start_member p1 --machines "$file" --status "$status"
use_edges regions,launch,read,destroy,watch,admin p1
settles 3
free_port
: >events
python3 "$root/tests/e2e/lib/webhook_receiver.py" "$port" events &
expect_exit 0 flyrpc notify set "http://127.0.0.1:$port/"

step "no tend cleans, and a check that cannot be run closes nothing"
soil dirty
echo 'no-such-tool --ping' >check
flyrpc machines tend --where board --check 'sh check' --check-every 1s >checker.log 2>&1 </dev/null &
alerts tend_missing dirty machines_untended
alerts checks_failing "cannot run its check for 2 machines" tenders_failing
machines_are 'all(.state != "down")' || fail "a machine has closed"
expect_text checker.log "no-such-tool"

step "one machine that is down is a warning, and all are an alert"
# shellcheck disable=SC2016
echo '[ $FLY_MACHINE = b1 ]' >check
wait_for 30 "doctor to name b2" finds machine_down "b2 is down"
wait_for 30 "the metric to recover" metric_is tenders_failing 0
echo false >check
wait_for 30 "doctor to see a common cause" finds checks_failing "closes 2 machines"
wait_for 30 "the metric" metric_is tenders_failing 1

step "the cleaning is overdue"
alerts machine_overdue "dirty has been cleaning" machines_overdue

step "all three end"
echo true >check
start_tend
for event in tend_missing machine_overdue checks_failing; do
    wait_for 90 "the end of $event" has_heard "$event" resolved
done
for metric in machines_untended machines_overdue tenders_failing; do wait_for 30 "$metric" metric_is "$metric" 0; done
stop_tend
stop_node p1
