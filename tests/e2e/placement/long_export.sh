#!/bin/bash
# A machines file of several pages with long rows is exported whole, and alike by the command and over HTTP.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
start_node a --http "127.0.0.1:$port"
use a read,admin
# Only the last row needs the column `clean`.
awk 'BEGIN {
    print "name,region,address,cores,memory_gb,labels,clean"
    for (i = 0; i < 7; i++) labels = labels sprintf(" key%d=%025d", i, 0)
    for (i = 0; i < 4000; i++) {
        printf "m%062d,SIN,h%062d.a%060d,8,64,%s,%s\n", i, i, 0, labels, i == 3999 ? "10m" : ""
    }
}' >"$tmp/rows.csv"
expect_exit 0 flyrpc machines apply --detach --yes "$tmp/rows.csv"
flyrpc machines export >"$tmp/command.csv" || fail "the command's export has failed"
expect_equal "$(wc -l <"$tmp/command.csv")" 4001 "the lines"
dash GET '/v1/machines/file?format=csv'
cmp "$out" "$tmp/command.csv" || fail "the exports differ"
stop_node a
