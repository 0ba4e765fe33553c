#!/bin/bash
# flyrpc deploy builds an app as its own tools would. No step needs a package registry.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"
needs python3:pip node npm

export XDG_CACHE_HOME=$tmp/cache
apps=$tmp/apps
# file PATH - stdin, below $apps
file() {
    mkdir -p "$apps/$(dirname "$1")"
    cat >"$apps/$1"
}
answers_with() { [ "$(ask "$1.localhost" "${3:-}")" = 200 ] && grep -qF -- "$2" "$out"; }
# says APP TEXT [PATH]
says() { wait_for 30 "$1 to say $2" answers_with "$@"; }

cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy,exec one

step "PHP source is not published as a static site"
echo hello | file php/index.html
echo '<?php' | file php/lib/config.php
expect_exit 64 flyrpc deploy "$apps/php"
expect_text "$err" "lib/config.php is server code"
expect_text "$err" "FROM php"

step "a site's own page answers unknown paths"
echo home | file pages/index.html
echo about | file pages/about.html
echo lost | file pages/404.html
echo A=1 | file pages/prod.env
expect_exit 0 flyrpc deploy "$apps/pages"
says pages about about
expect_equal "$(ask pages.localhost prod.env)" 404
expect_equal "$(ask pages.localhost nowhere) $(cat "$out")" "404 lost"

step "a project that pip installs runs its new code"
echo . | file own/requirements.txt
echo 'web: python3 -m shop' | file own/Procfile
echo 2.7 | file own/.python-version
printf '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n' | file own/pyproject.toml
file own/backend.py <<'PYTHON'
import zipfile
def build_wheel(directory, config_settings=None, metadata_directory=None):
    with zipfile.ZipFile(directory + "/shop-1-py3-none-any.whl", "w") as wheel:
        wheel.write("src/shop.py", "shop.py")
        wheel.writestr("uuid.py", "print 'a backport must not hide the standard module'")
        wheel.writestr("shop-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: shop\nVersion: 1\n")
        wheel.writestr("shop-1.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr("shop-1.dist-info/RECORD", "")
    return "shop-1-py3-none-any.whl"
PYTHON
for word in first second; do
    file own/src/shop.py <<PYTHON
import uuid
from wsgiref.simple_server import make_server
make_server("", 8080, lambda env, start: start("200 OK", []) and [b"$word"]).serve_forever()
PYTHON
    expect_exit 0 flyrpc deploy "$apps/own"
    expect_text "$err" ".python-version requires Python 2.7"
    says own "$word"
done

expect_exit 0 flyrpc apps destroy own
expect_exit 0 flyrpc apps destroy pages

step "workspaces and lifecycle scripts run, with registry settings that the release does not keep"
file shop/package.json <<'JSON'
{"name": "shop", "version": "1.2.3", "workspaces": ["packages/*"], "engines": {"node": "<4"},
 "scripts": {"postinstall": "cut -d= -f1 ~/.npmrc >made && test $(id -u) != 0", "start": "node server.js"}}
JSON
echo '{"name": "lib", "version": "1.0.0"}' | file shop/packages/lib/package.json
echo 'module.exports = "found"' | file shop/packages/lib/index.js
file shop/server.js <<'JS'
const made = require("fs").readFileSync("made", "utf8").trim();
require("http").createServer((_, response) => response.end(`${require("lib")} ${process.env.npm_package_version} ${made}.`))
    .listen(process.env.PORT);
JS
printf 'prefix=/home/me\n//registry.example/:_authToken=%s\n' "token-$$" >"$tmp/npmrc"
NPM_CONFIG_USERCONFIG=$tmp/npmrc expect_exit 0 flyrpc deploy "$apps/shop"
expect_text "$err" "package.json requires Node.js <4"
says shop "found 1.2.3 //registry.example/:_authToken."
expect_exit 0 flyrpc exec shop -- sh -c "! { env; cat /data/.npmrc; grep -r token- /app; } | grep token-$$"

step "a single-page app is built, and only its output is served"
echo '{"name": "vite", "version": "1.0.0"}' | file spa/tool/package.json
echo source | file spa/index.html
echo 'mkdir web && echo built | tee web/index.html web/prod.env' | file spa/build.sh
echo '{"scripts": {"build": "sh build.sh"}, "devDependencies": {"vite": "file:tool"}}' | file spa/package.json
expect_exit 0 flyrpc deploy "$apps/spa"
expect_text "$err" "the site leaves out prod.env"
says spa built
expect_equal "$(ask spa.localhost prod.env)" 404
says spa built orders/7
expect_equal "$(ask spa.localhost package.json) $(ask spa.localhost missing.js)" "404 404"

step "a failed build ends with its own error, and the release stays"
echo 'echo "line 3: no such module" >&2; exit 7' | file spa/build.sh
expect_exit 1 flyrpc deploy "$apps/spa"
expect_text "$err" "line 3: no such module"
expect_text "$err" "the build failed with exit code 7"
! grep -F "tar:" "$err" || fail "tar reported an error of its own"
says spa built
for app in shop spa; do expect_exit 0 flyrpc apps destroy "$app"; done
stop_node one
