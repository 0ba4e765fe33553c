#!/bin/bash
# nginx and PHP-FPM share two volumes: the site, which PHP's image fills and nginx only reads, and PHP's socket. What PHP
# writes survives a redeploy, a rollback and a power cut.
# Labels: long
. "$(dirname "$0")/../lib/isolated.sh"
run_isolated "unpacked stacks" "" "$@"
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

notes=$tmp/notes

push_php() {
    image_begin php php8.2-fpm libargon2-1 libapparmor1
    image_user www-data 33
    mkdir -p "$tree"/{run/php,usr/share/zoneinfo,var/www/html/notes}
    echo "from the image" >"$tree/var/www/html/index.html"
    chown -R 33:33 "$tree/var/www/html"
    cat >"$tree/etc/php-fpm.conf" <<'INI'
[global]
error_log = /proc/self/fd/2
[www]
user = www-data
group = www-data
listen = /run/php/php.sock
listen.owner = www-data
listen.group = www-data
pm = static
pm.max_children = 2
INI
    image_push php:8-fpm --config.cmd php-fpm8.2 --config.cmd -nFy/etc/php-fpm.conf --config.stopsignal SIGQUIT
}

push_nginx() {
    image_begin nginx nginx
    image_user www-data 33
    mkdir -p "$tree"/{etc/nginx,var/lib/nginx,var/log/nginx}
    image_push nginx:1 --config.cmd nginx --config.cmd -g --config.cmd 'daemon off;' --config.exposedports 80/tcp
}

page_is() { [ "$(stack_get notes "$1" 2>"$err")" = "$2" ]; }
write_note() { wait_for 60 "PHP to store a note" page_is "/note.php?word=$1" "stored $1"; }
has_note() { page_is "/notes/$1" "$1"; }
change_all() { echo RELEASE=r2 >"$notes/.env"; }

step "three hosts, a registry and two images"
stack_hosts_up
push_php
push_nginx

step "the project is deployed unchanged, and nginx serves the files of PHP's image"
cp -r "$root/tests/e2e/lib/compose/notes" "$notes"
echo RELEASE=r1 >"$notes/.env"
stack_deploy "$notes"
wait_for 60 "the image's page" page_is /index.html "from the image"
write_note first
has_note first || fail "nginx does not see what PHP wrote"
expect_exit 1 fly exec notes/web -- touch /var/www/html/notes/from-nginx
expect_text "$err" "Read-only file system"
expect_exit 0 fly volume list --json
expect_json 'map([.name, (.vms | length)]) == [["notes_site_files", 2], ["notes_socket", 2]]'

stack_keeps_data "$notes" write_note has_note change_all
has_note first || fail "the first note is lost"
