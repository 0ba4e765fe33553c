#!/bin/bash
# On one node: a repeated setup keeps the settings, restic's chatter is no failure, a restore keeps today's access and
# sizes, and a restore that breaks off between two volumes never lets the app run on both.
# Labels: cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
needs restic

call_s=$((5 * call_s))
repository=$tmp/repository

# This restic always prints to stderr. While $tmp/trap exists, its second reading of that volume, which follows the
# verification, runs the trap's command.
cat >"$tmp/tools/restic" <<SH
#!/bin/sh
echo 'subprocess ssh: Could not chdir to home directory: No such file or directory' >&2
if [ -e "$tmp/trap" ] && read -r volume action <"$tmp/trap"; then
    case "\$*" in *dump*/volume.*."\$volume") mkdir "$tmp/verified" 2>/dev/null || eval "\$action" ;; esac
fi
exec $(command -v restic) "\$@"
SH
chmod +x "$tmp/tools/restic"

refused() {
    local words=$1
    shift
    run "$@"
    [ "$code" -ne 0 ] || fail "this succeeded: $*"
    expect_text "$err" "$words"
}
# breaks VOLUME ACTION EXIT-CODE OPTION... - a restore that does not get this volume
breaks() {
    echo "$1 $2" >"$tmp/trap"
    expect_exit "$3" flyrpc backup restore --app shop "${@:4}"
    rm -r "$tmp/trap" "$tmp/verified"
}
days_are() { [ "$(flyrpc exec shop -- cat /var/a/day /var/b/day 2>"$err" </dev/null | xargs)" = "$1" ]; }
expect_days() { wait_for 60 "the volumes to hold '$1'" days_are "$1"; }
write_day() { expect_exit 0 flyrpc exec shop -- sh -c "echo $1 | tee /var/a/day >/var/b/day"; }
deploy() { flyrpc deploy "$tmp/shop" --volume "a:/var/a${1:-}" --volume b:/var/b:20MB; }
keeps() {
    expect_exit 0 flyrpc backup status --json
    expect_json ".settings | [.interval_s, .keep.last, .keep.daily, .keep.weekly, .stored] == $1"
}

step "an app with two volumes"
cluster_init a --region SIN
take_vm_ports
start_member a --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
wait_for 30 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'
mkdir "$tmp/shop"
echo 'worker: exec sleep 100000' >"$tmp/shop/Procfile"
export -f deploy
export tmp
expect_exit 0 bash -c 'deploy :20MB'
expect_exit 0 flyrpc apps share shop bob

step "a setup changes only what it mentions, also after backups were off"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$repository" staple
RESTIC_PASSWORD=staple expect_exit 0 flyrpc backup setup "$repository" --keep-last 30 --keep-daily 0 --every 2d
expect_exit 0 flyrpc backup off
RESTIC_PASSWORD=staple RESTIC_PACK_SIZE=8 expect_exit 0 flyrpc backup setup "$repository" --keep-weekly 1
keeps '[172800, 30, 0, 1, ["password", "RESTIC_PACK_SIZE=8"]]'
expect_exit 0 flyrpc backup setup --every 6h
expect_text "$out" "last 30, daily 0, weekly 1, monthly 6"
keeps '[21600, 30, 0, 1, ["password", "RESTIC_PACK_SIZE=8"]]'
expect_exit 64 flyrpc backup setup "$tmp/another"

step "backups name what they skip"
write_day monday
expect_exit 0 flyrpc backup now --json
expect_json '.skipped == []'
monday=$(json_get .backup)
write_day tuesday
expect_exit 0 flyrpc volume snapshot a
expect_exit 0 flyrpc launch --region SIN --cores shared --memory 64MB --name loose --json -- sleep 100000
loose=$(json_get .id)
expect_exit 0 flyrpc backup now --json
tuesday=$(json_get .backup)
expect_exit 0 flyrpc backup status
expect_text "$out" "the snapshots of volume a"
expect_text "$out" "VM loose ($loose) of admin"
expect_exit 0 flyrpc destroy "$loose"
expect_exit 0 flyrpc backup list --from "$monday" --json
snapshot=$(json_get '.contents[] | select(.name == "a") | .snapshot')
RESTIC_PASSWORD=staple expect_exit 0 restic --no-cache -r "$repository" dump "$snapshot" /volume.admin.a

step "a restore that has changed nothing starts the app again"
expect_exit 0 flyrpc apps unshare shop bob
expect_exit 0 flyrpc apps share shop eve
expect_exit 0 bash -c 'deploy :40MB'
write_day friday
expect_exit 0 flyrpc exec shop -- sh -c 'mkdir pages; echo note >pages/a'
breaks a 'exit 1' 1 --from "$monday" --yes
expect_days "friday friday"

step "after a killed restore, the app cannot start, and backups keep its last good copy"
breaks b 'kill -KILL $PPID; exit 1' 75 --from "$monday" --yes
stop_node a
start_member a --host --vm-ports "$vm_ports"
wait_for 30 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'
for command in "flyrpc start shop" "flyrpc scale shop 1" deploy; do
    refused "has not finished" bash -c "$command"
done
refused "would mix two backups" flyrpc backup restore --app shop --from "$tuesday" --skip-existing
refused "would mix two backups" flyrpc backup restore --volume b --from "$tuesday" --yes
expect_exit 0 flyrpc backup setup --keep-last 1 --keep-weekly 0 --keep-monthly 0
expect_text "$err" "deletes at least 1"
refused "partial" flyrpc backup now
run flyrpc doctor
expect_text "$out" "the restore of shop from backup $monday has not finished"

step "the restore continues with its own backup, and keeps today's access and sizes"
expect_exit 0 flyrpc backup restore --app shop --skip-existing --json
expect_json ".backup == \"$monday\" and .restored == [\"volume b of admin\", \"app shop of admin\"]"
expect_json '.notes | any(startswith("bob was a collaborator"))'
expect_json 'any(.change_summary[]; .app == "shop" and .kind == "file" and .name == "/app/pages")'
expect_text "$err" "flyrpc apps keep shop --from"
expect_days "monday monday"
expect_exit 0 flyrpc apps share shop
expect_text "$out" eve
refuse_text "$out" bob
expect_exit 0 flyrpc volume list --json
expect_json 'any(.name == "a" and .size_bytes >= 39000000)'
expect_exit 0 flyrpc secrets set shop KEY=new

step "a destroyed app is protected too, until the user abandons the restore"
expect_exit 0 flyrpc apps destroy shop
wait_for 60 "the replica to end" sh -c 'flyrpc list --json | jq -e "length == 0" >/dev/null'
breaks b 'exit 1' 1 --from "$tuesday" --yes
refused "has not finished" bash -c deploy
expect_exit 0 flyrpc backup restore --app shop --abandon --json
expect_json '.written == ["a"] and .pending == ["b"]'
expect_exit 0 flyrpc backup restore --app shop --from "$tuesday" --yes
expect_days "tuesday tuesday"
expect_exit 0 flyrpc apps share shop
refuse_text "$out" bob

step "a snapshot that restic cannot read prevents a guess at the newest backup"
file=$(echo "$repository/snapshots/$tuesday"*)
chmod u+w "$file"
echo damage >>"$file"
rm -r "$tmp/a/state/backup-cache"
refused "its newest backup may be unreadable" flyrpc backup restore --app shop --yes
