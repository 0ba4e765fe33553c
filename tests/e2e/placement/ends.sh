#!/bin/bash
# Nothing shortens or ends a reservation by accident, through an edge that leads no slice.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/grpc.sh"
needs nngcat

printf '%s\n' name,region,cores,memory_gb m1,SIN,8,64 m2,FRA,8,64 >"$file"
cluster_init p1 --roles-for-join peer,edge,dash
start_member p1 --machines "$file"
cluster_join edge --roles edge,dash
free_port
dash_url=http://127.0.0.1:$port
free_port
nng=127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
start_member edge --http "${dash_url#*//}" --grpc "$grpc" --nng "$nng"
use_edges regions,launch,read,destroy,watch,admin edge
admin=$FLYRPC_TOKEN ben=$(user_token ben)
FLYRPC_TOKEN=$(user_token ana)
settles 2
is_current() { [ "$(flyrpc version --json | jq -r .cluster_version)" = "$(flynode --version | awk '{ print $2 }' | sed 's/[0-9]*$/0/')" ]; }
wait_for 60 "the cluster's version" is_current

end_s() { date -d "$(end_of "$vm")" +%s; }
# has_gained HOURS - since `end` was set
has_gained() {
    local off=$(($(end_s) - end - $1 * 3600))
    [ "${off#-}" -le 1 ] || fail "the end is $off s away from $1 hours more"
}
extend() { flyrpc rpc call fly.v1.Edge/Extend "{\"vm\": \"$vm\", $1}"; }
last_event_has() { run flyrpc history "$vm" --json && jq -e ".[0] | .type == \"vm_destroyed\" and $1" "$out" >/dev/null; }

step "a later end stays, and the answer says so"
expect_exit 0 flyrpc reserve --region SIN --ttl 26h --name training --json
vm=$(json_get .id) end=$(end_s)
expect_exit 0 flyrpc extend training 1h
expect_text "$err" "already later"
expect_exit 0 flyrpc extend training 1h --json
expect_json .unchanged
dash POST "/v1/vms/$vm/extend" --json '{"at_least": "1h"}'
expect_json .unchanged
has_gained 0

step "an addition counts once for each key"
expect_exit 0 flyrpc extend training +2h
has_gained 2
for unchanged in false true; do
    expect_exit 0 flyrpc extend training +1h --key again --json
    expect_json ".unchanged == $unchanged"
    dash POST "/v1/vms/$vm/extend" --json '{"add": 3600}' -H 'Idempotency-Key: other'
    expect_json ".unchanged == $unchanged"
    has_gained 4
done

step "after a lost answer, the printed key adds nothing more"
freeze p1
expect_exit 75 flyrpc extend "$vm" +1h --timeout 3s
key=$(grep -oP -- '--key \K\w+' "$err")
thaw p1
expect_exit 0 flyrpc extend "$vm" +1h --key "$key" --timeout 60s
has_gained 5

step "bad input changes nothing"
for wrong in "+1h --shorten" "1h --key k" "+1h --key=" + ++1h +0s +366d; do
    read -ra words <<<"$wrong"
    expect_exit 64 flyrpc extend "$vm" "${words[@]}"
done
for wrong in '"add_s": 60' '"ttl_s": 60, "at_least_s": 60' '"ttl_s": 60, "key": "k"'; do expect_exit 64 extend "$wrong"; done
for wrong in '{"add": 60}' '{"ttl": 60, "at_least": 60}' '{}'; do
    dash POST "/v1/vms/$vm/extend" --json "$wrong"
    http_error 400 INVALID_ARGUMENT
done
FLYRPC_TOKEN=$ben expect_exit 77 flyrpc extend "$vm" +1h
has_gained 5

step "--shorten and the API's ttl set the end"
expect_exit 0 flyrpc extend training 2h --shorten
[ $(($(end_s) - $(date +%s))) -le 7201 ] || fail "--shorten has kept the end"
expect_exit 0 extend '"ttl_s": 3600'
[ $(($(end_s) - $(date +%s))) -le 3601 ] || fail "ttl_s has kept the end"

step "only the owner or an admin ends it, and the owner sees the admin's reason"
for word in training "$vm"; do FLYRPC_TOKEN=$ben expect_exit 77 flyrpc destroy "$word" --yes; done
FLYRPC_TOKEN=$admin expect_exit 64 flyrpc destroy "$vm" --reason $'two\nlines'
FLYRPC_TOKEN=$admin dash DELETE "/v1/vms/$vm?reason=%1B%5B2J"
http_error 400 INVALID_ARGUMENT
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc destroy training --yes --reason "Lüfter <b>kaputt</b>"
expect_exit 0 flyrpc status "$vm"
expect_text "$out" "by admin: Lüfter <b>kaputt</b>"
expect_exit 1 flyrpc extend "$vm" 1h
expect_text "$err" kaputt
wait_for 30 "the last event" last_event_has '.by == "admin" and .end_reason == "Lüfter <b>kaputt</b>" and .cordon_reason == null'
expect_exit 0 flyrpc history "$vm"
expect_text "$out" "reason: Lüfter"
dash GET "/v1/history?vm=$vm"
expect_json '.changes[0].end_reason | startswith("Lüfter")'

step "a held command tells the reason too"
flyrpc reserve --region SIN --lease 30s -- sh -c "echo \$FLY_VM >'$tmp/vm'; exec sleep 1000" 2>"$tmp/said" </dev/null &
holder=$!
wait_for 30 "the command" test -s "$tmp/vm"
vm=$(<"$tmp/vm")
FLYRPC_TOKEN=$admin dash DELETE "/v1/vms/$vm?reason=new%20disk"
expect_json '.vm | .revoked_by == "admin" and .end_reason == "new disk"'
expect_end "$holder" 75
expect_text "$tmp/said" "admin has destroyed the reservation: new disk"
wait_for 30 "the last event" last_event_has '.by == "admin" and .end_reason == "new disk"'

step "a reservation without an end gets one only with --shorten"
expect_exit 0 flyrpc reserve --region SIN --json
vm=$(json_get .id)
for time in 1h +1h; do
    expect_exit 0 flyrpc extend "$vm" "$time" --json
    expect_json '.unchanged and .ends_at == null'
    expect_text "$err" "has no end"
done
expect_exit 0 flyrpc extend "$vm" 1h --shorten --json
expect_json '.ends_at != null'

step "gRPC and nng have the same fields, and a key still counts after its leader's crash"
mkdir "$tmp/stubs"
expect_exit 0 env -C "$tmp/stubs" PROTO="$root/proto" bash "$clients/generate.sh"
over() { python3 "$root/tests/e2e/lib/edge_call.py" "$1" "${!1}" "$2" "{\"vm\": \"$vm\", $3}"; }
end=$(end_s)
for protocol in grpc nng; do
    expect_exit 0 over "$protocol" Extend '"at_least_s": 60'
    expect_json .unchanged
    expect_exit 0 over "$protocol" Extend "\"add_s\": 3600, \"key\": \"$protocol\""
    expect_json '.unchanged | not'
done
kill9_node p1
start_member p1 --machines "$file"
expect_exit 0 flyrpc extend "$vm" +1h --key grpc --timeout 60s
expect_exit 0 over grpc Extend '"add_s": 3600, "key": "nng"'
expect_json .unchanged
has_gained 2
for protocol in grpc nng; do
    FLYRPC_TOKEN=$ben expect_exit 1 over "$protocol" Destroy '"reason": "mine"'
    expect_text "$err" ana
done
FLYRPC_TOKEN=$admin expect_exit 0 over nng Destroy '"reason": "new fans"'
expect_exit 0 over grpc Destroy '"reason": "another"'
expect_json '.already and .vm.endReason == "new fans" and .vm.revokedBy == "admin"'
stop_node edge
stop_node p1
