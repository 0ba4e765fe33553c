#!/bin/bash
# A machines file needs only names and addresses. New machines get a default size and region, and all others keep theirs.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

# apply CODE OPTION LINE...
apply() {
    printf '%s\n' "${@:3}" >"$file"
    expect_exit "$1" flyrpc machines apply "$file" "$2"
}
# machines_become "NAME REGION CORES GB"...
machines_become() {
    wait_for 60 "the machines $*" machines_are \
        "map(\"\(.name) \(.region) \(.cores) \(.memory_bytes / 1e9)\") | sort | join(\" \") == \"$*\""
}

cluster_init p1
start_member p1
use_edges regions,launch,read,destroy,admin p1

step "other titles still count before a default does"
apply 0 --json 'Name,Site,CPUs,RAM (GB),Address' gpu,FRA,32,256,10.0.1.1 pi,SIN,4,8,10.0.2.1
machines_become "gpu FRA 32 256" "pi SIN 4 8"

step "a short sheet changes nothing, even after a rename, and a name with 'sum' is no row of totals"
apply 0 --json name,address gpu,10.0.1.1 pi,10.0.2.1
expect_json '.version == 1 and .warnings == []'
apply 0 --json name,address gpu,10.0.1.9 board,10.0.2.1 consumer,10.0.3.1
expect_json '[.added, .changed, .renamed, .removed] == [1, 1, 1, 0]'
expect_text "$err" "1 new machine gets the defaults for missing columns: region LAN, 1 core, 1 GB of memory"
machines_become "board SIN 4 8" "consumer LAN 1 1" "gpu FRA 32 256"
expect_exit 0 flyrpc reserve consumer --wait-for-room 60s -- printenv FLY_MACHINE_ADDRESS
expect_equal "$(cat "$out")" 10.0.3.1 "the address"

step "each column may be missing alone, and a row that is down needs no size then"
apply 0 --json name,address,memory_gb,status gpu,10.0.1.9,512,up board,10.0.2.1,8,up consumer,10.0.3.1,2,up new,10.0.4.1,4,down
machines_become "board SIN 4 8" "consumer LAN 1 2" "gpu FRA 32 512" "new LAN 1 4"

step "no default stands in for a cell, a name, or the total of an allocated part"
apply 64 --yes name,address,cores gpu,10.0.1.9,
apply 64 --yes board,address gpu,10.0.1.9
expect_text "$err" "column 'name' is missing"
apply 64 --yes name,address,cores_allocated gpu,10.0.1.9,2
expect_text "$err" "column 'cores' is missing"
apply 64 --yes name,address gpu,10.0.1.9 board,10.0.1.9
expect_text "$err" "is already on line 2"

step "a short sheet keeps the optional columns that it lacks, also as a spreadsheet saves it"
apply 0 --yes name,region,address,cores,cores_allocated,memory_gb,labels,devices,clean,teams,status \
    'gpu,FRA,10.0.1.9,32,2,512,rack=3,gpu=[0 1 3],10m,ml,up' board,SIN,10.0.2.1,4,0,8,,,,,down
full=$(flyrpc machines export)
apply 0 --yes $'\xef\xbb\xbfName;Address\r' $'gpu;10.0.1.9\r' $'board;10.0.2.1\r'
expect_equal "$(flyrpc machines export)" "$full" "the rows"
apply 0 --json name,address,labels trainer,10.0.1.9,rack=4 board,10.0.2.1,
expect_equal "$(flyrpc machines export)" "$(sed 's/^gpu,/trainer,/; s/rack=3/rack=4/' <<<"$full")" "the changed rows"
apply 64 --yes name,address,labels "trainer,10.0.1.9,$(printf 'key%d=%026d ' {1..7}{,})key8=$(printf %025d 0)" board,10.0.2.1,
expect_text "$err" "too long together"

step "it must say whether a new machine is cleaned, and who may use it"
apply 64 --yes name,address trainer,10.0.1.9 board,10.0.2.1 pi,10.0.2.2
expect_text "$err" "column 'clean' is missing"
apply 64 --yes name,address,clean trainer,10.0.1.9,10m board,10.0.2.1, pi,10.0.2.2,5m
expect_text "$err" "column 'teams' is missing"
apply 0 --json name,address,clean,teams trainer,10.0.1.9,10m,ml board,10.0.2.1,, pi,10.0.2.2,5m,
expect_json '[.added, .changed, .removed] == [1, 0, 0]'

step "it is refused where a name and an address mean different rows, or the addresses have another title"
apply 0 --yes name,region,address,cores,memory_gb,clean,teams gpu,LAN,10.0.1.1,32,256,, pi,LAN,10.0.2.1,4,8,,
apply 64 --yes name,address gpu,10.0.2.1 pi,10.0.1.1
expect_text "$err" "may mean two different machines"
apply 64 --yes name,address gpu,10.0.1.1 pi,10.0.2.9 fresh,10.0.2.1
expect_text "$err" ":3: the name pi and its address"
apply 64 --yes 'Name;IP address' 'gpu;10.0.1.1' 'pi;10.0.2.1'
expect_text "$err" "column 'address' is missing"

step "a row that still waits for its machine can be renamed"
expect_exit 0 flyrpc reserve gpu --wait-for-room 60s
apply 0 --detach name,region,address gpu,SIN,10.0.1.7 pi,LAN,10.0.2.1
apply 0 --detach name,address trainer,10.0.1.7 pi,10.0.2.1
expect_exit 0 flyrpc machines export
expect_text "$out" trainer,SIN,10.0.1.7,32,
stop_node p1

step "it does not open a machine that a peer's own file has closed, or give it the address of another"
printf '%s\n' name,region,address,cores,memory_gb,status big,FRA,10.0.5.1,64,512,up bad,FRA,10.0.5.2,8,16,down >"$tmp/own.csv"
cluster_init a
start_member a
cluster_join b
start_member b
cluster_join c
start_member c --machines "$tmp/own.csv"
use_edges regions,launch,read,destroy,admin a
settles 2 bad
apply 64 --yes name,address big,10.0.5.1 bad,10.0.5.2
expect_text "$err" "column 'status' is missing"
apply 64 --yes name,address,status big,10.0.5.2,up bad,10.0.5.1,down
expect_text "$err" "may mean two different machines"
apply 64 --yes name big
expect_text "$err" "machine big has the address 10.0.5.1"
apply 0 --json name,region,address pi,SIN,10.0.5.1
apply 0 --plan name,address pi,10.0.6.1 big,10.0.5.1
refuse_text "$out" renamed
apply 0 --json name,region,address pi,FRA,10.0.6.1
apply 64 --yes name,address bad,10.0.6.1
expect_text "$err" "may mean two different machines"
apply 64 --yes name,address pi,10.0.5.2
expect_text "$err" "may mean two different machines"

step "a row gets no defaults while a silent peer may have its machine"
stop_node c
for name in a b; do stop_node "$name" && start_member "$name"; done
apply 75 --detach name,address pi,10.0.6.1 big,10.0.5.1
expect_text "$err" "may be existing machines: c is unreachable"
apply 0 --detach name,address pi,10.0.6.9
start_member c --machines "$tmp/own.csv"
wait_for 60 "the peer's machines" machines_are 'any(.name == "big")'
apply 0 --detach name,address pi,10.0.6.9 big,10.0.5.1
expect_exit 0 flyrpc machines export
expect_text "$out" big,FRA,10.0.5.1,64,
for name in a b c; do stop_node "$name"; done
