#!/bin/bash
# A drain leaves reservations, and answers about an allocation that it has moved name the replacement.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

# lab-1 and lab-3 belong to b.
{
    echo name,region,address,cores,memory_bytes,labels
    for i in 1 2 3 4; do echo "lab-$i,FRA,10.0.1.$i,8,32000000000,slot=$i"; done
} >"$tmp/machines.csv"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --machines "$tmp/machines.csv" --share 1/2 --http "${dash_url#http://}"
cluster_join b
start_member b --machines "$tmp/machines.csv" --share 2/2
use_edges regions,launch,run,read,destroy,watch,admin a
wait_for 30 "both peers" members_are alive a b
wait_for 30 "the machines" adds_up "$tmp/machines.csv"
ana=$(flyrpc token create --sub ana --scope regions,launch,read,destroy)
as_ana() { FLYRPC_TOKEN=$ana expect_exit "$1" flyrpc "${@:2}"; }
names() { expect_json "$1"'.replaced_by == $id' --arg id "$2"; }
lives() { expect_exit 0 flyrpc status "$1" --json && expect_json '.state == "started"'; }
machine_is() { run flyrpc machines --name "$1" --json && jq -e ".[0] | $2" "$out" >/dev/null; }

step "machines names who has a reservation, and until when"
as_ana 0 reserve --where slot=2 --ttl 2h --json
whole=$(json_get .id)
ends=$(json_get .ends_at)
as_ana 0 reserve --where slot=1 --cores 1 --memory 1 --json
part=$(json_get .id)
wait_for 30 "the catalog" machine_is lab-1 '.cores_free == 7'
wait_for 30 "the catalog" machine_is lab-2 '.cores_free == 0'
expect_json '.[0].reservations | length == 1 and .[0].id == $id and .[0].subject == "ana" and .[0].ends_at[:13] == $t[:13]' \
    --arg id "$whole" --arg t "$ends"
expect_exit 0 flyrpc machines
expect_equal "$(awk -F '  +' '{ print $1, $11, substr($12, 1, 13) }' "$out" | xargs)" \
    "NAME OWNER ENDS lab-1 ana <none> lab-2 ana ${ends:0:13} lab-3 <none> <none> lab-4 <none> <none>" "the table"
http_has_owners() { dash GET /v1/machines && jq -e '[.machines[].reservations[]?.subject] == ["ana", "ana"]' "$out" >/dev/null; }
wait_for 30 "the owners over HTTP" http_has_owners
dash GET '/v1/machines?reservations=false'
expect_json 'all(.machines[]; has("reservations") | not)'

step "a drain leaves a whole machine, and names its owner and its end"
expect_exit 2 flyrpc machines drain lab-2
expect_text "$out" "stays: reserved by ana, until $(date -d "$ends" +%a) "
lives "$whole"

step "it moves a plain allocation, also of a user at the quota, in the admin's name"
job=(launch --region FRA --cores 2 --memory 2 --key job-1 --ttl 1h --json)
as_ana 0 "${job[@]}" --candidates lab-1
old=$(json_get .id)
expect_exit 0 flyrpc users quota set ana --vms 3
dash POST /v1/machines/lab-3/cordon --json '{"reason": "two\nlines"}'
http_error 400 INVALID_ARGUMENT
FLYRPC_TOKEN=$ana dash POST /v1/machines/lab-3/cordon
http_is 403
dash POST /v1/machines/lab-3/cordon --json '{"reason": "bad disk"}'
expect_json '. == {name: "lab-3", cordoned: true, machines: ["lab-3"]}'
wait_for 30 "the reason" machine_is lab-3 '.cordoned_by == "admin" and .cordon_reason == "bad disk"'
expect_exit 2 flyrpc machines drain lab-1 --json
expect_json 'map([.id, .reserved, .to_machine]) == [[$part, true, null], [$old, false, "lab-4"]]' --arg part "$part" --arg old "$old"
new=$(json_get '.[1].moved_to')
expect_exit 0 flyrpc users quota set ana --vms 100
lives "$new"
expect_json '.subject == "ana" and .ends_at != null'
blames_admin() {
    run flyrpc history --json && jq -e --arg old "$old" --arg new "$new" \
        '[.[] | select(.vm == $new or (.vm == $old and .state == "destroyed")) | .by] == ["admin", "admin"]' "$out" >/dev/null
}
wait_for 30 "the history to name the admin" blames_admin

step "answers about the old id and the old key name the replacement, and leave it alone"
as_ana 0 status "$old" --json
names "" "$new"
as_ana 0 destroy "$old"
expect_text "$err" "already destroyed"
expect_text "$err" "flyrpc destroy $new"
as_ana 1 extend "$old" 1h --json
names .error "$new"
as_ana 1 "${job[@]}" --candidates lab-1
names "" "$new"
as_ana 0 cancel job-1 --json
names .vm "$new"
dash DELETE "/v1/vms/$old"
names .vm "$new"
lives "$new"

step "after a second drain, they name the latest one"
dash POST /v1/machines/lab-3/uncordon
expect_json '.machines == ["lab-3"]'
expect_exit 0 flyrpc machines drain lab-4 --json
on_a=$new
latest=$(json_get '.[0].moved_to')
as_ana 0 status "$old" --json
names "" "$latest"

step "a drain that broke off after its launch has left the link too"
as_ana 0 launch --region FRA --cores 1 --memory 1 --json
old=$(json_get .id)
as_ana 0 launch --region FRA --cores 1 --memory 1 --key "drain $old" --json
new=$(json_get .id)
# This id stands for a VM that its slice has forgotten.
forgotten=$([ "${old:0:1}" = 0 ] && echo 1 || echo 0)${old:1}
as_ana 0 launch --region FRA --cores 1 --memory 1 --key "drain $forgotten" --json
heir=$(json_get .id)
expect_exit 0 flyrpc machines cordon lab-3
wait_for 30 "the cordon" machine_is lab-3 .cordoned
as_ana 0 destroy "$old" --json
names "" "$new"

step "the link outlives the old VM's record, for its owner"
for command in status destroy; do
    as_ana 1 "$command" "$forgotten" --json
    names .error "$heir"
    expect_text "$err" "$heir"
done
FLYRPC_TOKEN=$ana dash GET "/v1/vms/$forgotten"
http_error 404 NOT_FOUND
names .error "$heir"
expect_exit 1 flyrpc status "$forgotten" --json
expect_json '.error | has("replaced_by") | not'

step "a peer that hangs delays these answers, but does not prevent them"
freeze b
as_ana 0 status "$on_a" --json
expect_json '.state == "destroyed"'
expect_exit 0 flyrpc machines --name lab-1 --json
expect_json '.[0] | has("reservations") and .reservations == null'
thaw b
wait_for 30 "b to answer" machine_is lab-1 '.reservations != null'

step "--label gets a note if a machine has that label"
expect_exit 0 flyrpc machines uncordon lab-3
as_ana 0 launch --candidates lab-3 --cores 1 --memory 1 --label slot=4
expect_text "$err" "use --where slot=4"
as_ana 0 launch --candidates lab-3 --cores 1 --memory 1 --label slot=3,team=ml --where slot=3
refuse_text "$err" "--where"
