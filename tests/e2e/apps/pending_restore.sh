#!/bin/bash
# The trash and backups keep an app that has only a failed deploy. Such an app hides no other, and blocks no restore.
# Labels: slow no-asan
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

needs restic
call_s=$((3 * call_s))
scopes=regions,launch,run,read,destroy,exec
cluster_init a --region SIN
start_member a --host
use_edges "$scopes" a
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --subject ada --scope "$scopes")
bob_token=$(flyrpc token create --state "$tmp/a/state" --subject bob --scope "$scopes")
admin_token=$(flyrpc token create --state "$tmp/a/state" --subject boss --scope "$scopes,admin")
bob() { FLYRPC_TOKEN=$bob_token "$@"; }
admin() { FLYRPC_TOKEN=$admin_token "$@"; }
mkdir "$tmp/app"
echo 'worker: test -n "$KEY" && exec sleep 1000' >"$tmp/app/Procfile"
fail_deploy() { expect_exit 1 flyrpc deploy "$tmp/app" --name "$1"; }
# app_is NAME CONDITION
app_is() { expect_exit 0 flyrpc apps --all --json && expect_json "any(.name == \"$1\" and $2)"; }
only_failed='.state == "pending" and (.holds_name | not)'
destroy() { expect_exit 0 flyrpc apps destroy "$1" --json && entry=$(json_get .trash_id); }

step "the trash keeps an app without values, and holds only a name that the app held"
bob fail_deploy shop
bob destroy shop
failed_entry=$entry
expect_exit 0 flyrpc apps create shop
destroy shop
bob expect_exit 64 flyrpc apps create shop
expect_exit 0 flyrpc trash restore "$entry"
app_is shop .created
expect_exit 0 flyrpc apps destroy shop --purge
bob expect_exit 0 flyrpc trash restore "$failed_entry"
bob app_is shop "$only_failed"
bob fail_deploy shop
admin expect_exit 0 flyrpc trash list --json
expect_json '. == []'

step "a backup keeps it, also under a name that another user has taken"
expect_exit 0 flyrpc deploy "$tmp/app" --name shop --env KEY=released --min-uptime 1s
fail_deploy twin
expect_exit 0 flyrpc env set twin KEY=first
expect_exit 1 flyrpc deploy "$tmp/app" --name hidden --private
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/backups" hush-restic
RESTIC_PASSWORD=hush-restic admin expect_exit 0 flyrpc backup setup "$tmp/backups"
is_idle() { admin run flyrpc backup status --json && jq -e '.running_on | not' "$out" >/dev/null; }
wait_for 120 "the first backup" is_idle
admin expect_exit 0 flyrpc backup now
admin expect_exit 0 flyrpc apps destroy shop --owner bob --purge
expect_exit 0 flyrpc apps destroy shop --purge
expect_exit 0 flyrpc apps destroy hidden --purge
admin expect_exit 0 flyrpc backup restore
expect_exit 0 flyrpc deploy "$tmp/app" --name hidden --plan
expect_text "$out" "--private of the failed deploy"
bob app_is shop "$only_failed"
app_is shop '.state != "pending"'

step "such an app returns alone too, although its name is taken"
admin expect_exit 0 flyrpc apps destroy shop --owner bob --purge
admin expect_exit 0 flyrpc backup restore --app shop --owner bob
bob app_is shop "$only_failed"

step "a newer backup without a release does not hide the release, which replaces saved values unasked"
expect_exit 0 flyrpc apps destroy shop --purge
fail_deploy shop
expect_exit 0 flyrpc env set shop KEY=saved
admin expect_exit 0 flyrpc backup now
admin expect_exit 0 flyrpc backup restore --app shop
expect_text "$err" "loses its present variables"
expect_exit 0 flyrpc env list shop
expect_text "$out" released
has_trash() { run flyrpc trash list --json && entry=$(jq -er '.[] | select(.kind == "app").id' "$out"); }
wait_for 60 "the replaced values in the trash" has_trash
values_entry=$entry
destroy shop
expect_exit 0 flyrpc trash restore "$values_entry"
expect_exit 0 flyrpc trash restore "$entry" # this release replaces the values too
wait_for 60 "the values in the trash again" has_trash
expect_exit 0 flyrpc apps destroy shop --purge
expect_exit 0 flyrpc trash restore "$entry"
expect_exit 0 flyrpc env list shop
expect_text "$out" saved
expect_exit 0 flyrpc apps destroy shop --purge

# Under 0.16.0, both users could simply save their values. Today only a restore leads to this state.
step "two users with values under one name reach their own, and the one who gives up does not block the other"
expect_exit 0 flyrpc apps destroy twin --purge
bob fail_deploy twin
bob expect_exit 0 flyrpc env set twin KEY=second
admin expect_exit 0 flyrpc backup restore --app twin
expect_exit 0 flyrpc env list twin
expect_text "$out" first
destroy twin
expect_json '.trash_id != null'
bob expect_exit 0 flyrpc deploy "$tmp/app" --name twin --min-uptime 1s
bob expect_exit 0 flyrpc exec twin -- printenv KEY
expect_text "$out" second

step "restored values take the name neither from a release in the same backup, nor from a created app"
expect_exit 0 flyrpc trash empty "$entry" --yes
admin expect_exit 0 flyrpc backup restore --app twin
admin expect_exit 0 flyrpc backup now
expect_exit 0 flyrpc apps destroy twin --purge
bob expect_exit 0 flyrpc apps destroy twin --purge
admin expect_exit 0 flyrpc backup restore
bob app_is twin '.owner == "bob" and .state != "pending"'
expect_exit 0 flyrpc apps destroy twin --purge
bob expect_exit 0 flyrpc apps destroy twin --purge
bob expect_exit 0 flyrpc apps create twin
admin expect_exit 0 flyrpc backup restore --app twin --owner ada
expect_exit 64 flyrpc deploy "$tmp/app" --name twin
expect_text "$err" "the user bob"

step "a restore does not replace an app that is created while it verifies the backup"
expect_exit 0 flyrpc deploy "$tmp/app" --name shop --env KEY=released --min-uptime 1s
admin expect_exit 0 flyrpc backup now
expect_exit 0 flyrpc apps destroy shop --purge
cat >"$tmp/tools/restic" <<SH
#!/bin/sh
case "\$*" in
*dump*app.ada.shop*) touch "$tmp/verifies"; until [ -e "$tmp/go-on" ]; do sleep 0.1; done ;;
esac
exec /usr/bin/restic "\$@"
SH
chmod +x "$tmp/tools/restic"
admin flyrpc backup restore --app shop >"$tmp/restore.log" 2>&1 </dev/null &
restore=$!
wait_for 120 "the verification" test -e "$tmp/verifies"
expect_exit 0 flyrpc apps create shop
touch "$tmp/go-on"
! wait "$restore" || fail "the restore replaced the new app"
expect_text "$tmp/restore.log" "app shop was created while"
app_is shop '.state == "pending"'
