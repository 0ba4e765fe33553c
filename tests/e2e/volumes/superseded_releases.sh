#!/bin/bash
# A host that is short of space deletes superseded releases, and keeps its trash and what a rollback needs.
# Labels: slow
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

call_s=$((10 * call_s))

deploy() {
    head -c 60000000 <(yes "$1") >"$tmp/model/weights"
    expect_exit 0 flyrpc deploy "$tmp/model" --memory 64MB --stop-signal KILL --min-uptime 1s
}
prunes_a_release() { flyrpc images prune --json </dev/null | jq -e '.freed_bytes >= 60000000' >/dev/null; }

is_deleted() { ! compgen -G "$tmp/one/state/folders/new-unused-*" >/dev/null; }
# tool_finds BYTES - an entry's directory is as deep as that of a volume, in which the agent starts the tool
tool_finds() { env -C "$tmp/one/state/volumes/.trash/$entry" flylayer volume need-space "$1" >"$out" 2>"$err"; }

mkdir "$tmp/one" "$tmp/model" "$tmp/bin"
cat >"$tmp/bin/rm" <<SH
#!/bin/sh
case "\$*" in *new-unused-*) while [ -e "$tmp/slow-disk" ]; do sleep 0.2; done ;; esac
exec /bin/rm "\$@"
SH
chmod +x "$tmp/bin/rm"
PATH=$tmp/bin:$PATH
small_disk "$tmp/one" 900M || skip "nothing can be mounted here"
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec,admin one
echo 'worker: sleep 100000' >"$tmp/model/Procfile"
expect_exit 0 flyrpc deploy "$tmp/model" --name old --memory 64MB --stop-signal KILL --volume notes:/notes:20MB
expect_exit 0 flyrpc exec old -- sh -c 'echo note >/notes/a'
expect_exit 0 flyrpc apps destroy old --yes
expect_exit 0 flyrpc volume remove notes --yes --json
entry=$(json_get .trash_id)

step "prune frees a superseded release, and the agent works while the disk deletes it"
touch "$tmp/slow-disk"
for number in 1 2 3 4; do deploy "$number"; done
wait_for 60 "the first release to be pruned" prunes_a_release
expect_exit 0 flyrpc restart model --wait
! is_deleted || fail "the deletion was not slow"
rm "$tmp/slow-disk"
wait_for 60 "the deletion" is_deleted

step "a tool that lacks space gets that of a superseded release"
spare=$(($(stat -f -c '%a * %S' "$tmp/one") - (256 << 20)))
deploy 5
wait_for 60 "the space" tool_finds $((spare - 25000000))

step "more releases than the disk holds"
for number in {6..17}; do deploy "$number"; done
expect_exit 0 flyrpc rollback model 15
expect_exit 0 flyrpc exec model -- head -n 1 weights
expect_equal "$(cat "$out")" 15 "the release's file"
expect_exit 0 flyrpc trash restore old
expect_exit 0 flyrpc exec old -- cat /notes/a
for app in old model; do expect_exit 0 flyrpc apps destroy "$app" --purge; done
stop_node one
