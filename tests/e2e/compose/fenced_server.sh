#!/bin/bash
# On a kernel without fanotify's permission events, a second database server cannot write either. The servers run under
# other names here, so that the keeper's kill cannot hide a missing fence.
# Labels: slow
# shellcheck disable=SC2016,SC2154
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/servers.sh"
needs "$postgres_bin/psql" redis-cli

data=/var/lib/postgresql/data
second="$postgres_bin/second"

# is_fenced NAME - in the service `tools`
is_fenced() { fly exec shop/tools -- cat /proc/mounts >"$out" 2>"$err" </dev/null && grep -qF "/$1 " "$out"; }
is_open() { ! is_fenced "$1" && grep -qF "$data" "$out"; }
accepts() { fly exec shop/db -- pg_isready -h 127.0.0.1 >"$out" 2>"$err" </dev/null; }
# expect_rows COUNT - after one more
expect_rows() {
    wait_for 120 "the server" accepts
    expect_exit 0 fly exec shop/db -- psql -qAt -c 'insert into t values (1)' -c 'select count(*) from t'
    expect_equal "$(cat "$out")" "$1" "the number of rows"
}
# expect_refusal COMMAND SERVICE
expect_refusal() {
    expect_exit 1 fly "$1" "shop/$2" -- entrypoint "$second"
    expect_text "$err" 'lock file "postmaster.pid"'
    expect_text "$err" "PostgreSQL already runs on these files"
}

step "the probe and doctor name the protection"
mkdir "$tmp/bin" "$tmp/shop"
printf '#!/bin/sh\nexec python3 "%s" "%s" "$@"\n' "$root/tests/e2e/lib/without_permission_events.py" \
    "$(command -v flynode)" >"$tmp/bin/flynode"
chmod +x "$tmp/bin/flynode"
PATH=$tmp/bin:$PATH
stack_hosts_up 1
expect_exit 0 at 1 flynode probe
expect_text "$err" "the kernel has no permission events"
doctor_knows() {
    fly doctor >"$out" 2>&1 </dev/null
    grep -qF "host1 has no permission events" "$out"
}
wait_for 60 "doctor to name the host" doctor_knows

postgres_tree_from_debian
image_add /usr/bin/redis-cli
cp /usr/bin/redis-check-rdb "$tree/usr/bin/redis-server"
ln -s redis-server "$tree/usr/bin/second-redis"
ln -s postgres "$tree$second"
push_postgres_tree servers:1 "$postgres_bin"
cat >"$tmp/shop/compose.yaml" <<YAML
volumes: {data: {}, cache: {}, late: {}}
services:
  db:
    image: servers:1
    environment: {POSTGRES_USER: app, POSTGRES_DB: app, POSTGRES_PASSWORD: x, PGUSER: app, PGDATA: $data/1/main}
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1], start_period: 5m, interval: 2s}
    volumes: ["data:$data"]
  cache:
    image: servers:1
    entrypoint: [redis-server, --dir, /cache, --appendonly, "yes"]
    healthcheck: {test: [CMD, redis-cli, ping], start_period: 5m, interval: 2s}
    volumes: ["cache:/cache"]
  late:
    image: servers:1
    entrypoint: [redis-server, --dir, /late]
    healthcheck: {test: [CMD, redis-cli, ping], start_period: 5m, interval: 2s}
    volumes: ["late:/late"]
  tools:
    image: servers:1
    entrypoint: [sleep, "10000"]
    init: true
    environment: {PGDATA: $data/1/main}
    depends_on: {db: {condition: service_healthy}, cache: {condition: service_healthy}}
    volumes: ["data:$data", "cache:/cache", "late:/late"]
YAML
stack_deploy "$tmp/shop"
expect_exit 0 fly exec shop/db -- psql -c 'create table t (n int)'
refuse_text "$err" "already runs"

step "a temporary replica cannot start a server, but other programs read and write the files"
expect_refusal run db
expect_text "$err" "could not remove old lock file"
expect_exit 0 fly run shop/db -- sh -ec 'cat $PGDATA/postmaster.pid >$PGDATA/note; chown 999 $PGDATA/*
    PGPASSWORD=x psql -h db -c "table t"'
expect_rows 1

step "a second Redis can neither append nor replace the snapshot, which the first one still can"
expect_exit 1 fly run shop/cache -- second-redis --dir /cache --appendonly yes
expect_text "$out" "Read-only file system"
for _ in 1 2; do
    expect_exit 0 fly exec shop/cache -- redis-cli save
    expect_text "$out" OK
    wait_for 60 "the fence of the new snapshot" is_fenced dump.rdb
done
expect_exit 0 fly exec shop/tools -- sh -c 'second-redis --dir /cache & until redis-cli ping; do sleep 1; done
    redis-cli save; redis-cli shutdown nosave; wait'
expect_text "$out" "Device or resource busy"

step "a command finds the fence also around data that is newer than its VM"
is_open late/dump.rdb || fail "the data is older than the VM"
expect_exit 0 fly exec shop/late -- redis-cli save
is_fenced late/dump.rdb || fail "the new data has no fence"

step "the fence follows a restart of the server"
expect_exit 0 fly restart shop/db --wait
expect_rows 2
wait_for 60 "the fence of the new lock file" is_fenced postmaster.pid
expect_refusal exec tools
expect_rows 3

step "the fence ends with the server"
expect_exit 0 fly stop shop/cache --wait
wait_for 60 "the end of the fence" is_open appendonlydir
