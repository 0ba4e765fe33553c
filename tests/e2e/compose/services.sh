#!/bin/bash
# The services of Compose projects on three hosts: their order, their names, their networks, and what restarts them.
# Labels: slow no-asan cost=100
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

cp -r "$root"/tests/e2e/lib/compose/services/* "$tmp"
stack_hosts_up
image_begin busybox busybox-static netcat-openbsd libbsd0 libmd0
for name in httpd wget stat; do ln -s busybox "$tree/usr/bin/$name"; done
ln -s nc.openbsd "$tree/usr/bin/nc"
image_push busybox:1

inside() { fly exec "$1" -- "${@:2}" </dev/null; }
# answers SERVICE ADDRESS TEXT
answers() { [ "$(inside "$1" wget -qO- "$2" 2>"$err")" = "$3" ] || fail "$1 does not get '$3' from $2"; }
# lacks_name SERVICE NAME
lacks_name() {
    expect_exit 1 inside "$1" nc -z "$2" "$3"
    grep -q getaddrinfo "$out" "$err" || fail "$1 knows the name $2"
}
has_state() { stack_is shop ".processes[] | select(.name == \"$1\") | .state == \"$2\""; }
is_up() { stack_is shop '.settled and .app.rollout == null and ([.processes[].state] | map(select(. == "running")) | length) == 4'; }
expect_migrations() { [ "$(inside shop/db grep -c ran /data/runs)" = "$1" ] || fail "the migration did not run $1 times"; }
ids() { for service in "$@"; do stack_ids shop "$service"; done; }
started() { inside "shop/$1" stat -c %y /tmp/index.html; }

step "services start in the order of their dependencies"
stack_deploy "$tmp/shop"
is_up || fail "the services do not run"
has_state migrate completed || fail "the migration has not completed"
stack_is shop '.cause | test("^flaky: .*code 3 \\(1 restart\\)")' || fail "on-failure:1 did not restart once"
expect_migrations 1
[ "$(stack_get shop /)" = web ] || fail "the app's name does not reach the web service"

step "published ports reach any service, and a loopback port only from the host itself"
port_says() { [ "$(at "$1" curl -sS --max-time 20 "$2" 2>"$err")" = "$3" ]; }
wait_for 30 "port 8086 to reach hen" port_says "$laptop" 10.74.0.2:8086 hen
wait_for 30 "port 8087 to reach egg" port_says 3 127.0.0.1:8087 egg
expect_exit 7 at "$laptop" curl -sS --max-time 20 10.74.0.3:8087

step "names belong to a project and its networks"
stack_deploy "$tmp/blog"
for name in db database shop_database STORE.example.org; do answers shop/web "$name:5432" shop-db; done
answers blog/blog db:5432 blog-db
answers blog/db blog:5432 blog
answers blog/blog egg egg
wait_for 30 "the other project to learn the name" inside shop/hen nc -z blog 5432
answers shop/hen blog:5432 blog
own=$(inside shop/db grep '^172\.23\.' /etc/hosts)
expect_exit 0 inside shop/db nc -vz store.example.org 5432
grep -qF "(${own%% *})" "$out" "$err" || fail "a service cannot listen on its own name"
lacks_name shop/hen db 5432
lacks_name blog/db egg 80
lacks_name blog/blog shop_database 5432
expect_exit 0 fly run shop/db -- wget -qO- db:5432
grep -q shop-db "$out" || fail "a one-off VM does not reach the service that it copies"

step "an internal network has no way out"
answers shop/web 10.74.0.1:8086 hen
expect_exit 1 inside shop/db wget -qO- 10.74.0.1:8086
answers shop/db web web

step "connect() fails where nothing listens"
expect_exit 0 inside shop/web nc -z db 5432
expect_exit 1 inside shop/web nc -z db 5433
expect_exit 1 inside shop/web nc -z migrate 80

step "a deploy replaces only the changed service, and runs the migration again"
kept=$(ids db hen egg)
echo WEB=second >"$tmp/shop/.env"
stack_deploy "$tmp/shop"
[ "$(stack_get shop /)" = second ] || fail "web was not replaced"
[ "$(ids db hen egg)" = "$kept" ] || fail "an unchanged service was replaced"
expect_migrations 2

step "a failed migration brings back what ran"
kept=$(ids web hen egg)
printf 'WEB=third\nDB=other-db\nMIGRATE=bad\n' >"$tmp/shop/.env"
! fly deploy "$tmp/shop" >"$out" 2>"$err" || fail "the deploy succeeded"
grep -q 'migrate: replica .* exited with code 1' "$err" || fail "the failure does not name the service"
wait_for 90 "the previous release" is_up
answers shop/web db:5432 shop-db
[ "$(ids web hen egg)" = "$kept" ] || fail "the failed deploy replaced a service"
expect_migrations 2

step "one service stops, starts and restarts, and takes along those that ask for it"
before=$(started egg)
expect_exit 0 fly restart shop/hen
wait_for 90 "the restart" is_up
[ "$(started egg)" != "$before" ] || fail "egg did not restart with hen"
expect_exit 0 fly stop shop/db
expect_text "$out" "service    shop/db"
wait_for 60 "db to stop" has_state db stopped
expect_exit 1 inside shop/web nc -z db 5432
expect_exit 0 fly start shop/db
wait_for 90 "db" is_up
[ "$(ids web hen egg)" = "$kept" ] || fail "a service was replaced"

step "after a power cut the services return in order, and the migration stays completed"
stack_power_cut
wait_for 240 "the web service" stack_get shop / -o /dev/null --no-show-error
wait_for 120 "the services" is_up
expect_migrations 2

step "so they do after the hosts have shut down cleanly"
for i in 1 2 3; do expect_exit 0 "$root/deploy/stop-vms" "$tmp/home$i/state"; done
for i in 1 2 3; do cut "$i"; done
for i in 1 2 3; do power_off "$i"; done
for i in 1 2 3; do expect_exit 0 "$root/deploy/stop-vms" --resume "$tmp/home$i/state"; done # the boot id is the same
for i in 1 2 3; do power_on "$i"; done
wait_for 240 "the web service" stack_get shop / -o /dev/null --no-show-error
wait_for 120 "the services" is_up
expect_migrations 2
