#!/bin/bash
# Apps in the page, in Debian's Chromium on a small screen and by the keyboard alone: one is deployed from the https
# address of its code, followed, scaled, stopped, changed back and destroyed. In a network of its own, whose git server has a
# certificate that only this script trusts.
# Labels: slow cost=100 browser no-asan
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs skopeo

step "a git server with https"
start_git_server
mkdir "$tmp/shop"
commit() {
    printf 'import http.server, os\nprint("%s", os.environ.get("MODE"), len(os.environ["KEY"]))\nhttp.server.HTTPServer(("", int(os.environ["PORT"])), http.server.SimpleHTTPRequestHandler).serve_forever()\n' "$1" >"$tmp/shop/app.py"
    echo "$1" >"$tmp/shop/index.html"
    git -C "$tmp/shop" add .
    git -C "$tmp/shop" -c user.name=t -c user.email=t@example.com commit -qm "It says $1"
}
git init -q -b main "$tmp/shop"
commit one
git clone -q --bare "$tmp/shop" "$tmp/git/shop.git"

step "a node that runs programs and has the page"
free_port
http=$port
start_node a --host --host-cores 12 --region SIN --http "127.0.0.1:$http" --names "$at"
use a regions,launch,run,read,destroy,watch,exec
export DASH_URL=http://127.0.0.1:$http DASH_TOKEN=$FLYRPC_TOKEN
export DASH_GIT=$git_url/shop.git
served() { git ls-remote -q "$DASH_GIT" HEAD >"$tmp/head" 2>&1; }
wait_for 30 "the git server" served

step "what others gave is looked at in a VM, and nothing else is read"
for address in "file://$tmp/shop" "ext::sh -c id" "http://$git_host/x" "https://me:word@10.9.0.1/x" -x; do
    expect_exit 64 flyrpc deploy --isolated --plan -- "$address"
done

expect_exit 0 flyrpc deploy --isolated --plan "$DASH_GIT" --json
expect_json '.name == "shop" and .found == "app.py" and (.commit | test("^[0-9a-f]{7} It says one$"))'
expect_exit 0 flyrpc deploy --plan "$DASH_GIT" --expect-commit "$(git -C "$tmp/shop" rev-parse HEAD)"
expect_exit 64 flyrpc deploy --plan "$DASH_GIT" --expect-commit main
expect_exit 64 flyrpc deploy --plan "$tmp/shop" --expect-commit 1234567

expect_exit 64 flyrpc deploy --isolated --plan "https://$git_host/nothing.git"
expect_text "$err" "git cannot clone"
expect_exit 64 flyrpc deploy --isolated --plan "$DASH_GIT" --branch mian
expect_text "$err" "the repository has no such branch"

step "in the browser"
commit two # the browser's script pushes these
commit three
export DASH_CLONE=$tmp/shop
export DASH_DIRECTORY="$tmp/My Blog"
mkdir -p "$DASH_DIRECTORY/node_modules"
touch "$DASH_DIRECTORY"/{node_modules/index.js,notes.txt}
echo '*.txt' >"$DASH_DIRECTORY/.flylightignore"
echo 'worker: ./start' >"$DASH_DIRECTORY/Procfile"
printf '#!/bin/sh\necho files: $(ls).\nexec sleep 1000\n' >"$DASH_DIRECTORY/start"
browse apps 1200
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
stop_node a
