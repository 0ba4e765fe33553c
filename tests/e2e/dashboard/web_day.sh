#!/bin/bash
# A day without a command line, in Chromium at 390 px and by keyboard: upload a project, add PostgreSQL, use psql in the
# terminal, edit and redeploy, add a domain, take a backup, and restore a copy. A local registry stands in for Docker Hub,
# and its images have Debian's PostgreSQL. The script has its own network.
# Labels: long
# shellcheck disable=SC2154
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/official_images.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs restic "$postgres_bin/psql"

step "images for the database and the app"
ip link set lo up
ip addr add 10.9.0.1/32 dev lo
mirror_registries vfs
mount --bind "$HOME/.config/containers/registries.conf" /etc/containers/registries.conf # an edge reads only this one
tree=$tmp/image
shell_tree "$tree" chown chmod id setpriv sleep sync
unpack_into "$tree" postgresql-15 busybox-static
rm -rf "$tree/usr/lib/postgresql/$postgres_version"/lib/{bitcode,llvmjit*}
cp -L -t "$tree$postgres_bin" "$postgres_bin"/{pg_isready,psql}
add_libraries "$tree" "$tree$postgres_bin"/{initdb,pg_isready,postgres,psql}
echo 'postgres:x:999:999::/:/bin/sh' >>"$tree/etc/passwd"
install -d -m 1777 "$tree"/{var/run/postgresql,usr/share/zoneinfo}
cat >"$tree/usr/local/bin/entrypoint" <<'SH'
#!/bin/sh -e
if [ "$(id -u)" = 0 ]; then
    chown 999 "$PGDATA"
    chmod 700 "$PGDATA"
    exec setpriv --reuid 999 --regid 999 --clear-groups "$0" "$@"
fi
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb --username "$POSTGRES_USER" --pwfile /tmp/password --auth trust --no-sync
    echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
    echo "create database $POSTGRES_DB" | postgres --single postgres
fi
exec "$@" -h '*'
SH
chmod +x "$tree/usr/local/bin/entrypoint"
search=(--config.env "PATH=/usr/local/bin:/usr/bin:$postgres_bin" --config.env PSQL_PAGER=)
push_tree "$tree" "library/$(flyrpc add postgres --print-compose | sed -n 's/^ *image: //p')" "${search[@]}" \
    --config.entrypoint entrypoint --config.cmd postgres --config.exposedports 5432/tcp --config.stopsignal SIGINT
push_tree "$tree" library/tools:1 "${search[@]}"
# shellcheck disable=SC2016
push_tree "$tree" library/notes:1 "${search[@]}" --config.exposedports 80/tcp --config.cmd sh --config.cmd -ec \
    --config.cmd 'psql "${DATABASE_URL:?}?sslmode=require" -tAc "select $SUM" >/tmp/index.html; busybox httpd -f -h /tmp'

step "a project on the user's computer"
export DASH_DIRECTORY=$tmp/shop
mkdir -p "$DASH_DIRECTORY"/{.git,bin,node_modules}
touch "$DASH_DIRECTORY"/{.git/HEAD,node_modules/index.js}
cat >"$DASH_DIRECTORY/compose.yaml" <<'YAML'
services:
  web:
    image: tools:1
    init: true
    command: [/app/start]
    ports: ["8080:80"]
    volumes: ["./bin:/app:ro"]
    environment:
      GREETING: Hello
      SHOP: ${SHOP}
YAML
echo 'SHOP=Corner shop' >"$DASH_DIRECTORY/.env"
cat >"$DASH_DIRECTORY/bin/start" <<'SH'
#!/bin/sh
echo "$GREETING from $SHOP: $(psql "${DATABASE_URL:-none}" -tAc 'select item from orders')" >/tmp/index.html
exec busybox httpd -f -p 80 -h /tmp
SH

step "a node with the dashboard"
free_port
export DASH_URL=http://127.0.0.1:$port DASH_NAMES=$at DASH_REPOSITORY=$tmp/repository
cluster_init a --region SIN
start_member a --host --host-cores 8 --http "${DASH_URL#http://}" --names "$at"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
export DASH_TOKEN=$FLYRPC_TOKEN
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host

step "in the browser"
browse day 1200
for app in shop shop-postgres shop-postgres-copy notes notes-postgres; do expect_exit 0 flyrpc apps destroy "$app"; done
