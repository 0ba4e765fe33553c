#!/bin/bash
# Folders for VMs: a web site and a program's files go from a client through the edge of one node to the
# host of another, once, whoever dies in between.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$root/tests/e2e/lib/upload.sh"

# the host may have room for one VM only, so each goes before the next
small=(--region SIN --memory 100MB --cores 1)
launch() { expect_exit 0 flyrpc launch "${small[@]}" --wait --timeout 1m --json "$@"; }
get() { expect_exit 0 curl -sS --max-time 60 "$@"; }
has_host() { flyrpc machines --json 2>"$err" | jq -e 'length == 1' >/dev/null; }

# refused TEXT FOLDER [WORD...] - launch refuses to send it, in these words
refused() {
    expect_exit 64 flyrpc launch "${small[@]}" --dir "${@:2}"
    expect_text "$err" "$1"
}

# uploads - how often an edge was asked to take a part of a folder
uploads() {
    local node
    for node in edge host; do
        flyrpc rpc call --addr "127.0.0.1:${node_port[$node]}" --json fly.v1.Metrics/Read 2>"$err" </dev/null |
            jq -r .text | sed -n 's/^flyrpc_server_started_total{method="fly.v1.Edge\/Upload"} //p'
    done | awk '{ sum += $1 } END { print sum + 0 }'
}

step "an edge, and a host that it reaches"
cluster_init edge --region SIN
start_member edge
cluster_join host --roles peer,edge --region SIN
start_member host --host
use_edges regions,run,launch,read,destroy edge
wait_for 30 "the edge to know the host" has_host

step "a web site needs no program"
site=$tmp/site
mkdir -p "$site/docs/deep" "$site/.git" "$site/.well-known"
echo '<h1>hello</h1>' >"$site/index.html"
echo deep >"$site/docs/deep/index.html"
echo secret | tee "$site/.git/config" >"$site/.env"
echo known >"$site/.well-known/security.txt"
printf 0123456789 >"$site/ten.css"
ln -s ../ten.css "$site/docs/link.css"
launch --dir "$site" --key site
vm=$(json_get .id)
url=$(json_get .url)/
expect_json '.node == "host"'
get -i "$url"
expect_text "$out" "<h1>hello</h1>"
expect_text "$out" "Content-Type: text/html; charset=utf-8"
get -L "${url}docs/deep"
expect_equal "$(cat "$out")" deep
get -i "${url}docs/link.css"
expect_text "$out" "Content-Type: text/css"
get -r 2-4 "${url}ten.css"
expect_equal "$(cat "$out")" 234
get -r -3 "${url}ten.css"
expect_equal "$(cat "$out")" 789
get -i -r 10- "${url}ten.css"
expect_text "$out" "416 Range Not Satisfiable"
get -I "${url}ten.css"
expect_text "$out" "Content-Length: 10"
get "${url}.well-known/security.txt"
expect_equal "$(cat "$out")" known
for path in .env .git/config docs/ docs/../../etc/hostname .well-known/../.env %2e%2e/etc/hostname none; do
    get -i --path-as-is "$url$path"
    expect_text "$out" "404 Not Found"
done
get -i -d text "$url"
expect_text "$out" "405 Method Not Allowed"

step "the same folder is not sent again, and the key belongs to it"
sent=$(uploads)
[ "$sent" -gt 0 ] || fail "nothing was counted"
launch --dir "$site" --key site
expect_json ".id == \"$vm\" and .replayed"
cp -r "$site" "$tmp/changed"
echo more >"$tmp/changed/more.html"
expect_exit 1 flyrpc launch "${small[@]}" --dir "$tmp/changed" --key site
expect_text "$err" "this key belongs to"
expect_exit 0 flyrpc destroy "$vm"
launch --dir "$site" --port 80
expect_exit 0 flyrpc destroy "$(json_get .id)"
expect_equal "$(uploads)" "$sent" "parts of folders"

step "a program begins in its folder, which it cannot change"
mkdir "$tmp/app"
printf '#!/bin/sh\ncat words; touch new 2>/dev/null || echo read-only; sleep 1000\n' >"$tmp/app/run"
echo "words of mine" >"$tmp/app/words"
chmod +x "$tmp/app/run"
launch --dir "$tmp/app" -- ./run
vm=$(json_get .id)
wait_for 30 "its words" log_has "out words of mine"
wait_for 30 "its words" log_has "out read-only"
expect_exit 0 flyrpc destroy "$vm"

step "nobody names a folder that another sent"
digest=$(cd "$tmp/host/state/folders" && find . -maxdepth 1 -type f | head -n 1 | cut -c 3-66)
workload=$(pack "4220$digest" cat words)
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/edge/state" --scope run --sub eve </dev/null) \
    run flyrpc rpc call --json fly.v1.Edge/Run "{\"workload\":\"$workload\",\"launch\":{
        \"region\":\"SIN\",\"cores\":1,\"memory_bytes\":100000000,\"key\":\"$(new_key)\"}}"
[ "$code" -ne 0 ] || fail "eve has it"
expect_text "$err" "not uploaded with your token"

step "what cannot be sent is refused with its name"
mkdir "$tmp/bad"
refused "has no index.html" "$tmp/bad"
refused "No such file" "$tmp/none"
ln -s none "$tmp/nowhere"
refused "nowhere is a broken symlink" "$tmp/nowhere" -- true
refused "No such file" ""
refused "is not a directory" "$tmp/app/run" -- true
mkfifo "$tmp/bad/pipe"
refused "bad/pipe is not a regular file" "$tmp/bad" -- true
rm "$tmp/bad/pipe"
ln -s ../app "$tmp/bad/out"
refused "bad/out is a symlink that points outside" "$tmp/bad" -- true
rm "$tmp/bad/out"
truncate -s 2G "$tmp/bad/large"
refused "more than 1073 MB" "$tmp/bad" -- true

step "host and edge die while a folder is sent: it is sent all the same"
use_edges run,read,destroy edge host
head -c 100M /dev/urandom >"$tmp/app/large"
start_upload flyrpc launch "${small[@]}" --dir "$tmp/app" --timeout 2m --json -- sleep 1000
# the host stands still with a part of it
arrives() {
    freeze host
    compgen -G "$tmp/host/state/folders/new-*" >/dev/null || { thaw host; false; }
}
wait_for 30 "a part of the folder" upload_reaches arrives
kill9_node host
continue_upload
rm -r "$tmp/host/state/folders"/new-*
start_member host --host
wait_for 30 "a part of the folder again" upload_reaches arrives
kill9_node edge
thaw host
finish_upload 0
vm=$(json_get .id)
cmp "$tmp/app/large" "$tmp/host/state/folders"/[0-9a-f]*/large || fail "the host has other bytes"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left host
stop_node host
