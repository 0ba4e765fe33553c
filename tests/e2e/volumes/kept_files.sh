#!/bin/bash
# Kept files with markers, one-off commands, images and a destroyed app. kept_model.sh tests the merge itself.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/official_images.sh"

call_s=$((10 * call_s))

has_host() { flyrpc machines --json 2>/dev/null </dev/null | jq -e 'any(.programs)' >/dev/null; }
inside() { expect_exit 0 flyrpc exec "$1" -- sh -ec "$2"; }
# holds APP TEXT FILE...
holds() { [ "$(flyrpc exec "$1" -- cat "${@:3}" 2>&1 </dev/null | xargs)" = "$2" ]; }
expect_files() {
    expect_exit 0 flyrpc exec "$1" -- cat "${@:3}"
    expect_equal "$(xargs <"$out")" "$2" "${*:3}"
}
deploy() { expect_exit 0 flyrpc deploy "$@" --memory 64MB --stop-signal KILL --min-uptime 1s; }
expect_unused() {
    expect_equal "$(sed -n "s/.*warning: the project's version of \([^ ]*\) .*/\1/p" "$err" | LC_ALL=C sort | xargs)" "$*" \
        "the unused edits"
}
mount_again() {
    local words
    read -ra words < <(sed -n 's/.* again, run: flyrpc //p' "$err") || fail "the deploy names no earlier volume"
    expect_exit 0 flyrpc "${words[@]}"
}

mirror_registries vfs
start_node one --host --host-cores 8 --region SIN
use one regions,launch,run,read,destroy,exec,watch,admin
wait_for 60 "the host" has_host
mkdir -p "$tmp"/cms/{db,install,themes/plain,media}
cd "$tmp/cms" || exit
echo 'worker: sleep 100000' >Procfile
printf '[cron]\nnote = "0 0 1 1 * cat users.json db/rows >db/noted"\n' >flylight.toml
echo one | tee db/migrate.sql install/step.php themes/plain/a.css media/logo users.json obsolete.txt >/dev/null

step "markers are kept, also alone, and other changes are named"
deploy . --volume media:/app/media
expect_unused
inside cms 'touch .ready; echo 7 >busy.lock; echo line >server.log; mkdir spool tmp; touch tmp/a tmp/b; rm obsolete.txt'
expect_exit 0 flyrpc status cms --json
expect_json '.written_files == []'
expect_exit 0 flyrpc apps keep cms --json
expect_json '(.left_out | sort) == ["/app/obsolete.txt", "/app/server.log", "/app/spool", "/app/tmp/"]'
expect_text "$err" /app/server.log
inside cms 'test -e .ready; rm busy.lock; touch install/done'
expect_exit 0 flyrpc status cms
expect_text "$out" /app/install
inside cms 'echo row >db/rows; mkfifo db/pipe; chmod 710 db; echo ada >users.json; mv themes/plain themes/mine'
expect_exit 0 flyrpc apps keep cms
inside cms 'test -e install/done; test -p db/pipe; stat -c %a db; set -C; echo 8 >busy.lock'
expect_equal "$(cat "$out")" 710 "the directory's mode"
expect_files cms one themes/mine/a.css
inside cms 'test ! -e themes/plain'

step "run, schedules and release commands see the kept files, and a deploy names the hidden edits once"
expect_exit 0 flyrpc run cms -- sh -ec 'echo bob >>users.json; echo more >>db/rows'
expect_exit 0 flyrpc work cron --json
expect_exit 0 flyrpc work put "$(json_get '.[0].queue')" --data note --wait --timeout 60s
expect_files cms "ada bob row more" db/noted
echo 'release: cat users.json db/migrate.sql >db/migrated && ! grep broken db/migrate.sql' >>Procfile
echo two | tee db/migrate.sql media/logo users.json >/dev/null
deploy .
expect_unused /app/media/logo /app/users.json
expect_files cms "ada bob two two" db/migrated db/migrate.sql

step "a failed release command leaves the replica its own files"
echo broken >db/migrate.sql
expect_exit 1 flyrpc deploy .
wait_for 60 "the previous release's file" holds cms "ada bob broken two" db/migrated db/migrate.sql
echo three >db/migrate.sql
deploy .
expect_unused

step "a new app names the volumes of the destroyed one, which then work as before"
expect_exit 0 flyrpc apps destroy cms --purge --yes
echo four >db/migrate.sql
deploy .
mount_again
expect_files cms "ada bob row more four" users.json db/rows db/migrate.sql

step "a deleted installer stays deleted, and a rollback leaves an upload that the project had copied"
inside cms 'rm install/step.php; echo photo >themes/a.jpg'
echo two >install/step.php
echo photo >themes/a.jpg
deploy .
expect_unused /app/install/step.php
expect_exit 0 flyrpc rollback cms
inside cms 'test ! -e install/step.php; test -e themes/a.jpg'

step "a volume at another path is not merged"
expect_exit 0 flyrpc apps set cms --volume cms-db:/app/elsewhere
expect_files cms four elsewhere/migrate.sql

step "hard links, user attributes, exact times and names in any encoding are kept"
mkdir -p "$tmp/wiki/site/inner"
cd "$tmp/wiki" || exit
echo 'worker: sleep 100000' >Procfile
echo one | tee site/{a,inner/b}.php >/dev/null
cat >facts.py <<'END'
import glob, os, sys
for path in sorted(glob.glob(b"site/inner/**", recursive=True)):
    if sys.argv[1:]:
        os.setxattr(path, b"user.a=\xff", b"\0" + path)
    info = os.stat(path)
    links = info.st_nlink if os.path.isfile(path) else None
    print(path, links, info.st_mtime_ns, [(name.encode(errors="surrogateescape"), os.getxattr(path, name)) for name in os.listxattr(path)])
END
deploy .
# shellcheck disable=SC2016
inside wiki 'mkdir other; echo both >other/x; cd site/inner; mkdir sub; echo page >page; ln page sub/twin
    echo odd >"$(printf "\377%0150d" 0)"; echo odd >é; cd ../..; mkdir third; ln other/x third/x; python3 facts.py set >/dev/null; python3 facts.py'
facts=$(cat "$out")
expect_text "$out" "twin' 2"
expect_exit 0 flyrpc apps keep wiki
inside wiki 'python3 facts.py; echo more >>site/inner/page'
expect_equal "$(cat "$out")" "$facts" "the files' metadata"
expect_files wiki "page more both both" site/inner/sub/twin other/x third/x

step "a directory around a kept directory is kept, and both follow deploys and rollbacks"
inside wiki 'echo note >site/note'
expect_exit 0 flyrpc apps keep wiki --json
expect_json '[.new_volumes[].path] == ["/app/site"]'
echo two | tee site/{a,inner/b}.php >/dev/null
deploy .
expect_unused
expect_files wiki "two two note page more" site/{a.php,inner/b.php,note,inner/page}
rm -r site/inner
deploy .
inside wiki 'test ! -e site/inner/b.php; test -e site/inner/page'
expect_exit 0 flyrpc rollback wiki
expect_files wiki "two two note page more" site/{a.php,inner/b.php,note,inner/page}

step "the files of a built image are merged, and those of a pulled image are named"
shell_tree "$tmp/base" sleep stat
mkdir -p "$tmp"/base/opt/shop/public "$tmp/shop"
cd "$tmp/shop" || exit
publish() {
    echo "$1" | tee "$tmp"/base/opt/shop/{main.js,public/{a,b}.css} >/dev/null
    chown -R 33:33 "$tmp/base/opt/shop"
    push_tree "$tmp/base" "library/shop:$1" --config.user www-data --config.cmd sleep --config.cmd 100000
    printf 'FROM shop:%s\nCOPY Dockerfile /\n' "$1" >Dockerfile
    printf 'services:\n  built: {build: ., %s}\n  pulled: {image: "shop:%s", %s}\n' "$options" "$1" "$options" >compose.yaml
    expect_exit 0 flyrpc deploy . --file compose.yaml
}
options='mem_limit: 64m, stop_signal: SIGKILL'
publish 1
for service in built pulled; do inside "shop/$service" 'cd /opt/shop; echo own >public/b.css; echo own >settings'; done
expect_exit 0 flyrpc apps keep shop --json
expect_json '.left_out == [] and ([.new_volumes[].path | select(startswith("/kept/") | not)] | unique) == ["/opt/shop/public"]'
expect_text "$err" "a newer image will not update"
mkdir -m 700 "$tmp/base/opt/shop/public/.private"
publish 2
expect_unused /opt/shop/public/{a,b,b}.css
expect_files shop/built "2 2 own own" /opt/shop/{main.js,public/{a,b}.css,settings}
expect_files shop/pulled "2 1 own own" /opt/shop/{main.js,public/{a,b}.css,settings}
inside shop/built 'cd /opt/shop/public; echo 3 >a.css; echo new >c; echo * $(stat -c %a:%u .private)'
expect_equal "$(cat "$out")" "a.css b.css c 700:33" "the directory after a conflict"
expect_exit 0 flyrpc apps destroy shop
expect_exit 0 flyrpc deploy . --file compose.yaml
mount_again
expect_files shop/built "3 own" /opt/shop/{public/a.css,settings}
