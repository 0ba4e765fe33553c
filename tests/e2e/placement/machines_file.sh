#!/bin/bash
# The rules of `machines apply` and `machines export` hold for the command and for the HTTP API.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
cd "$tmp" || exit

apply() { expect_exit "$1" flyrpc machines apply --detach "${@:2}"; }
stored() {
    expect_exit 0 flyrpc machines export --json
    expect_json "$1"
}

free_port
dash_url=http://127.0.0.1:$port
start_node a --http "127.0.0.1:$port"
use a read,admin
cat >first.csv <<'EOF'
name,region,address,cores,memory,cores_allocated,labels,password
m1,SIN,10.0.0.1,4,7.6Gi,1,gpu=a100 ssd,hunter2
m2,SIN,"=odd,""address",4,8GB,,,hunter2
m3,NRT,,4,8GB,,,hunter2
EOF

step "a plan stores nothing, and an apply stores no ignored column"
apply 0 first.csv --plan
expect_text "$out" "3 machines would be added"
# A child of Node.js has a socket as its standard input.
expect_exit 0 python3 -c 'import socket, subprocess, sys
ours, theirs = socket.socketpair()
ours.sendall(open("first.csv", "rb").read())
ours.close()
sys.exit(subprocess.call(sys.argv[1:], stdin=theirs))' flyrpc machines apply --plan -
expect_text "$out" "3 machines would be added"
stored '.version == 0 and .current and .rows == []'
apply 0 first.csv
expect_text "$out" "3 machines added"
stored '.version == 1 and (.rows[0] | .memory_bytes == 8160437862 and .labels == ["gpu=a100", "ssd"])'
! grep -rqs hunter2 "$tmp/a" || fail "the node has stored a password"

step "an export gives the same rows"
flyrpc machines export >export.csv
apply 0 export.csv
expect_text "$out" "3 machines unchanged"

step "a bad file changes nothing, and the error names every bad row"
printf 'name,region,cores,memory\nm1,SIN,x,8GB\nm2,SIN,4,8GB\nm3,SIN,4\nm2,SIN,4,8GB\n' >bad.csv
apply 64 bad.csv --yes
expect_text "$err" "bad.csv:2: cores"
expect_text "$err" "other bad lines: 4, 5"
expect_text "$err" "bad.csv:4: 3 fields, the header has 4"
head -n 1 first.csv >header.csv
apply 64 header.csv --yes
apply 64 missing.csv
FLYRPC_TOKEN=$(token_of a read,launch) apply 77 first.csv

step "a removal needs a confirmation, and a rename does not"
sed -i 's/^m1,/one,/' first.csv
apply 1 first.csv --replaces 0
apply 0 first.csv --replaces 1 --json
expect_json '.version == 2 and .renamed == 1 and .removed == 0 and .added == 0'
sed -i /^m3,/d first.csv
apply 1 first.csv
expect_text "$err" "removes 1 machine: m3"
apply 0 first.csv --yes

step "--region serves a file without regions, and a machine that is down keeps its size"
printf 'name,cores,memory,status\none,4,8GB,up\nconsumer,4,8GB,up\nm2,,,down\nnew,0,0,down\nTotal,8,16GB,\n' >plain.csv
apply 0 plain.csv --region sin --yes
expect_text "$err" "machine new is down and has no size"
stored '.version == 4 and (.rows | map([.name, .region, .cores, .status])) ==
    [["consumer", "SIN", 4, "available"], ["m2", "SIN", 4, "unavailable"], ["one", "SIN", 4, "available"]]'

step "the HTTP API has the same rules, also for a body of several parts"
{ echo name,region,cores,memory,notes && printf 'm2,SIN,2,8GB,%0900000d\n' 0; } >long.csv
dash PUT '/v1/machines/file?plan=true' -T long.csv
expect_json '.plan and .version == 4 and .removed == 2 and .changed == 1'
for query in replaces=4 confirm=true 'replaces=3&confirm=true'; do
    dash PUT "/v1/machines/file?$query" -T long.csv
    http_error 409 FAILED_PRECONDITION
done
dash PUT '/v1/machines/file?replaces=4&confirm=true&plan' -T long.csv
http_is 400
dash PUT '/v1/machines/file?replaces=4&confirm=true' -T bad.csv
http_is 400
for _ in first repeated; do
    dash PUT '/v1/machines/file?replaces=4&confirm=true' -T long.csv
    expect_json '.version == 5'
done
dash GET /v1/machines/file
expect_json '.version == 5 and (.rows | map(.cores)) == [2]'
dash GET '/v1/machines/file?format=csv'
expect_equal "$(cat "$out")" "$(flyrpc machines export)" "the CSV"

step "the file survives a restart, and a lost copy is not an empty file"
stop_node a
start_node a
stored '.version == 5'
stop_node a
rm "$tmp/a/state/cluster-file"
start_node a --http "${dash_url#http://}"
expect_exit 1 flyrpc machines export
expect_text "$err" "lost their copies"
run flyrpc doctor --json
expect_json 'any(.code | ascii_upcase? == "MACHINES_FILE_DAMAGED")'
apply 1 long.csv
apply 0 long.csv --yes
stored '.version == 6'

step "the export keeps a leading hyphen as text, and an apply notices a spreadsheet's changes"
printf 'name,region,cores,memory,address,labels\nm2,SIN,2,8GB,192.168.100.101,-old\n' >full.csv
apply 0 full.csv
flyrpc machines export >export.csv
expect_text export.csv ",'-old"
apply 0 export.csv --json
expect_json '.changed == 0 and .numeric_addresses == 0 and (.erases_addresses or .erases_labels | not)'
tr -d . <export.csv >number.csv
apply 0 number.csv --plan --json
expect_json '.numeric_addresses == 1'
expect_text "$err" "warning: the address of machine m2 is a number"
sed '1s/address,labels/IP,tags/' full.csv >titles.csv
dash PUT '/v1/machines/file?plan=true' -T titles.csv
expect_json '.erases_addresses and .erases_labels and (.warnings | length) == 4'
expect_exit 1 sh -c 'echo n | script -qec "flyrpc machines apply titles.csv" /dev/null'
expect_text "$out" "erase all addresses and labels? [y/N]"
apply 1 titles.csv
expect_text "$err" "--yes confirms"
dash PUT "/v1/machines/file?replaces=$(flyrpc machines export --json | jq .version)" -T titles.csv
expect_text "$out" "erases a whole column"
stored '.rows[0].labels == ["-old"]'
apply 0 titles.csv --yes
expect_text "$err" "warning: the file erases all labels"
stored '.rows[0].labels == []'
stop_node a
