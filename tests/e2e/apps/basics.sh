#!/bin/bash
# flyrpc deploy: apps of several kinds run without an option, a new release takes the place of the old one
# without a failed request, and one that does not work changes nothing.
# Labels: slow cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

apps=$tmp/apps
# file PATH - stdin, below $apps
file() {
    mkdir -p "$apps/$(dirname "$1")"
    cat >"$apps/$1"
}
# deploy PATH [ARGUMENTS]
deploy() { expect_exit 0 flyrpc deploy "$apps/$1" "${@:2}" --json; }
# says NAME WORDS [PATH] - the app comes to answer so
answers_so() { [ "$(ask "$1.localhost" "${3:-}")" = 200 ] && grep -qF -- "$2" "$out"; }
says() { wait_for 30 "$1 to say $2" answers_so "$@"; }
ends() { expect_exit 0 flyrpc apps destroy "$1"; }

step "a folder with a page is a web site, at its name"
cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy one
echo "the first" | file site/index.html
wait_for 30 "HAProxy" answers site.localhost 404
deploy site
expect_json '.name == "site" and .release == 1 and .started == 1 and .ended == 0'
says site "the first"

step "the same again does nothing; a changed line is a new release"
deploy site
expect_json '.release == 1 and .started == 0 and .ended == 0'
echo "the second" | file site/index.html
deploy site
expect_json '.release == 2 and .started == 1 and .ended == 1'
says site "the second"
expect_exit 0 flyrpc apps --json
expect_json 'map({name, release, copies, well, state, url}) ==
    [{name: "site", release: 2, copies: 1, well: 1, state: "running", url: $url}]' \
    --arg url "http://site.localhost:$names/"

step "when a deploy has returned, the release before gets no request"
for round in 1 2 3 4 5; do
    echo "round $round" | file site/index.html
    deploy site
    expect_equal "$(curl -sS -m 20 -H "Host: site.localhost" "http://$at/?[1-4]" | sort -u)" "round $round"
done

step "and if the edge's HAProxy stands still meanwhile, that is said"
expect_exit 0 flyrpc scale site 2
proxies one | xargs kill -STOP
expect_exit 0 flyrpc scale site 1
proxies one | xargs -r kill -CONT
expect_text "$err" "may still send requests to the stopped replica"
ends site
expect_exit 1 flyrpc apps destroy site

step "a Procfile, and a package of Python that it brings"
python3 - "$apps/py" <<'PYTHON'
import os, sys, zipfile
os.makedirs(sys.argv[1])
with zipfile.ZipFile(sys.argv[1] + "/greeting-1.0-py3-none-any.whl", "w") as wheel:
    wheel.writestr("greeting.py", "words = 'hello from a package'\n")
    wheel.writestr("greeting-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: greeting\nVersion: 1.0\n")
    wheel.writestr("greeting-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
    wheel.writestr("greeting-1.0.dist-info/RECORD", "")
PYTHON
echo "./greeting-1.0-py3-none-any.whl" | file py/requirements.txt
echo "web: python web.py" | file py/Procfile
file py/web.py <<'PYTHON'
import greeting, http.server, os
open("written", "w").write("here")
class H(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(greeting.words.encode())
http.server.ThreadingHTTPServer(("", int(os.environ["PORT"])), H).serve_forever()
PYTHON
if /usr/bin/python3 -m pip --version >/dev/null 2>&1; then
    deploy py
    says py "hello from a package"
    ends py
else
    skip_part "a package of Python: needs the Python module pip"
fi

step "from a bare git repository, with a manifest that has more than is known"
file repo/fly.toml <<'TOML'
app = "from-git"
swap_size_mb = 512
[processes]
web = "python3 -m http.server $PORT"
[http_service]
internal_port = 3_000
TOML
echo "out of git" | file repo/index.html
git -C "$apps/repo" init -q
git -C "$apps/repo" add .
git -C "$apps/repo" -c user.name=t -c user.email=t@example.com commit -qm one
git clone -q --bare "$apps/repo" "$apps/bare.git"
deploy bare.git
expect_text "$err" "fly.toml:2: swap_size_mb: VMs have no swap"
expect_json '.name == "from-git"'
says from-git "out of git"
ends from-git

step "a program that listens where it likes is found"
mkdir "$apps/own"
echo "web: python3 -m http.server --bind 127.0.0.1 3333" | file own/Procfile
echo "its own port" | file own/index.html
deploy own
says own "its own port"
ends own

step "releases change under load, and no request fails"
mkdir "$apps/shop"
release() {
    file shop/server.py <<PYTHON
import http.server, os
class H(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"release $1" if self.path == "/release" else os.environ["FLY_VM"].encode())
http.server.ThreadingHTTPServer(("", 8080), H).serve_forever()
PYTHON
    deploy shop
}
release 1
says shop "release 1" release
expect_exit 0 flyrpc deploy "$apps/shop" --memory 200MB --count 2 --json
expect_json '.release == 2 and .started == 2 and .ended == 1'
load
for turn in 2 3 4 5; do
    release "$turn"
done
none_failed
says shop "release 5" release

step "what ends at once, or never answers, changes nothing, and its log is shown"
echo "web: echo the cause; exit 3" | file shop/Procfile
expect_exit 1 flyrpc deploy "$apps/shop"
expect_text "$err" "the cause"
expect_text "$err" "still runs on the previous release"
echo "web: echo still here; sleep 1000" | file shop/Procfile
expect_exit 1 flyrpc deploy "$apps/shop" --timeout 10s
expect_text "$err" "still here"
says shop "release 5" release
expect_exit 0 flyrpc list --name shop --json
expect_json 'length == 2 and all(.memory_bytes == 200000000)' # as it was told once

step "--plan starts nothing, and what cannot be an app is refused"
expect_exit 0 flyrpc deploy "$apps/repo" --plan --json
expect_json '.name == "from-git" and .found == "fly.toml: processes.web" and .port == 3000'
mkdir "$apps/empty"
expect_exit 64 flyrpc deploy "$apps/empty"
expect_text "$err" "give the command after --"
ends shop
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --name mine --port 8080 -- python3 -m http.server 8080
expect_exit 64 flyrpc deploy "$apps/site" --name mine
expect_text "$err" "was not created by your deploys"
expect_exit 0 flyrpc destroy mine
stop_node one
