#!/bin/bash
# `doctor` names the programs whose keepers or trackers are older than the previous release, and its commands replace
# those processes.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/patched.sh"
needs qemu-storage-daemon

# has_fixes FIX... - doctor has exactly these for keepers
# shellcheck disable=SC2120
has_fixes() {
    run at 1 flyrpc doctor --json
    [ "$(jq -rs 'flatten[] | select(.code | endswith("keeper_outdated")) | .mend' "$out" | sort)" = "$(printf '%s\n' "$@" | sort)" ]
}
deploy() { expect_exit 0 fly deploy "$tmp/app" --worker --stop-timeout 1s --name "$@"; }

mkdir "$tmp/app" "$tmp/bin"
echo 'web: sleep 100000' >"$tmp/app/Procfile"
ln -s "$FLY_BIN"/fly* "$tmp/bin"
patch_program flynode # a node runs the programs that are beside its own file
patch_program flyvolume "$own_release" 0.18.0
PATH=$tmp/bin:$PATH
app_hosts_up 2

step "keepers of this release, and of the previous one"
deploy notes --volume rows:/data:20MB
IFS=. read -r _ minor _ <<<"$own_release"
patch_program flykeeper "$own_release" "0.$((minor - 1)).0"
deploy previous
has_fixes || fail "doctor names a keeper that is recent enough"

step "older keepers, with and without a recorded release, and an older tracker"
patch_program flykeeper "$own_release" 0.18.0
deploy shop --count 2
patch_program flykeeper "$own_release" ""
expect_exit 0 fly launch --region SIN --cores shared --memory 32MB --stop-timeout 1s --wait --json -- sleep 100000
plain=$(json_get .id)
patch_program flykeeper
expect_exit 0 fly volume standby rows
patch_program flyvolume
fixes=("flyrpc restart shop" "flyrpc restart $plain" "flyrpc volume move rows --subject ada")
wait_for 30 "the findings" has_fixes "${fixes[@]}"
expect_equal "$code" 1 "the exit code of doctor"

step "a request that such a keeper does not know names the restart"
patch_program flykeeper "$own_release" 0.18.0 exec_with exec_lost
expect_exit 0 fly launch --region SIN --cores shared --memory 32MB --stop-timeout 1s --wait --json -- sleep 100000
lacking=$(json_get .id)
patch_program flykeeper
run fly exec -u root "$lacking" -- true
expect_text "$err" "the VM's keeper is too old: replace it with 'flyrpc restart'"
expect_exit 0 fly exec "$lacking" -- true
expect_exit 0 fly destroy "$lacking"

step "only an admin sees them"
expect_exit 77 fly rpc call fly.v1.Upgrade/OldProcesses '{}'
run fly doctor
refuse_text "$out" keeper

step "the commands replace them"
for fix in "${fixes[@]}"; do
    read -ra words <<<"$fix"
    expect_exit 0 at 1 "${words[@]}" --timeout 3m
done
wait_for 60 "the findings to go" has_fixes
expect_exit 0 fly ps --json shop
expect_json 'map(.state) == ["started", "started"]'
