#!/bin/bash
# A site of one's own gets its name at every node, and a machine that stands there.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cluster_init a
start_member a --machines "$root/data/machines.csv"
use_edges regions,launch,read,admin a

step "what is no region changes nothing"
expect_exit 64 flyrpc region add any Anywhere
expect_exit 64 flyrpc region add CELLAR $'two\nlines'
expect_exit 64 flyrpc region add CELLAR Cellar --at 91,0
expect_exit 64 flyrpc region add CELLAR Cellar --at nan,0
expect_exit 64 flyrpc region add CELLAR Cellar --at 52
expect_exit 64 flyrpc region add CELLAR Cellar --status wet
expect_exit 0 flyrpc regions --json
expect_json 'all(.code != "CELLAR")'

step "a node that comes later knows it, and brings its machine there"
expect_exit 0 flyrpc region add cellar "Büro & Cellar" --at 52.52,13.40 --country Germany
cluster_join b --region CELLAR
start_member b --host --runtime off --host-reserve 0/1MB
use_edges regions,launch,read,admin b
is() {
    flyrpc regions --json >"$out" 2>"$err" </dev/null # not 0 while an owner is away
    jq -e "any(.code == \"CELLAR\" and .machines == 1 and $1)" "$out" >/dev/null
}
wait_for 30 "its name and its machine" is '.city == "Büro & Cellar" and .latitude == 52.52'
expect_exit 0 flyrpc launch --region cellar --memory 10MB --cores 1 --json
expect_json '.region == "CELLAR"'

step "the later word counts, also after a restart"
expect_exit 0 flyrpc region add CELLAR Cellar
use_edges regions,read a
wait_for 30 "the other name" is '.city == "Cellar" and .latitude == 52.52'
kill9_node a
stop_node b
start_member b --host --runtime off --host-reserve 0/1MB
use_edges regions,read b
wait_for 30 "the name from its own disk" is '.city == "Cellar"'
