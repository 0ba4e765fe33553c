#!/bin/bash
# WordPress with MariaDB, from a Compose file: comments and files survive a redeploy, a rollback and a power cut.
# Labels: long
. "$(dirname "$0")/../lib/isolated.sh"
run_isolated "unpacked stacks" "" "$@"
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

push_mariadb() {
    image_begin mariadb mariadb-server-core mariadb-client-core libaio1 libnuma1 liburing2 libedit2 libncurses6
    image_add /usr/bin/{dirname,expr,tr,uname}
    image_user mysql 999
    install -d -o 999 -g 999 "$tree/var/lib/mysql" "$tree/run/mysqld"
    cat >"$tree/usr/local/bin/entrypoint" <<'END'
#!/bin/sh -e
as_mysql="setpriv --reuid mysql --regid mysql --clear-groups"
[ -d /var/lib/mysql/mysql ] ||
    $as_mysql mariadb-install-db --datadir=/var/lib/mysql --force --skip-name-resolve --skip-test-db
cat >/run/mysqld/init.sql <<SQL
create database if not exists $MARIADB_DATABASE;
grant all on $MARIADB_DATABASE.* to '$MARIADB_USER'@'%' identified by '$MARIADB_PASSWORD';
SQL
exec $as_mysql mariadbd --datadir=/var/lib/mysql --init-file=/run/mysqld/init.sql --skip-name-resolve "$@"
END
    chmod +x "$tree/usr/local/bin/entrypoint"
    image_push mariadb:10 --config.entrypoint entrypoint --config.volume /var/lib/mysql --config.exposedports 3306/tcp
}

push_wordpress() {
    image_begin wordpress wordpress libapache2-mod-php8.2 php8.2-common php8.2-mysql php-getid3 apache2-bin \
        libapr1 libaprutil1 libargon2-1 libxml2 tzdata
    image_user www-data 33
    mkdir -p "$tree/var/www"
    mv "$tree/usr/share/wordpress" "$tree/var/www/html"
    cat >"$tree/var/www/html/wp-config.php" <<'END'
<?php
foreach (['HOST', 'USER', 'PASSWORD', 'NAME'] as $key) define("DB_$key", getenv("WORDPRESS_DB_$key"));
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
if (!defined('ABSPATH')) define('ABSPATH', __DIR__ . '/');
require_once ABSPATH . 'wp-settings.php';
END
    mkdir -p "$tree/var/www/html/wp-content/mu-plugins"
    cat >"$tree/var/www/html/wp-content/mu-plugins/quiet.php" <<'END'
<?php
add_filter('pre_wp_mail', '__return_true');
add_filter('pre_comment_approved', fn() => 1);
add_filter('comment_flood_filter', '__return_false', 99);
END
    chown -R 33:33 "$tree/var/www/html"
    printf 'extension=mysqlnd\nextension=mysqli\nextension=ctype\n' >"$tree/etc/php/8.2/apache2/php.ini"
    cat >"$tree/etc/apache2/apache2.conf" <<'END'
LoadModule mpm_prefork_module /usr/lib/apache2/modules/mod_mpm_prefork.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule dir_module /usr/lib/apache2/modules/mod_dir.so
LoadModule php_module /usr/lib/apache2/modules/libphp8.2.so
Listen 80
User www-data
Group www-data
PidFile /run/apache2.pid
ErrorLog /dev/stderr
DocumentRoot /var/www/html
DirectoryIndex index.php
<FilesMatch \.php$>
    SetHandler application/x-httpd-php
</FilesMatch>
END
    image_push wordpress:6 --config.cmd apache2 --config.cmd -DFOREGROUND --config.stopsignal SIGWINCH \
        --config.volume /var/www/html --config.exposedports 80/tcp
}

# A word is stored twice: as a comment in the database, and as a file among WordPress's own.
write_word() {
    stack_get wordpress /wp-comments-post.php -d "comment_post_ID=1&author=Ada&email=ada@example.org&comment=word-$1" &&
        fly exec wordpress/wordpress -- sh -c "echo $1 >/var/www/html/wp-content/$1.txt && sync" </dev/null
}
has_word() {
    stack_get wordpress '/?feed=comments-rss2' >"$out" 2>"$err" && grep -q "word-$1" "$out" &&
        [ "$(stack_get wordpress "/wp-content/$1.txt" 2>"$err")" = "$1" ]
}
edit_project() { sed -i 's/TZ: UTC/TZ: Etc\/UTC/' "$tmp/wordpress/compose.yaml"; }

stack_hosts_up
push_mariadb
push_wordpress
cp -r "$root/tests/e2e/lib/compose/wordpress" "$tmp"

step "WordPress installs itself into MariaDB"
stack_deploy "$tmp/wordpress"
expect_exit 0 stack_get wordpress '/wp-admin/install.php?step=2' --max-time 120 \
    -d 'weblog_title=Notes&user_name=ada&admin_password=pw&admin_password2=pw&pw_weak=1&admin_email=ada@example.org'
grep -q 'WordPress has been installed' "$out" || fail "the installation failed"
expect_exit 0 at "$laptop" curl -sSf --max-time 30 http://10.74.0.3:8080/wp-login.php

stack_keeps_data "$tmp/wordpress" write_word has_word edit_project
