#!/bin/bash
# A database that a replica has written outside any volume goes to the trash, and the command says how to keep it.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs umoci

call_s=$((10 * call_s))
scopes=regions,launch,run,read,destroy,exec
state=$tmp/one/state

trash_is() { flyrpc trash list --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
announced_id() { sed -n 's/.*outside any volume.*flyrpc trash restore //p' "$err"; }
has_vm_directories() { [ "$(find "$state/vms" -mindepth 1 -maxdepth 1 | wc -l)" = "$1" ]; }
has_host() { flyrpc machines --json 2>/dev/null </dev/null | jq -e 'any(.programs)' >/dev/null; }
# sql FILE STATEMENT - the process exits without a checkpoint, so new rows are only in the write-ahead log
sql() { expect_exit 0 flyrpc exec shop -- python3 -S sql.py "$@"; }

start_node one --host --host-cores 8 --region SIN
use one "$scopes"
bob=$(flyrpc token create --state "$state" --subject bob --scope "$scopes")
wait_for 60 "the host" has_host
mkdir "$tmp/shop"
echo 'worker: sleep 100000' >"$tmp/shop/Procfile"
cat >"$tmp/shop/sql.py" <<'PY'
import os, sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None)
db.execute("pragma journal_mode=wal")
db.execute("create table if not exists orders(item)")
print(*(row[0] for row in db.execute(sys.argv[2])), flush=True)
os._exit(0)
PY
python3 "$tmp/shop/sql.py" "$tmp/shop/shipped.db" 'pragma wal_checkpoint' >/dev/null

step "a database that came with the release is not reported"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-signal KILL
expect_exit 0 flyrpc apps share shop bob
expect_exit 0 flyrpc env set shop A=1
refuse_text "$err" "outside any volume"

step "a written one is announced, also to a collaborator, and returns with its log"
sql store "insert into orders values ('tea')"
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc env set shop A=2
expect_text "$err" "worker has written the database /app/store outside any volume"
id=$(announced_id)
wait_for 60 "the entry" trash_is "map([.id, .kind, .name, .detail]) == [[\"$id\", \"database\", \"shop\", \"/app/store\"]]"
expect_exit 0 flyrpc trash restore "$id" --name orders
expect_exit 0 flyrpc apps set shop --volume orders:/store
sql /store/store 'select item from orders'
expect_equal "$(cat "$out")" tea "the row"

step "a database in a volume is not reported, and a purge keeps nothing"
expect_exit 0 flyrpc env set shop A=3
refuse_text "$err" "outside any volume"
sql /data/other.sqlite "insert into orders values ('milk')"
expect_exit 0 flyrpc apps destroy shop --purge
refuse_text "$err" "outside any volume"
wait_for 60 "the replica's removal" has_vm_directories 0
wait_for 60 "an empty trash" trash_is 'length == 0'

step "an image's database directory keeps its owner, also if the keeper was killed and the node restarted"
base_tree "$tmp/store.tar.root" /bin/{sleep,mkdir}
pack_image "$tmp/store.tar" --config.cmd sleep --config.cmd 100000
expect_exit 0 flyrpc deploy "$tmp/store.tar" --name store --worker --memory 64MB --stop-signal KILL
expect_exit 0 flyrpc exec store -- sh -c 'mkdir -p pg/base; echo 15 >pg/PG_VERSION; echo rows >pg/base/1; echo x >other'
expect_exit 0 flyrpc stop store
kill -KILL "$(cat "$state"/vms/*/lock)"
stop_node one
start_node one --host --host-cores 8 --region SIN
wait_for 60 "the host" has_host
expect_exit 0 flyrpc scale store 0
expect_text "$err" "the database /data/pg/ outside any volume"
id=$(announced_id)
wait_for 60 "the entry" trash_is "map(select(.kind == \"database\").id) == [\"$id\"] and length == 2"
expect_exit 0 flyrpc trash restore "$id" --json
expect_json ".name == \"store-$id\""
flyrpc volume export "store-$id" </dev/null 2>"$err" >"$tmp/export.tar" || fail "cannot export: $(cat "$err")"
expect_equal "$(tar --numeric-owner -tvf "$tmp/export.tar" | awk '{print $2, $6}' | LC_ALL=C sort | xargs)" \
    "999/999 ./ 999/999 ./PG_VERSION 999/999 ./base/ 999/999 ./base/1" "the files"

step "destroying and restoring an app name its database"
expect_exit 0 flyrpc scale store 1
expect_exit 0 flyrpc exec store -- sh -c 'mkdir -p pg/base; echo 15 >pg/PG_VERSION; echo rows >pg/base/1'
expect_exit 0 flyrpc apps destroy store --json
expect_text "$err" "the database /data/pg/ outside any volume"
id=$(announced_id)
app=$(json_get .trash_id)
wait_for 60 "the entry" trash_is "any(.id == \"$id\")"
expect_exit 0 flyrpc trash restore "$app"
expect_text "$err" "To get it as a volume, run: flyrpc trash restore $id"

step "a new volume with the name of a removed one names the entry"
expect_exit 0 flyrpc volume remove orders --json
id=$(json_get .trash_id)
expect_exit 0 flyrpc apps set store --volume orders:/store
expect_text "$err" "the removed volume 'orders', which is in the trash: flyrpc trash restore $id"
