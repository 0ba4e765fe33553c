#!/bin/bash
# A quota limits devices, the default covers users without one, and a slice that is away still counts. The edge leads
# none of the machines with devices. Admins also list and withdraw open invites.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

as() { FLYRPC_TOKEN=${tokens[$1]} flyrpc "${@:2}"; }
shows() { run flyrpc machines --json && jq -e "$1" "$out" >/dev/null; }
# has USER FILTER - whether or not every slice answers
has() { as "$1" users quota list --json >"$out" 2>"$err" </dev/null || true; jq -e ".[0] | $2" "$out" >/dev/null; }
never() { expect_exit 2 as "$1" reserve --json "${@:2}" && expect_json '.error | .reason == "QUOTA" and .cause == null'; }
later() { expect_exit 2 as "$1" reserve --json "${@:2}" && expect_json '.error | .reason == "QUOTA" and .cause == "QUOTA_IN_USE"'; }
write_rows() {
    printf 'name,region,cores,memory,devices,labels\ngpu-1,FRA,32,256GB,gpu=%s,big\ngpu-2,FRA,32,256GB,gpu=4,big\n' "$1"
    printf 'gpu-3,FRA,32,256GB,gpu=4,big\n'
}

write_rows 4 >"$tmp/rows.csv"
printf 'name,region,cores,memory,labels\npi-1,FRA,4,8GB,pi\npi-2,FRA,4,8GB,pi\n' >"$tmp/boards.csv"
cluster_init a
free_port
dash_url=http://127.0.0.1:$port
start_a() { start_member a --machines "$tmp/boards.csv" --http "${dash_url#*//}"; }
start_a
cluster_join b --roles peer
start_member b --roles peer --machines "$tmp/rows.csv"
use_edges regions,launch,read,destroy,watch,admin a
declare -A tokens
for user in ada bob cy; do
    tokens[$user]=$(flyrpc token create --state "$tmp/a/state" --subject "$user" --scope regions,launch,read,destroy </dev/null)
done
wait_for 60 "all machines" shows 'map(select(.state == "free" and (.name | test("^(gpu|pi)-")))) | length == 5'

step "bad limits change nothing"
for limit in gpu GPU=1 gpu=-1 ''; do
    expect_exit 64 flyrpc users quota set ada --device "$limit"
done
expect_exit 64 flyrpc users quota set ada --default --vms 1
dash PUT /v1/default-quota --json '{"devices_max": {"gpu": 1.5}}'
http_error 400 INVALID_ARGUMENT
dash PUT /v1/quotas/ada --json '{"unlimited": true, "vms_max": 1}'
http_error 400 INVALID_SPEC
expect_exit 0 flyrpc users quota list --json
expect_json 'length == 0'

step "a kind that no machine has needs a confirmation, and doctor names it"
expect_exit 1 flyrpc users quota set ada --device gpus=2
expect_text "$err" "(did you mean gpu?); the cluster has gpu"
expect_text "$err" "--yes"
dash PUT /v1/default-quota --json '{"devices_max": {"gpu": 1, "tpu": 1}}'
expect_json '.error.cause == "UNKNOWN_DEVICE"'
expect_exit 0 flyrpc users quota list --json
expect_json 'length == 0'
dash PUT '/v1/default-quota?confirm=true' --json '{"devices_max": {"tpu": 1}}'
expect_exit 0 flyrpc users quota set ada --vms 2 # with the default's kind
expect_exit 0 flyrpc users quota set ada --device gpus=2 --yes
expect_exit 0 flyrpc users quota set ada --vms 3
run flyrpc doctor --json
expect_json 'map(select(.code == "quota_ineffective").summary | sub(" limits nothing.*"; "")) | sort ==
    ["ada\u0027s quota on gpus", "ada\u0027s quota on tpu", "the default quota on tpu"]'
expect_exit 0 flyrpc users quota remove ada
expect_exit 0 flyrpc users quota remove --default
run flyrpc doctor --json
expect_json 'all(.code != "quota_ineffective")'

step "the default limits devices, and a refusal says whether waiting helps"
wait_for 30 "the cluster's version" flyrpc users quota set --default --device gpu=2 --ttl 8h
never ada --device gpu=3
never ada --device gpu=1 --count 3
never ada --device gpu=1 --ttl 9h
never ada --where big
expect_exit 0 as ada reserve --device gpu=2 --name two
later ada --device gpu=1
expect_text "$out" "in use: gpu=2"
never ada --where big
has ada '.inherited and .devices == {gpu: 2} and .devices_max == {gpu: 2}' || fail "ada's use"
FLYRPC_TOKEN=${tokens[ada]} dash POST /v1/vms --json '{"region": "FRA", "cores": 1, "memory": 1000000, "devices": "gpu=1"}'
expect_json '.error.cause == "QUOTA_IN_USE"'
expect_exit 0 as ada reserve --where pi --name board
expect_exit 0 as ada destroy two board

step "a first quota begins as the default, and a whole machine counts with its devices"
expect_exit 0 flyrpc users quota set bob --device gpu=5 --device fpga=0 --yes
has bob '(.inherited | not) and .ttl_max_s == 28800 and .devices_max == {fpga: 0, gpu: 5}' || fail "bob's quota"
never bob --where big --count 2
expect_exit 0 as bob reserve --where big --count 3 --partial
has bob '.vms == 1 and .devices.gpu == 4' || fail "bob's whole machine"
later bob --where big
later bob --device gpu=2

step "a client that knows no devices leaves their limit, and a user can be exempt"
expect_exit 0 flyrpc rpc call --json fly.v1.Edge/Set '{"quota": {"subject": "bob", "max": {"vms": 9}}}'
has bob '.vms_max == 9 and .devices_max.gpu == 5' || fail "the limit on devices is gone"
expect_exit 0 flyrpc users quota set cy --device gpu=any --ttl any
expect_exit 0 as cy reserve --device gpu=4 --name four
expect_exit 0 as cy destroy four
expect_exit 0 flyrpc users quota remove cy
never cy --device gpu=4
dash GET /v1/quotas
expect_json '.default.devices_max == {gpu: 2} and any(.quotas[]; .subject == "bob" and .devices.gpu == 4)'

step "a slice that is away counts as it was last known"
expect_exit 0 flyrpc users quota set bob --vms 2
knows() { kill -STOP "${node_pid[b]}"; has bob '.vms == 1 and .devices.gpu == 4'; local code=$?; kill -CONT "${node_pid[b]}"; return $code; }
wait_for 60 "the edge to know bob's use" knows
stop_node b
expect_exit 0 as bob reserve --where pi --name board
later bob --where pi
expect_exit 75 as bob users quota list
expect_text "$err" "as they were last known"

step "an edge that knows nothing of that slice refuses, but only users with a quota"
stop_node a
start_a
undecided() { ! as bob reserve --where pi --timeout 2s --json >"$out" 2>"$err" </dev/null && grep -q "cannot check bob's quota" "$out"; }
wait_for 30 "the refusal" undecided
expect_exit 0 flyrpc users quota remove --default
expect_exit 0 as cy reserve --where pi

step "open invites are listed until they are used or withdrawn"
invite() { expect_exit 0 flyrpc users invite "$@" --json && word=$(json_get .invite) id=$(json_get .id); }
invites() { run flyrpc users --json && jq -e "map({(.name): (.invites | length)}) | add | $1" "$out" >/dev/null; }
log_in() { dash POST /v1/login --json "{\"invite\": \"$word\"}"; }
invite dee
wait_for 30 "dee's invite" invites '.dee == 1'
log_in
expect_json '.token != null'
invites '.dee == 0' || fail "a used invite is listed"
dash DELETE "/v1/invites/$id"
http_error 404 NOT_FOUND
invite eve --scope read,admin
expect_exit 0 flyrpc users
expect_text "$out" "1 (admin), until"
expect_exit 0 flyrpc token list --json
expect_json "all(.[]; .id != \"$id\")"
expect_exit 0 flyrpc users withdraw eve
log_in
expect_json '.error.message | contains("revoked")'
expect_exit 1 flyrpc users withdraw eve
expect_text "$err" "no open invite"
invite eve
expect_exit 75 flyrpc users remove eve # the stopped peer may have a booking of hers
expect_text "$err" "the tokens of eve are revoked"
invites '.eve == 0' || fail "a removed user's invite is listed"
stop_node a
