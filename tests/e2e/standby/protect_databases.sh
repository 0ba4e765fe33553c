#!/bin/bash
# An app and its database from `flyrpc add` on three hosts: one host, one group, one move, one failover and one restore.
# A database that is protected separately or that a second app uses keeps a standby of its own.
# Labels: long
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
needs restic

volumes=(blog-postgres_data uploads)
rows=/var/lib/postgresql/data

inside() { fly exec "$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
shows() { fly apps show "$1" --json >"$out" 2>"$err" </dev/null && jq -e "$2" "$out" >/dev/null; }
host_of() { fly ps "$1" --json </dev/null | jq -r 'map(select(.healthy).machine[:5]) | unique | join(",")'; }
runs_on() { [ "$(host_of blog)" = "$1" ] && [ "$(host_of blog-postgres)" = "$1" ]; }
# write WORD - an upload, and the row that names it
write() {
    wait_for 120 "an upload" inside blog "echo $1 >/uploads/word && sync -f /uploads"
    wait_for 120 "a row" inside blog-postgres "echo $1 >$rows/word && sync -f $rows"
}
# expect_words UPLOAD ROW
expect_words() {
    wait_for 120 "the app" inside blog 'cat /uploads/word'
    expect_equal "$(cat "$out")" "$1" "the upload"
    wait_for 120 "the database" inside blog-postgres "cat $rows/word"
    expect_equal "$(cat "$out")" "$2" "the row"
}
await_unit() {
    wait_for 180 "the protection" shows blog .host_loss.survives
    await_group '.app == "blog" and (.volumes | length) == 2'
    await_current
}

step "the database goes to the host of its app"
with_etcd
stack_hosts_up
expect_mounts
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
image_begin tools
cp /usr/bin/true "$tree/usr/bin/pg_isready"
image_push tools:1 --config.cmd sh --config.cmd -c --config.cmd 'trap exit TERM; sleep 100000 & wait'
expect_exit 0 fly deploy tools:1 --name blog --worker --volume uploads:/uploads:20MB
expect_exit 0 fly add postgres --to blog --image tools:1
share_a_host() { host=$(host_of blog) && [ -n "$host" ] && runs_on "$host"; }
wait_for 60 "the database on the host of its app" share_a_host
expect_exit 0 fly apps
expect_text "$out" "  blog-postgres "
write one

step "one command protects both as one group"
await_quorum
expect_exit 0 fly protect blog
await_unit
shows blog-postgres '.database_of == "blog" and .protection != null and .host_loss.survives' ||
    fail "the database is not protected"

step "a move takes both along"
target=host$standby
expect_exit 0 fly volume move blog-postgres_data "$target"
wait_for 120 "both on $target" runs_on "$target"
expect_words one one
write two
await_unit
wait_for 120 "equal images" images_are_equal

step "both fail over together"
from=$primary target=host$standby
power_off "$from"
reboot_mounts "$from"
wait_for 180 "both on $target" runs_on "$target"
expect_words two two
power_on "$from"
await_unit

step "a restore with the database, and one of the database alone"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
echo staple >"$tmp/password"
expect_exit 0 fly backup setup "$tmp/repository" --password-file "$tmp/password"
expect_exit 0 fly backup now --json
expect_json '.one_by_one == []'
write three
expect_exit 0 fly backup restore --app blog --with-databases --yes
expect_words two two
await_unit
write four
expect_exit 0 fly backup restore --app blog-postgres --yes
expect_text "$err" "the app blog is not restored"
expect_words four two
await_unit

step "--off leaves a separately protected database protected, and it joins the group again"
expect_exit 0 fly protect blog-postgres
expect_exit 0 fly protect blog --off
shows blog-postgres '.protection != null and .host_loss.survives' || fail "the database has lost its protection"
await_group '.app == "blog-postgres" and (.volumes | length) == 1'
expect_exit 0 fly protect blog
await_unit
expect_exit 0 fly protect blog-postgres --off
expect_text "$err" "stays protected as the database of blog"

step "a database that a second app uses gets a standby of its own"
expect_exit 0 fly deploy tools:1 --name admin --worker --link blog-postgres
await_group '.app == "blog-postgres" and (.volumes | length) == 1'
wait_for 180 "the protection" shows blog '.host_loss.survives and .shared_databases == ["blog-postgres"]'
expect_words four two

step "the app is not synchronous while its shared database is not"
expect_exit 0 fly protect blog --sync --json
expect_json '.host_loss.sync == null and (.host_loss.note | contains("flyrpc protect blog-postgres --sync"))'

step "the database rejoins the app's group, and stays synchronous when it leaves again"
expect_exit 0 fly protect blog-postgres
expect_exit 0 fly apps destroy admin
await_group '.app == "blog" and (.volumes | length) == 2 and .sync == "synchronous"'
expect_exit 0 fly deploy tools:1 --name admin --worker --link blog-postgres
await_group '.app == "blog-postgres" and .sync == "synchronous"'
wait_for 180 "the protection" shows blog '.host_loss.sync == "synchronous"'
expect_words four two
expect_exit 0 fly apps destroy blog --with-databases
expect_text "$err" "another app also uses the database blog-postgres"
shows blog-postgres '.database_of == "admin" and .protection != null' || fail "the shared database has changed"
