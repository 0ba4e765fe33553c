# database_images.sh - OCI images made of Debian's PostgreSQL and Redis, configured like the public images. After lib.sh:
#
#   postgres_image "$tmp/postgres.tar"; redis_image "$tmp/redis.tar"
# shellcheck shell=bash disable=SC2154
. "$root/tests/unpacked.sh"

postgres_bin=/usr/lib/postgresql/15/bin

# copy_libraries TREE FILE... - the shared libraries that these files load
copy_libraries() {
    ldd "${@:2}" | grep -oP '\s\K/\S+' | sort -u | xargs cp -L --parents -t "$1" || fail "cannot copy libraries"
}

# base_tree TREE PROGRAM... - a shell, the programs, and the user "service", who owns /data
base_tree() {
    mkdir -p "$1"/{etc,tmp,data}
    cp -L --parents -t "$1" /bin/{sh,cat} "${@:2}" || fail "cannot copy programs"
    copy_libraries "$1" /bin/{sh,cat} "${@:2}"
    printf 'root:x:0:0::/:/bin/sh\nservice:x:999:999::/data:/bin/sh\n' >"$1/etc/passwd"
    chown 999:999 "$1/data"
    chmod 1777 "$1/tmp"
}

# pack_image FILE CONFIG-OPTION... - of the tree FILE.root
pack_image() {
    expect_exit 0 umoci init --layout "$1.oci"
    expect_exit 0 umoci new --image "$1.oci:latest"
    expect_exit 0 umoci insert --image "$1.oci:latest" "$1.root" /
    expect_exit 0 umoci config --image "$1.oci:latest" --config.user service --config.workingdir /data \
        --config.env "PATH=/bin:/usr/bin:$postgres_bin" "${@:2}"
    expect_exit 0 tar -C "$1.oci" -cf "$1" .
}

# The server trusts localhost and asks all other addresses for POSTGRES_PASSWORD. Its log is /data/log.
postgres_image() {
    local from=/ files=("${postgres_bin#/}"/{postgres,initdb} usr/lib/postgresql/15/lib/{plpgsql,dict_snowball}.so)
    if [ ! -x "$postgres_bin/postgres" ]; then # installing the package would start a server
        unpack_once postgresql-15
        from=$unpacked_root
    fi
    base_tree "$1.root"
    (cd "$from" && cp -r --parents -t "$1.root" "${files[@]}" usr/share/postgresql/15) || fail "cannot copy PostgreSQL"
    copy_libraries "$1.root" "${files[@]/#/$from/}"
    mkdir -p "$1.root/usr/share/zoneinfo"
    cat >"$1.root/start" <<'SH'
set -e
if [ ! -e /data/pg ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb -D /data/pg -U postgres --pwfile /tmp/password --auth trust --no-sync
    echo 'host all all all scram-sha-256' >>/data/pg/pg_hba.conf
fi
exec postgres -D /data/pg -h '*' -k /tmp 2>>/data/log
SH
    pack_image "$1" --config.cmd sh --config.cmd /start --config.exposedports 5432/tcp --config.stopsignal SIGINT
}

# The server has Redis's default persistence: recent writes reach the disk only in a graceful shutdown.
redis_image() {
    base_tree "$1.root" /usr/bin/redis-check-rdb
    mv "$1.root"/usr/bin/redis-{check-rdb,server} # one program, which Debian ships in redis-tools
    pack_image "$1" --config.cmd=redis-server --config.cmd=--protected-mode --config.cmd=no \
        --config.exposedports 6379/tcp
}
