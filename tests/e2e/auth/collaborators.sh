#!/bin/bash
# A collaborator deploys and operates a shared app, and gets nothing else of its owner. The users call an edge that is
# not the host, so both nodes check each call.
# Labels: heavy
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

declare -A token=()
as() { FLYRPC_TOKEN=${token[$1]} expect_exit "$2" flyrpc "${@:3}"; }
deploy() { as "$1" "$2" deploy "$tmp/shop" --memory 64MB --disk 20MB "${@:3}"; }
has_host() { flyrpc machines --json 2>"$err" | jq -e 'any(.host != null)' >/dev/null; }
# vm_of LIST-OPTION... - sets `vm`
vm_of() { vm=$(flyrpc list "$@" --json | jq -er '.[] | select(.state == "started") | .id'); }
# may_operate USER CODE - on `vm`
may_operate() {
    as "$1" "$2" logs "$vm"
    as "$1" "$2" stats "$vm"
    as "$1" "$2" exec "$vm" -- true
}
releases_of() { as "$1" 0 rpc call --json fly.v1.Edge/Releases "{\"app\":\"$2\",\"subject\":\"ada\"}"; }
# stage_as_bob FIELDS REFUSAL - without the dry run that flyrpc deploy makes first
stage_as_bob() {
    local workload slice
    workload=$(protoc -I "$root/proto" --encode=fly.v1.Workload fly/v1/common.proto \
        <<<"command: \"true\" release { app: \"shop\" number: 9 digest: \"aa\" } $1" | base64 -w 0)
    slice=$((0x$(flyrpc machines --json | jq -r '.[0].slice')))
    as bob 77 rpc call fly.v1.Apps/Stage "{\"slice\":$slice,\"owner\":\"ada\",\"workload\":\"$workload\"}"
    expect_text "$err" "$2"
}

cluster_init host --region SIN
start_member host --host --host-cores 8
cluster_join edge --roles peer,edge
start_member edge
use_edges read edge
scopes=regions,launch,run,read,destroy,exec
for user in ada bob; do
    token[$user]=$(flyrpc token create --state "$tmp/host/state" --subject "$user" --scope "$scopes")
done
token[boss]=$(flyrpc token create --state "$tmp/host/state" --subject boss --scope "$scopes,admin")
wait_for 30 "the host" has_host
mkdir "$tmp/shop"
echo 'worker: sleep 1000' >"$tmp/shop/Procfile"
KEY=hush deploy ada 0 --volume data:/store:10MB --secret KEY
deploy ada 0 --name private --volume diary:/store:10MB

step "before the app is shared"
wait_for 30 "the replica" vm_of --name shop
may_operate bob 77
deploy bob 64
expect_text "$err" "belongs to an app of the user ada"
as bob 77 volume list --subject ada
deploy bob 0 --plan --name bobs --link shop:80
expect_text "$err" "works only if ada has given it --open"
deploy ada 0 --plan --name adas --link shop:80
refuse_text "$err" "--open"
releases_of bob shop
expect_json '.releases == null'

step "sharing warns of a user whom the cluster does not know, and strangers learn neither that nor a source"
as boss 0 token create --subject carol --scope read
knows_carol() { as ada 0 apps share shop carol && ! grep -q warning "$err"; }
wait_for 30 "the edge to hear of the token" knows_carol
as ada 0 apps share shop carol calro --json
expect_json '.unknown_collaborators == ["calro"]'
expect_text "$err" "warning: the cluster knows no user named calro"
as ada 0 apps show shop --json
expect_json 'any(.history[]; .source == "shop")'
as bob 0 rpc call --json fly.v1.Apps/Get '{"name":"shop"}'
expect_json '[.. | objects | keys[]] | any(. == "history") and all(test("^(source|unknown)") | not)'
as ada 0 apps unshare shop carol calro

step "a collaborator deploys new files, and the app keeps its owner, volume and secret"
as ada 0 apps share shop bob
as bob 0 exec shop -- sh -c 'echo kept >/store/file'
echo two >"$tmp/shop/version"
deploy bob 0
as bob 0 exec shop -- sh -c 'cat /store/file /app/version && printenv KEY'
expect_equal "$(xargs <"$out")" "kept two hush" "the replica's data"
as bob 0 list --name shop --json
expect_json 'map(.subject) == ["ada"]'
as boss 0 rollback shop
as bob 0 volume list --subject ada --json
expect_json 'map(.name) == ["data"]'
wait_for 30 "the replica" vm_of --name shop
may_operate bob 0
as bob 0 restart "$vm" --wait

step "a collaborator cannot extend or destroy the app"
deploy bob 77 --volume diary:/diary
expect_text "$err" "cannot add the volume diary"
refuse_text "$err" "does not exist yet"
deploy bob 77 --link private:80
expect_text "$err" "cannot add the link 'private'"
deploy bob 77 --open
expect_text "$err" "cannot open shop"
stage_as_bob 'open: true' "cannot open shop"
stage_as_bob 'volumes { name: "diary" path: "/diary" }' "cannot add the volume 'diary'"
stage_as_bob 'links { name: "private" port: 80 }' "cannot add the link 'private'"
as bob 77 destroy "$vm"
as bob 77 logs --delete "$vm"
as bob 77 apps destroy shop
as bob 77 volume snapshot data --subject ada

step "a one-off VM of the app is shared, but the owner's other app is not"
FLYRPC_TOKEN=${token[ada]} flyrpc run shop -- sh -c 'until [ -e /store/end ]; do sleep 0.1; done' </dev/null >"$tmp/run" 2>&1 &
runner=$!
wait_for 30 "the one-off VM" vm_of --label run-of=shop
may_operate bob 0
as bob 0 exec shop -- touch /store/end
wait "$runner" || fail "flyrpc run: $(cat "$tmp/run")"
vm_of --name private
may_operate bob 77
as bob 77 stop "$vm"
as bob 0 rpc call --json fly.v1.Edge/DropReleases '{"app":"private","subject":"ada"}'
releases_of bob private
expect_json '.releases == null'
releases_of ada private
expect_json '.releases | length == 1'

step "an app lists the launched VMs that reach it, and --open leaves it private in JSON"
launch_linked() { as "$1" 0 launch --name "$1-job" --link shop --region SIN --cores shared --memory 64MB --wait -- sleep 1000; }
# vm_entrances_are JSON
vm_entrances_are() {
    flyrpc apps show shop --json >"$out" 2>"$err" &&
        jq -e "[.audiences[] | select(.from_vm) | [.owner, .address, .direction]] | sort == $1" "$out" >/dev/null
}
launch_linked ada
launch_linked bob
wait_for 30 "the owner's VM" vm_entrances_are '[[null, "ada-job", "in"]]'
as ada 0 apps set shop --open --private
wait_for 30 "both VMs" vm_entrances_are '[[null, "ada-job", "in"], ["bob", "bob-job", "in"]]'
expect_json .private
as ada 0 apps show shop
expect_text "$out" "link from bob's VM bob-job: it reaches this app"
for user in ada bob; do as "$user" 0 destroy "$user-job"; done
wait_for 30 "the end of both links" vm_entrances_are '[]'

step "an admin lists the users"
as boss 0 token create --subject eve --scope read
as boss 0 users --json
expect_json 'map([.name, .apps, .shared_apps, (.tokens | map(.scope))]) ==
    [["ada", ["private", "shop"], [], []], ["bob", [], ["ada/shop"], []], ["carol", [], [], ["read"]],
     ["eve", [], [], ["read"]]]'

step "a removed collaborator has no access, and does not see where the code comes from"
as bob 0 rpc call --json fly.v1.Apps/Get '{"name":"shop"}'
expect_json '.status.app.current.source != null'
as ada 0 apps unshare shop bob
as bob 0 rpc call --json fly.v1.Apps/Get '{"name":"shop"}'
expect_json '.status.app.current | .number > 0 and .source == null'
vm_of --name shop
may_operate bob 77
deploy bob 64
expect_text "$err" "belongs to an app of the user ada"
as bob 64 secrets list shop

step "an app in the trash keeps its name until its entry is deleted"
as ada 0 apps destroy private
deploy bob 64 --name private
expect_text "$err" "in the trash of the user ada"
as bob 64 launch --name private --region SIN --cores 1 --memory 64MB -- sleep 1000
expect_text "$err" "in the trash of the user ada"
as ada 0 trash empty private
deploy bob 0 --name private
