#!/bin/bash
# On one host, protection is stored but cannot take effect, and every command says so. It outlasts deploys, a rollback
# and the trash, and a collaborator cannot end it. protect_failover.sh has three hosts.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

scopes=regions,launch,run,read,destroy,exec
deploy() { flyrpc deploy "$tmp/shop" --worker --volume data:/v:20MB "$@" -- sleep 1000; }
expect_app() {
    expect_exit 0 flyrpc apps show shop --json
    expect_json "$1"
}
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }

mkdir "$tmp/shop"
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges "$scopes" one
wait_for 60 "the host" has_host

step "bad input changes nothing"
expect_exit 64 flyrpc protect shop --interval 1ms
expect_exit 64 flyrpc protect shop --off --failover 20s
run flyrpc protect shop
expect_text "$err" "there is no app with this name"
echo 'protect = "yes"' >"$tmp/shop/flylight.toml"
expect_exit 64 deploy
expect_text "$err" "protect must be true or false"

step "flylight.toml asks for protection"
echo 'protect = true' >"$tmp/shop/flylight.toml"
expect_exit 0 deploy
expect_text "$err" "no other host can keep a standby of volume data"
expect_app '.protection.failover_s == 15 and .host_loss.survives == false'
expect_exit 75 flyrpc protect shop --interval 5s
expect_text "$err" "would not survive yet"
expect_exit 1 flyrpc doctor
expect_text "$out" "shop is protected, but its volume data has no standby"

step "it outlasts a deploy without the key, a rollback and the trash"
echo '# nothing' >"$tmp/shop/flylight.toml"
expect_exit 0 deploy
expect_exit 0 flyrpc rollback shop
expect_exit 0 flyrpc apps destroy shop
expect_exit 0 flyrpc trash restore shop
expect_app '.protection.interval_ms == 5000'

step "only the owner ends it"
expect_exit 0 flyrpc apps share shop ci
ci=$(flyrpc token create --state "$tmp/one/state" --subject ci --scope "$scopes")
FLYRPC_TOKEN=$ci expect_exit 77 flyrpc protect shop --off
expect_exit 0 flyrpc protect shop --off --json
expect_json '.protection == null and .host_loss.cause == "volume data has no standby"'

step "deploy --protect protects the app again, also if the release is unchanged"
expect_exit 0 deploy --protect
expect_text "$err" "no other host can keep a standby of volume data"
expect_app '.protection.failover_s == 15'
expect_exit 64 deploy --unset protect
expect_text "$err" "flyrpc protect APP --off"

step "without a quorum, --sync is refused, and a deploy stores the setting"
expect_exit 75 flyrpc protect shop --sync
expect_text "$err" "--sync needs a quorum"
expect_app '.protection.sync != true'
echo 'protect_sync = true' >"$tmp/shop/flylight.toml"
expect_exit 0 deploy
expect_text "$err" "would not survive"
expect_app '.protection.sync and .host_loss.sync == "stale"'
echo 'protect_sync = false' >"$tmp/shop/flylight.toml"
expect_exit 0 deploy
expect_text "$err" "shop stays synchronous"
