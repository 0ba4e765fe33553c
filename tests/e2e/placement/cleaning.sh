#!/bin/bash
# The node's side of cleanings and checks, through its methods: closed machines, claims, shares, an admin's word,
# every view, and a peer's power cut.
# Labels: slow cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/dash.sh"

tending() { FLYRPC_TOKEN=$tend expect_exit 0 flyrpc rpc call "fly.v1.Tending/$1" "$2"; }
# claim MACHINE CLAIM [LEASE], and finish MACHINE CLAIM OUTCOME [OUTPUT]
claim() { tending Claim "{\"machine\": \"$1\", \"claim\": $2, \"lease_s\": ${3:-600}}"; }
finish() { tending Finish "{\"machine\": \"$1\", \"claim\": $2, \"outcome\": \"CLEANING_$3\", \"output\": \"${4:-}\"}"; }
is() { machines_are ".[] | select(.name == \"$1\") | $2"; }
becomes() { wait_for 60 "$1 to have $2" is "$@"; }
use_and_end() {
    expect_exit 0 flyrpc reserve "$@" --ttl 1h --json
    vm=$(json_get .id)
    expect_exit 0 flyrpc destroy "$vm"
}
# report MACHINE PASSED [STAMP]
stamp_of() {
    FLYRPC_TOKEN=$tend flyrpc rpc call fly.v1.Edge/Machines "{\"name_prefix\": \"$1\"}" |
        jq -er '.machines[0] | .check_stamp // .checkStamp'
}
take_stamp() { current=$(stamp_of "$1"); }
report() {
    local current=${3:-}
    # No command has promised that the edge offers the machine for a check yet.
    [ -n "$current" ] || wait_for 60 "the stamp of $1" take_stamp "$1"
    tending Report "{\"results\": [{\"machine\": \"$1\", \"passed\": $2, \"stamp\": $current,
        \"output\": \"no route\"}]}"
}
is_stopping() {
    tending Renew '{"machine": "m1", "claim": 5, "lease_s": 600}'
    jq -e '(.left_ms // .leftMs // 0 | tonumber) == 0' "$out" >/dev/null
}

cat >"$file" <<'CSV'
name,region,cores,memory_gb,address,gpus,clean
m1,FRA,4,8,10.0.2.1,,10m
m2,FRA,4,8,10.0.2.2,,yes
m3,FRA,8,8,10.0.2.3,2,90s
CSV
cluster_init a
free_port
dash_url=http://127.0.0.1:$port
start_member a --roles peer,edge,dash --http "${dash_url#http://}"
use_edges regions,launch,read,destroy,admin,watch a

step "the column, and the scope"
expect_exit 64 flyrpc machines apply "$file" --yes
expect_text "$err" ":3: clean: 'yes' must be the time"
sed -i 's/,yes$/,/' "$file"
expect_exit 0 flyrpc machines apply "$file" --plan
expect_text "$out" "1m30s"
expect_exit 0 flyrpc machines apply "$file"
settles 3
becomes m1 '.clean_s == 600'

# applies CODE SED-SCRIPT [OPTION...] - to a changed copy of the file
applies() { sed -E "$2" "$file" >"$tmp/copy.csv" && expect_exit "$1" flyrpc machines apply "$tmp/copy.csv" "${@:3}"; }
applies 64 's/,[^,]*$//' --yes
expect_text "$err" "column 'clean' is missing"
applies 1 '2,$s/[^,]*$//'
expect_text "$err" "erases all cleaning times"
applies 64 's/,2,90s/,two,90s/' --yes
expect_text "$err" "machine m3 would lose its devices"
applies 0 's/,,10m/,two,10m/' --plan
expect_text "$err" "machine m1 gets no GPUs"
expect_exit 0 flyrpc machines export
expect_text "$out" ",devices,clean"
tend=$(flyrpc token create --subject tender --scope tend --ttl 1h </dev/null) || fail "an admin cannot grant tend"
FLYRPC_TOKEN=$tend run flyrpc machines ready m1
expect_text "$err" "admin"
finds tend_missing m1 || fail "doctor misses no tend"
tending Work '{"tender": {"id": 1, "cleans": true, "checks": true}}'
! finds tend_missing m1 || fail "doctor misses a tend that runs"

step "a machine stays closed after its reservation, which has ended for everybody else"
use_and_end m2
use_and_end m1
becomes m1 '.state == "cleaning" and .care.phase == "waiting" and .reservations == null'
is m2 '.state == "free"' || fail "a machine without clean is closed"
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
run flyrpc reserve m1 --ttl 1h
expect_text "$err" "m1 is cleaning for"
expect_exit 0 flyrpc machines
expect_text "$out" "waiting for \`machines tend\`"
run flyrpc why --region FRA --cores 1 --memory 1
expect_text "$out" "cleaning for"
dash GET "/v1/machines?q=m1"
expect_json '.machines[0] | .state == "cleaning" and .care.last_vm == "'"$vm"'"'
tending Work '{"tender": {"id": 1, "cleans": true, "checks": true}, "wait_ms": 5000}'
expect_json '.machines == ["m1"]'

step "one claim at a time; a failure is shown and tried again; a late claimant changes nothing"
claim m1 1
expect_json ".cleaning | .vm.id == \"$vm\" and .address == \"10.0.2.1\" and .share != true"
claim m1 2
expect_json '.cleaning == null'
finish m1 1 FAILED "disk is busy"
becomes m1 '.care | .phase == "waiting" and .failures == 1 and .output == "disk is busy"'
claim m1 3 1
becomes m1 '.care.phase == "waiting"'
claim m1 4
finish m1 3 SUCCEEDED
expect_json '.accepted != true'

step "a failed check after the cleaning leaves no gap, and a passed one opens the machine"
finish m1 4 LEFT_DOWN "no ssh"
run flyrpc reserve m1 --ttl 1h
expect_text "$err" "m1 is down for"
expect_exit 0 flyrpc machines cordon m1
report m1 true
becomes m1 '.state == "cordoned" and .care == null'
expect_exit 0 flyrpc machines uncordon m1
expect_exit 0 flyrpc history
expect_text "$out" "disk is busy"

step "a check that began before a use is ignored; an admin opens a machine that is down"
stamp=$(stamp_of m2)
use_and_end m2
report m2 false "$stamp"
use_and_end m2
becomes m2 '.state == "free"'
report m2 false
becomes m2 '.state == "down" and .care.output == "no route"'
dash POST /v1/machines/m2/ready
expect_json '.changed and .care == null'
dash GET /v1/tending
expect_json '.tenders[0].subject == "tender"'

step "an admin's word awaits the running cleaning"
use_and_end m1
claim m1 5
flyrpc machines ready m1 >"$tmp/ready" 2>&1 </dev/null &
ready=$!
wait_for 60 "the cleaner to be told" is_stopping
becomes m1 '.state == "cleaning" and .care.phase == "stopping"'
kill -0 "$ready" || fail "the command has not waited"
finish m1 5 STOPPED
wait "$ready" || fail "machines ready has failed: $(cat "$tmp/ready")"
is m1 '.state == "free"' || fail "m1 is still closed"

step "a share closes only its own device, and the last holder the whole machine"
expect_exit 0 flyrpc reserve --device gpu=1 --ttl 1h --json
stays=$(json_get .id)
use_and_end --device gpu=1
becomes m3 '.state == "free" and .care.state == "cleaning_shares" and .devices.gpu.free == 0'
claim m3 6
expect_json '.cleaning | .share and .vm.devices == "gpu=1"'
expect_exit 0 flyrpc destroy "$stays"
claim m3 7
expect_json '.cleaning == null'
finish m3 6 SUCCEEDED
becomes m3 '.state == "cleaning" and .care.phase == "waiting"'

step "the cleaning outlasts a power cut and new peers, and any edge serves it"
kill9_node a
start_member a --roles peer,edge,dash --http "${dash_url#http://}"
for name in b c; do
    cluster_join "$name" --roles peer,edge
    start_member "$name"
done
use_edges regions,launch,read,destroy,admin,watch b
settles 3 m3
is m3 ".care.last_vm == \"$stays\"" || fail "m3 has lost its cleaning"
claim m3 8
expect_json '.cleaning.share != true and .cleaning.machine == "m3"'
finish m3 8 SUCCEEDED
settles 3

step "checks and tenders reach across nodes"
for name in m1 m2 m3; do report "$name" false; done
wait_for 60 "all to be down" machines_are 'all(.state == "down")'
tending Work '{"tender": {"id": 2, "where": "name=m2", "checks": true}}'
use_edges regions,read,admin c
finds tend_missing m1 || fail "doctor misses no tend"
! finds tend_missing m2 || fail "doctor does not know the tend of another edge"
for name in m1 m2 m3; do expect_exit 0 flyrpc machines ready "$name"; done
settles 3
