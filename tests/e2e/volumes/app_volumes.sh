#!/bin/bash
# An app's writes reach its volumes, no start script erases them, and one-off commands share them with the running app.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

app=$tmp/shop
small=(--memory 100MB --disk 20MB)
# prints TEXT ARGUMENT... - flyrpc succeeds with this output
prints() {
    expect_exit 0 flyrpc "${@:2}"
    expect_equal "$(cat "$out")" "$1" "the output of flyrpc ${*:2}"
}
launch() {
    expect_exit 0 flyrpc launch --json --region SIN --cores 1 "${small[@]}" "$@"
    vm=$(json_get .id)
}
deploy() {
    expect_exit 0 flyrpc deploy "$app" "${small[@]}" --env "ROUND=$1" --volume db:/app/var/db:rw:20MB \
        --volume home:/data:10MB --volume assets:/app/assets:10MB:ro
    expect_exit 0 flyrpc status --json shop
    vm=$(json_get .id)
}
has_file() { flyrpc exec "$vm" -- test -e "$1" >"$out" 2>"$err" </dev/null; }

cluster_init one --region SIN
start_member one --host --host-cores 12
use_edges regions,launch,run,read,destroy,exec one
mkdir -p "$app/assets"
cat >"$app/Procfile" <<'TEXT'
release: python3 db.py release$RELEASE_COMMAND
web: test -d var/db && python3 web.py
TEXT
cat >"$app/db.py" <<'PYTHON'
import sqlite3, sys
db = sqlite3.connect("var/db/shop.db", timeout=60, isolation_level=None)
db.executescript("pragma journal_mode=wal; create table if not exists events(name)")
def add(name): db.execute("insert into events values (?)", (name,))
for name in sys.argv[1:]: add(name)
print(*(name for name, in db.execute("select name from events")))
PYTHON
cat >"$app/web.py" <<'PYTHON'
import db, fcntl, signal, socket, sys
lock = open("/app/var/db/lock", "w")
fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
signal.signal(signal.SIGTERM, lambda *_: sys.exit(db.add("stop")))
db.add("start")
server = socket.create_server(("", 8080))
while True: server.accept()[0].close()
PYTHON

step "a volume that would hide the code is refused"
for path in /app /data/flylight /data/flylight/app; do
    expect_exit 64 flyrpc deploy "$app" --volume "db:$path"
    expect_text "$err" "would hide the app's code"
done

step "the first release command, the app and a one-off command share a database and its locks"
deploy 1
prints "release1 start run" run shop -- sh -c '! flock -n var/db/lock true && python3 db.py run && rm web.py'
has_file /data/flylight/app/web.py || fail "the one-off command removed the app's code"
expect_exit 1 flyrpc exec "$vm" -- touch /app/assets/new /data/flylight/app/assets/new
expect_equal "$(grep -c Read-only "$err")" 2 "refused writes"

step "a deploy and a snapshot work while a one-off command runs"
flyrpc run shop -- sh -c 'touch /data/began; until [ -e /data/end ]; do sleep 0.2; done' >/dev/null 2>&1 </dev/null &
console=$!
wait_for 60 "the one-off command" has_file /data/began
deploy 2
volume=$(echo "$tmp"/one/state/volumes/*/db)
expect_equal "$(losetup -j "$volume/disk" | wc -l)" 1 "loop devices of the volume"
expect_exit 0 flyrpc volume snapshot db
expect_exit 0 e2fsck -fn "$volume/snapshot-1"
expect_exit 0 flyrpc exec "$vm" -- touch /data/end
wait "$console" || fail "the one-off command failed"

step "a one-off command sees the volume of a stopped app"
expect_exit 0 flyrpc stop "$vm"
settles '.state == "VM_STATE_STOPPED"'
prints "release1 start run release1 stop start stop" run shop -- python3 db.py
expect_exit 0 flyrpc apps destroy shop

step "the start script of 0.12.0 erases nothing"
# shellcheck disable=SC2016
old='d=/data/flylight; if [ "$(cat $d/vm 2>/dev/null)" != "$FLY_VM" ]; then rm -rf $d && mkdir $d $d/bin && '\
'cp -R /app $d/app && chmod -R u+w $d/app && cd $d/app && echo "$FLY_VM" >$d/vm || exit 1; fi; cd $d/app; '
launch --wait --dir "$app" --stop-timeout 10m --volume db:/data/flylight/app/var/db --volume home:/data:ro \
    --volume assets:/app/var/db/inner -- \
    sh -c "$old trap '' TERM; python3 db.py old; until [ -e /data/flylight/end ]; do sleep 0.2; done; echo last >var/db/word"
wait_for 60 "the rows" log_has "start stop old"

step "the next VM waits for a destroyed VM that is still stopping"
keeper=$(cat "$(vms_of one)/$vm/lock")
expect_exit 0 flyrpc destroy "$vm"
launch --dir "$app" --volume db:/app/new -- sleep 100000
wait_for 60 "the reason for the wait" log_has "waiting for volume /app/new"
touch "/proc/$keeper/cwd/data/flylight/end"
settles '.state == "VM_STATE_STARTED"'
prints last exec "$vm" -- cat new/word

step "the last VM leaves a cleanly unmounted file system"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "all VMs to end" nothing_left one
expect_exit 0 flock -w 60 "$volume/disk" dumpe2fs -h "$volume/disk"
! grep -q needs_recovery "$out" || fail "the journal needs recovery"
stop_node one
