#!/bin/bash
# A first deploy fails if the app only answers with server errors, and Django accepts the app's own host names.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

app=$tmp/app
# deploy CODE NAME [OPTION...]
deploy() { expect_exit "$1" flyrpc deploy "$app" --disk 10MB --memory 100MB --name "${@:2}"; }
# serves APP STATUS
serves() { wait_for 30 "$1 to answer $2" answers "$1.localhost" "$2"; }

cluster_init a --region SIN
start_member a --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy,exec a
mkdir "$app"
cat >"$app/main.py" <<'PYTHON'
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print("no such table, for", self.headers["Host"])
        self.send_response(int(os.environ.get("STATUS", 500)))
        self.end_headers()
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
PYTHON

step "an app that only answers 500 does not go live"
deploy 1 shop
expect_text "$err" "the app answers GET / with 500"
expect_text "$err" "no such table, for shop.localhost"
expect_text "$err" "use --health tcp"
expect_text "$err" "nothing was deployed"

step "the user can accept it, and a later release is only compared with the previous one"
deploy 0 shop --health tcp
serves shop 500
deploy 0 shop --unset health --env STATUS=503
expect_text "$err" "the previous release did no better"

step "an API without a page goes live, and so does an app with its own check or command"
deploy 0 api --env STATUS=404
deploy 0 command --port 8080 -- python3 main.py
printf '[checks.port]\ntype = "tcp"\n' >"$app/flylight.toml"
deploy 0 checked

step "a program that ends at once is no server"
rm "$app/flylight.toml"
echo pass >"$app/main.py"
deploy 1 tool --port 8080
expect_text "$err" "as a library or a tool does"
expect_text "$err" "this deploy built nothing"

step "Django accepts the app's local names beside ALLOWED_HOSTS, and the app's sitecustomize still runs"
app=$tmp/library
mkdir -p "$app/django/http" "$app/lib"
touch "$app"/django/{,http/}__init__.py
echo 'def validate_host(host, allowed_hosts): return host in allowed_hosts' >"$app/django/http/request.py"
echo '"DJANGO_SETTINGS_MODULE", "settings"' >"$app/manage.py"
printf '\nALLOWED_HOSTS = ["example.org"]\n' >"$app/settings.py"
echo 'import sys; sys.customized = True' >"$app/lib/sitecustomize.py"
echo 'web: python3 serve.py' >"$app/Procfile"
cat >"$app/serve.py" <<'PYTHON'
import http.server, settings, sys
from django.http import request
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        host = self.path[1:] or self.headers["Host"].split(":")[0]
        self.send_response(200 if sys.customized and request.validate_host(host, settings.ALLOWED_HOSTS) else 400)
        self.end_headers()
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
PYTHON
deploy 0 library --env PYTHONPATH=lib
expect_text "$err" "adds the app's names in .localhost and .local to ALLOWED_HOSTS"
serves library 200
for row in library.local=200 example.org=200 other.local=400 library.example.net=400; do
    expect_equal "${row%=*}=$(ask library.localhost "${row%=*}")" "$row"
done
for name in shop api command checked library; do expect_exit 0 flyrpc apps destroy "$name"; done
stop_node a
