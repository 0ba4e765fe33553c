#!/bin/bash
# No app from a backup or the trash, and no copy, runs without the password that its domain had.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
needs restic openssl
export RESTIC_PASSWORD=battery-staple

call_s=$((5 * call_s))
answers() { [ "$(curl -qs -m 20 --noproxy '*' -o /dev/null -w '%{http_code}' --connect-to ":80:$at" "${@:2}")" = "$1" ]; }
is_stopped() { expect_exit 0 flyrpc apps show "$1" --json && expect_json '.state == "stopped"'; }

mkdir "$tmp/site"
echo one >"$tmp/site/index.html"
start_node one --host --region SIN --names "$at"
use one regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 flyrpc deploy "$tmp/site" --disk 20MB --name shop
echo open-sesame | flyrpc domains add shop shop.example.org --no-https --password >"$out" 2>"$err" || fail "no password"
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" "$RESTIC_PASSWORD"
expect_exit 0 flyrpc backup setup "$tmp/repository" --every 365d
expect_exit 0 flyrpc backup now

step "a copy stays stopped until its owner starts it"
expect_exit 0 flyrpc backup restore --app shop --as trial
cp "$err" "$tmp/said"
is_stopped trial
expect_text "$tmp/said" "flyrpc start trial"
expect_exit 0 flyrpc apps
expect_text "$out" "stopped until a user starts it"
expect_exit 0 flyrpc start trial
wait_for 30 "the copy" answers 200 http://trial.localhost/
expect_exit 0 flyrpc stop trial
expect_exit 0 flyrpc apps
expect_text "$out" "stopped by a user"
expect_exit 0 flyrpc start trial

step "a restored app starts behind its password"
expect_exit 0 flyrpc apps destroy shop --purge
expect_exit 0 flyrpc backup restore --app shop --yes
wait_for 30 "the domain" answers 200 http://shop.example.org/ -u admin:open-sesame
answers 403 http://shop.localhost/ || fail "the app's name is open"

step "so does an app from the trash"
expect_exit 0 flyrpc apps destroy shop
expect_exit 0 flyrpc trash list --json
expect_exit 0 flyrpc trash restore "$(json_get 'map(select(.kind == "app"))[0].id')" --json
expect_json '.started == 1'
expect_text "$err" "does not start before its password has returned"
wait_for 30 "the domain" answers 200 http://shop.example.org/ -u admin:open-sesame
answers 403 http://shop.localhost/ || fail "the app's name is open"

step "it stays stopped if its domain cannot return"
expect_exit 0 flyrpc apps destroy shop
expect_exit 0 flyrpc domains add trial shop.example.org --no-https
expect_exit 0 flyrpc trash list --json
expect_exit 0 flyrpc trash restore "$(json_get 'map(select(.kind == "app"))[0].id')"
expect_text "$err" "would be open without its password"
is_stopped shop
expect_exit 0 flyrpc apps destroy shop --purge
expect_exit 1 flyrpc backup restore --app shop --yes
expect_text "$err" "flyrpc start shop"
is_stopped shop
