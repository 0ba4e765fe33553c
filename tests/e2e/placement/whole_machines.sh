#!/bin/bash
# Whole machines, extensions, leases and the quota's time limit, through an edge that leads only one of two slices.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

as() { FLYRPC_TOKEN=${tokens[$1]} flyrpc "${@:2}"; }
edge() { as "$1" rpc call --json "fly.v1.Edge/$2" "$3"; }
whole() { as "$1" launch --region any --whole-machine --json "${@:2}"; }
shows() { run flyrpc machines --json && jq -e "$1" "$out" >/dev/null; }
has_ended() { run flyrpc status "$1" --json && jq -e '.state == "destroyed"' "$out" >/dev/null; }
# history_has VM TYPE FILTER - the filter holds for the VM's events of this type
history_has() { run flyrpc history "$1" --json && jq -e "map(select(.type == \"$2\")) | $3" "$out" >/dev/null; }
write_rows() { printf 'name,region,address,cores,memory,labels\nsmall,SIN,10.0.0.1,4,8GB,lab\nbig,AMS,10.0.0.2,%s,lab\n' "$1" >"$tmp/rows.csv"; }

write_rows 16,64GB
cluster_init a
free_port
dash_url=http://127.0.0.1:$port
start_member a --host --http "${dash_url#*//}"
cluster_join b --roles peer
start_member b --roles peer --machines "$tmp/rows.csv"
use_edges regions,launch,read,destroy,watch,admin a
declare -A tokens
for user in ada bob; do
    tokens[$user]=$(flyrpc token create --state "$tmp/a/state" --subject "$user" --scope regions,launch,read,destroy </dev/null)
done
wait_for 60 "all machines" shows 'length == 3 and all(.[]; .state == "free")'

step "a whole machine is the smallest listed one, and its key returns it"
expect_exit 0 flyrpc candidates --whole-machine --json
expect_json '.machines == 2 and (.candidates | map(.machine)) == ["small", "big"]'
expect_exit 0 whole ada --region SIN --key first
expect_json '.machine == "small" and .cores == 4 and .whole_machine and .reserved'
small=$(json_get .id)
expect_exit 0 whole ada --region SIN --key first
expect_json ".id == \"$small\" and .replayed"
expect_exit 0 whole bob
expect_json '.machine == "big" and .cores == 16'
big=$(json_get .id)
expect_exit 2 whole bob
expect_json '.error.reason == "REGION_FULL"'
expect_exit 64 edge ada Launch '{"region": "any", "key": "a2V5", "whole_machine": true, "cores": 1, "memory_bytes": 1000000}'

step "nothing else is placed there, even after the row has grown"
write_rows 32,128GB
kill -HUP "${node_pid[b]}"
wait_for 30 "the larger row" shows 'any(.[]; .name == "big" and .cores == 32 and .memory_free_bytes == 0)'
expect_exit 2 as ada launch --region AMS --cores shared --memory 1MB

step "only the owner or an admin extends, repeats make one event, and nothing revives a VM"
expect_exit 77 as ada extend "$big" 1h
for _ in 1 2 3; do expect_exit 0 as bob extend "$big" 1h --shorten; done
expect_exit 0 flyrpc extend "$big" 1s --shorten
wait_for 30 "the shortened VM to end" has_ended "$big"
wait_for 30 "two events" history_has "$big" vm_changed 'map(.by == "bob") == [false, true] and all(.[]; .ends_at != null)'
expect_exit 1 as bob extend "$big" 1h --json
expect_json '.error.reason == "VM_ENDED"'

step "a destroy only revokes a held VM, until its holder releases it"
expect_exit 0 edge bob Launch '{"region": "AMS", "key": "aGVsZA==", "whole_machine": true, "lease_s": 300}'
held=$(json_get .vm.id)
expect_exit 0 edge bob Lease "{\"vm\": \"$held\", \"lease_s\": 600}"
expect_json '(.leftMs | tonumber) == 600000'
expect_exit 77 edge ada Lease "{\"vm\": \"$held\", \"release\": true}"
expect_exit 77 edge ada Destroy "{\"vm\": \"$held\"}"
expect_exit 0 flyrpc rpc call fly.v1.Edge/Destroy "{\"vm\": \"$held\"}"
expect_exit 2 whole ada --region AMS
stop_node b
start_member b --roles peer --machines "$tmp/rows.csv"
wait_for 60 "the peer" shows 'all(.[]; .state != "unreachable")'
expect_exit 0 edge bob Lease "{\"vm\": \"$held\", \"lease_s\": 600}"
expect_json '.vm.revokedBy == "admin" and (.leftMs // 0 | tonumber) == 0'
expect_exit 0 edge bob Lease "{\"vm\": \"$held\", \"release\": true}"
wait_for 30 "the end by the admin" history_has "$held" vm_destroyed '.[0].by == "admin"'
expect_exit 1 edge ada Lease "{\"vm\": \"$small\", \"release\": true}"

step "a quota limits the time, and the size of a whole machine"
expect_exit 0 flyrpc destroy "$small"
expect_exit 0 flyrpc users quota set bob --ttl 2h
expect_exit 0 flyrpc users quota set bob --cores 4
expect_exit 0 flyrpc users quota set bob --ttl any
expect_exit 0 flyrpc users quota list --json
expect_json '.[0].ttl_max_s == null'
expect_exit 0 flyrpc users quota set bob --ttl 2h
expect_exit 0 flyrpc rpc call --json fly.v1.Edge/Set '{"quota": {"subject": "bob", "max": {"cores": 6}}}' # as 0.18.0 does
expect_exit 0 flyrpc users quota set bob --cores 8
expect_exit 0 flyrpc users quota list --json
expect_json '.[0].ttl_max_s == 7200'
expect_exit 2 whole bob --ttl 3h
expect_json '.error.reason == "QUOTA" and (.error.message | contains("2h"))'
expect_exit 2 as bob launch --region SIN --cores 1 --memory 1
expect_exit 2 whole bob --region AMS
expect_json '.error.reason == "QUOTA"'
expect_exit 0 whole bob --where lab
expect_json '.machine == "small" and .ends_at != null'
limited=$(json_get .id)
expect_exit 0 as bob extend "$limited" 1h
expect_exit 2 as bob extend "$limited" 3h
expect_exit 2 as bob extend "$limited" +10m
expect_exit 0 flyrpc extend "$limited" 3h

step "an admin launches for a user, beyond the quota, and the history says who did"
for_bob='{"region": "AMS", "key": "Zm9y", "cores": 16, "memory_bytes": 1000000000, "owner": "bob"}'
expect_exit 77 edge ada Launch "$for_bob"
tokens[root]=$(flyrpc token create --state "$tmp/a/state" --subject root --scope launch,admin </dev/null)
expect_exit 0 edge root Launch "$for_bob"
expect_json '.vm.subject == "bob"'
wait_for 30 "the launch by root" history_has "$(json_get .vm.id)" vm_started '.[0].by == "root"'

step "the HTTP API has the same rules"
expect_exit 0 flyrpc destroy "$limited"
wait_for 30 "the free machine" shows 'any(.[]; .name == "small" and .state == "free")'
dash GET '/v1/candidates?whole_machine=true'
expect_json '.candidates | map(.machine) == ["small"]'
dash POST /v1/vms --json '{"whole_machine": true, "lease": "5m", "ttl": "1h"}'
expect_json '.vm | .machine == "small" and .held and .limit_at > .ends_at'
held=$(json_get .vm.id)
dash POST "/v1/vms/$held/extend" --json '{"ttl": 60}'
dash PUT "/v1/vms/$held/lease" --json '{"lease": 600}'
expect_json '.left_ms > 0 and .left_ms <= 60000'
dash DELETE "/v1/vms/$held/lease"
expect_json '.vm.state == "destroyed"'
dash POST "/v1/vms/$held/extend" --json '{"ttl": 60}'
http_error 409 VM_ENDED
dash PUT /v1/quotas/ada --json '{"ttl_max_s": 60, "vms_max": null}'
dash GET /v1/quotas
expect_json 'any(.quotas[]; .subject == "ada" and .ttl_max_s == 60)'
dash PUT /v1/quotas/ada --json '{"ttl_max_s": "long"}'
http_error 400 INVALID_ARGUMENT
