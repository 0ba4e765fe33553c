#!/bin/bash
# The webhook and the backup settings reach every key holder and no other node, and replace a holder's damaged files.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs restic

at() { FLYRPC_ADDR=127.0.0.1:${node_port[$1]} flyrpc "${@:2}"; }
# stores NODE FILE TEXT
stores() { grep -qaF "$3" "$tmp/$1/state/$2" 2>/dev/null; }
# until_ready COMMAND... - a node refuses backup commands until it has heard from the other holders
until_ready() { run "$@" && [ "$code" -eq 0 ]; }
free_port
hook=http://127.0.0.1:$port

cluster_init a --roles-for-join peer,edge,admit
start_member a
cluster_join b
start_member b
cluster_join c --roles peer,edge
start_member c
use_edges admin,read a
wait_for 30 "all members" members_are alive a b c
wait_for 60 "the first holder" until_ready at a backup status
wait_for 60 "the second holder" until_ready at b backup status

step "a change on either holder reaches the other"
expect_exit 0 at a notify set "$hook/first"
wait_for 30 "the webhook on b" stores b webhook "$hook/first"
expect_exit 0 at b notify set "$hook/second"
wait_for 30 "the webhook on a" stores a webhook "$hook/second"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
RESTIC_PASSWORD=staple expect_exit 0 at b backup setup "$tmp/repository"
wait_for 30 "the backup settings on a" stores a backups staple

step "a holder sets damaged files aside and fetches the records"
stop_node b
for file in webhook backups; do
    printf x >>"$tmp/b/state/$file"
done
start_member b
expect_text "$tmp/b/log" webhook.not_read
expect_text "$tmp/b/log" backup.not_read
stores b webhook.damaged "$hook/second" || fail "the damaged webhook file was not kept"
stores b backups.damaged staple || fail "the damaged backups file was not kept"
wait_for 60 "the webhook on b" stores b webhook "$hook/second"
wait_for 60 "the backup settings on b" stores b backups staple

step "a node gets the records only with the keys"
for file in webhook backups; do
    [ ! -e "$tmp/c/state/$file" ] || fail "$file is on a node without the keys"
done
expect_exit 0 flyrpc keys share c
wait_for 60 "the webhook on c" stores c webhook "$hook/second"
wait_for 60 "the backup settings on c" stores c backups staple
for name in c b a; do
    stop_node "$name"
done
