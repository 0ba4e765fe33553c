#!/bin/bash
# A PostgreSQL database of 0.16.0 opens whole after a major upgrade and a new password, and can roll both back.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.16.0
pg=/usr/lib/postgresql/15
needs_hosts
needs "$pg/bin/postgres"

apps='sort_by(.name)[] | [.name, .owner, .release, .databases, .database_of, .database_kind, .protected_with,
    (.protection | [.failover_s, .sync]), (.processes | map([.name, .volumes, .runs_database]))] | tojson'
trash='sort_by(.id)[] | "\(.id) \(.kind) \(.name) \(.user) \(.evicted_at)"'

version() { in_app shop-postgres 'echo $PG_VERSION'; }
sql() { in_app shop "$pg/bin/psql -XqwAt \"\$DATABASE_URL?sslmode=require\" -c \"$1\""; } # as the app, over TLS
certificate() { sql "select md5(pg_read_file('flylight-tls.pem'))"; }

# The stored images have an empty /usr. The host's unpacked layer gets the programs of this computer.
fill_layer() (
    layer=host1/images/layers/$(jq -r '.layers[0].digest[7:]' outside/v2/postgres/manifests/15)
    [ -d "$layer/usr" ] || fail "the image's layer is missing"
    set -- "$pg"/bin/{postgres,initdb,psql,pg_isready,pg_dump,pg_dumpall,vacuumdb} "${pg/lib/share}" \
        "$pg"/lib/{plpgsql,dict_snowball}.so \
        /usr/bin/{sh,cat,chmod,chown,cksum,cp,env,grep,head,id,ls,mkdir,mv,rm,sed,setpriv,sleep,stat,sync,tail}
    umask 022
    mkdir -p "$layer/usr/share/zoneinfo"
    cp -rL --parents -t "$layer" "$@" || fail "cannot copy PostgreSQL"
    LD_PRELOAD='' image_ldd "$@" 2>/dev/null | grep -oP '^\s+(\S+ => )?\K/\S+' | sed 's,^/lib,/usr/lib,' | sort -u |
        xargs cp -Ln --parents -t "$layer"
)

database() { # after a major upgrade and a change of the password
    recall database
    serve_images
    unpack database
    fill_layer
    start_host 1
    sign_in 1
    is "the apps" "2 running" state_counts
    same apps "$apps"
    same 'trash list' "$trash"
    same 'releases shop-postgres' '.[].release'
    is "the URL" "$(stored url .)" get shop /env/DATABASE_URL
    is "the version" 15.1 version
    is "the rows, over TLS" 2001 sql 'select count(*) from rows'
    is "the certificate" "$(stored key .)" certificate
    is "a second server" 64 exit_code fly scale shop-postgres 2
    does databases add postgres --to shop
    is "the URL after a repeated add" "$(stored url .)" get shop /env/DATABASE_URL

    does trash restore shop-postgres_data
    does rollback shop-postgres
    is "the version after a rollback" 14.1 version
    is "the earlier rows, with the later password" 2000 sql 'select count(*) from rows'
    is "the certificate then" "$(stored key .)" certificate
}

run_parts database -- "$@"
