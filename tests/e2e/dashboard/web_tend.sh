#!/bin/bash
# A real tend checks two boards with tcp:22, and cleans one over SSH. Each state reaches an open overview, the machine's
# page, the search, History and `flyrpc history`, in the same words. Scripts get the names of `watch` and `top`.
# Labels: slow browser no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/boards.sh"

boards_up 2
free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init a
start_member a --http "${DASH_URL#http://}"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
printf '%s\n' name,region,cores,memory_gb,address,clean pi-01,FRA,4,8,10.0.2.1,5m pi-02,FRA,4,8,10.0.2.2, >"$tmp/lab.csv"
expect_exit 0 flyrpc machines apply "$tmp/lab.csv"

# The cleaning fails while the board has the file `stuck`.
start_tend() {
    start_as admin flyrpc machines tend --check tcp:22 --check-every 1s \
        --clean "flyrpc ssh -l root -- '! test -e stuck && rm /home/lab/left'" >"$tmp/tend.log" 2>&1
    tend=$!
}
use_board() {
    expect_exit 0 on_board 1 touch stuck /home/lab/left
    expect_exit 0 flyrpc reserve pi-01 -- true
}
repair() { expect_exit 0 on_board 1 rm stuck; }

flyrpc watch >"$tmp/watch" 2>&1 &
watch=$!
flyrpc top -b -d 1 --json >"$tmp/top" 2>&1 &
top=$!
ANA_TOKEN=$(flyrpc token create --subject ana --scope regions,launch,read,destroy,watch)
ANA_TOKEN=$ANA_TOKEN DASH_TOKEN=$FLYRPC_TOKEN direct tend 400
expect_text "$tmp/watch" "care=failed; now cleaning" # a script reads the step's name
expect_text "$tmp/top" '"cleaning_failed"'
kill -TERM "$watch" "$top"
expect_exit 1 on_board 1 test -e /home/lab/left
expect_exit 0 flyrpc history
for words in "failed its cleaning" "was cleaned and became ready" "failed its check and went down"; do
    expect_text "$out" "$words"
done
kill -TERM "$tend"
wait "$tend" || fail "tend has failed: $(cat "$tmp/tend.log")"
stop_node a
