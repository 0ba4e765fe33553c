#!/bin/bash
# Usage by machine has unused machines, and the time that each was listed, reserved, down or cordoned.
# Labels: slow cost=15
# shellcheck disable=SC2016 # variables of jq, and of the check
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/cleaning.sh"
. "$root/tests/e2e/lib/dash.sh"

has_come() { [ "$(date +%s)" -ge "$1" ]; }
# Sets `second` to the next whole second but one, and waits for it.
next_second() {
    second=$(($(date +%s) + 2))
    wait_for 10 "the next second" has_come "$second"
}
utc() { date -u -d "@$1" +%FT%TZ; }
# report SINCE UNTIL OPTION...
report() { expect_exit 0 flyrpc usage --since "$(utc "$1")" --until "$(utc "$2")" "${@:3}"; }
# expect_parts LIST FILTER - each row is [name, used, down, cordoned], in percent of its listed time
expect_parts() {
    expect_json "$1"' | map(.utilization as $u | [.name, ($u.fraction, ($u.down_hours, $u.cordoned_hours) / $u.listed_hours
        | . * 100 | round)]) | '"$2"
}

printf '%s\n' name,region,cores,memory_gb,labels,devices whole,SIN,4,8,pi, idle,SIN,4,8,pi, dead,SIN,4,8,pi, \
    closed,SIN,4,8,pi, gone,SIN,4,8,old, server,SIN,8,64,gpu,gpu=4 >"$file"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles peer
start_member b
use_edges regions,launch,read,destroy,admin,watch,tend a
wait_for 60 "the peers" members_are alive a b
expect_exit 0 flyrpc machines apply "$file"
settles 6

step "states that begin before the period"
flyrpc machines tend --check '[ "$FLY_MACHINE" != dead ]' --check-every 1s >"$tmp/tend" 2>&1 </dev/null &
tend=$!
becomes dead '.state == "down"'
stop_tend
expect_exit 0 flyrpc machines cordon closed --reason fan
expect_exit 0 flyrpc reserve whole --name one
expect_exit 0 flyrpc reserve server --device gpu=1 --name two
expect_exit 0 flyrpc reserve gone --cores 2 --memory 1 --name three
next_second
since=$second
next_second
until=$second
is_as_it_was() {
    report "$since" "$until" --by machine --json
    expect_parts .rows '. == [["whole", 100, 0, 0], ["server", 25, 0, 0], ["gone", 50, 0, 0]]'
    expect_parts .unused '. == [["closed", 0, 0, 100], ["dead", 0, 100, 0], ["idle", 0, 0, 0]]'
    expect_json "(.total.utilization.listed_hours * 3600 | round) == 6 * ($until - $since) and .uncovered_until == null"
}
is_as_it_was

step "later changes leave the period as it was, also those whose events do not say what they ended"
expect_exit 0 flyrpc machines ready dead
expect_exit 0 flyrpc machines cordon closed --reason 'the fan is ordered'
expect_exit 0 flyrpc machines cordon idle --reason later
expect_exit 0 flyrpc destroy one two three --yes
sed -i 's/^gone,.*/new,SIN,4,8,pi,/' "$file"
expect_exit 0 flyrpc machines apply "$file" --yes
settles 6 closed idle
is_as_it_was

step "a later period has the later states"
next_second
from=$second
next_second
report "$from" "$second" --by machine --json
expect_parts .unused 'map(select(.[3] == 100)[0]) == ["closed", "idle"] and all(.[]; .[1:3] == [0, 0])'
expect_json '.rows == [] and (.unused | map(.name)) == ["closed", "dead", "idle", "new", "server", "whole"]'

step "labels, filters, the table, CSV, HTTP and RPC"
report "$since" "$until" --by machine-label --json
expect_parts .rows '.[0] == ["pi", 25, 25, 25]'
report "$since" "$until" --by machine --machine DEAD --json
expect_parts '.rows + .unused' '. == [["dead", 0, 100, 0]]'
report "$since" "$until" --by machine --owner admin --json
expect_json '.unused == [] and all(.rows[], .total; .utilization == null)'
report "$since" "$until"
refuse_text "$out" USED
report "$since" "$until" --by machine
for line in '^server .* 25\.0% ' '^idle .* 0\.0% '; do grep -qE "$line" "$out" || fail "the table lacks $line"; done
report "$since" "$until" --by machine --csv
cp "$out" "$tmp/csv"
python3 -c 'import csv, sys; print({r["machine"]: r["utilization"][:4] for r in csv.DictReader(sys.stdin)})' <"$tmp/csv" >"$out"
expect_text "$out" "'gone': '0.50', 'closed': '0.00'"
dash GET "/v1/usage?since=$(utc "$since")&until=$(utc "$until")&by=machine&format=csv"
cmp "$out" "$tmp/csv" || fail "HTTP has another CSV"
dash GET "/v1/usage?since=$(utc "$since")&until=$(utc "$until")&by=machine"
expect_parts .unused '.[1] == ["dead", 0, 100, 0]'
expect_exit 0 flyrpc rpc call fly.v1.Edge/Usage "{\"since_ms\": ${since}000, \"until_ms\": ${until}000, \"by\": \"USAGE_GROUP_MACHINE\"}"
expect_json '(.rows | map(.utilization.fraction)) == [1, 0.25, 0.5] and (.unused | map(.name)) == ["closed", "dead", "idle"]'
for name in b a; do stop_node "$name"; done
