#!/bin/bash
# A page that nobody touches shows what happens: a VM that comes, is unwell and goes, a node that dies and
# comes back. It prints how long each took to be seen. In Chromium; with --long in Debian's Firefox, too.
# Labels: slow cost=100 browser no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"

step "a node with programs and the dashboard, and one that only keeps machines"
printf '%s\n' name,region,address,cores,memory_bytes,status \
    sin-0,SIN,10.0.0.1:1,64,256000000000,available >"$tmp/machines.csv"
free_port
http=127.0.0.1:$port
export DASH_URL=http://$http
cluster_init home --region SIN --roles-for-join peer,admit # with one key holder, the cluster is not healthy
start_member home --host --http "$http"
cluster_join away --roles peer,admit --region SIN
start_member away --machines "$tmp/machines.csv"
use_edges regions,launch,run,read,destroy,watch home
export DASH_TOKEN=$FLYRPC_TOKEN
wait_for 30 "both to be alive" members_are alive home away

# Which warnings doctor has depends on this machine, such as on its firewall.
is_calm() {
    flyrpc doctor --json >"$out" 2>"$err" </dev/null && jq -e 'any(.about == "runtimes" and .level == "ok")' "$out" >/dev/null
}
wait_for 60 "doctor to find no problem" is_calm
calm=$(jq -r 'map(select(.level == "warning")) | length |
    if . == 0 then "Cluster is healthy" else "Cluster has \(.) warning" end' "$out")

now_ms() { date +%s%3N; }

shows() {
    awk -v since="$since" -v words="$1" '$1 >= since && $0 ~ words { print $1; exit }' "$tmp/seen" >"$tmp/at"
    [ -s "$tmp/at" ]
}

# seen WORDS - the page shows them, as it did not before `since`; `known` is when the cluster knew
seen() {
    wait_for 60 "the page to show: $1" shows "$1"
    echo "  $browser: \"$1\" after $(($(cat "$tmp/at") - known)) ms"
}

# act COMMAND... - what the page is to show next
act() {
    since=$(now_ms)
    expect_exit 0 "$@"
    known=$(now_ms)
}

# logged WORDS - by the node that the page asks, since `since`: sets `known`
logged() {
    known=$(grep -E -- "$1" "$tmp/home/log" | tail -n 1 | cut -d' ' -f1)
    known=$(date -d "${known:-@0}" +%s%3N)
    [ "$known" -ge "$since" ]
}

# a browser ends when it is asked to, and not with who started it
page=
end_page() {
    local code=$?
    [ -z "$page" ] || { kill -TERM "$page" && wait "$page"; } 2>/dev/null
    (exit "$code")
    cleanup_vms
}
trap end_page EXIT

# journey PROGRAM - with this browser
journey() {
    local vm name
    : >"$tmp/seen"
    timeout --preserve-status -k 60 1200 node "$root/tests/e2e/lib/web/watch.mjs" "$browser" "$1" \
        >"$tmp/seen" 2>"$tmp/browser.err" </dev/null &
    page=$!
    since=0
    wait_for 180 "the first page" shows "$calm"

    step "$browser: a VM comes, is unwell, and goes"
    act flyrpc launch --region SIN --memory 100MB --cores 1 --restart no --json -- \
        sh -c 'sleep 5; exit 3'
    vm=$(json_get .id)
    name=$(json_get .name)
    seen "$name"
    wait_for 60 "its end" logged "vm.observed vm=$vm state=7"
    seen "$name is down"
    act flyrpc destroy "$vm"
    seen "$calm"

    step "$browser: a node dies, and comes back"
    since=$(now_ms)
    kill9_node away
    wait_for 60 "its death to be known" logged "member node=away state=dead"
    seen "away is dead"
    since=$(now_ms)
    start_member away --machines "$tmp/machines.csv"
    wait_for 60 "its return to be known" logged "member node=away state=alive"
    seen "$calm"

    kill -TERM "$page"
    wait "$page" || fail "the browser's part: $(cat "$tmp/browser.err")"
    page=
}

browser=chrome
journey "$CHROMIUM"
if [ "${1:-}" = --long ]; then
    needs firefox-esr
    browser=firefox
    journey "$(command -v firefox-esr)"
fi
stop_node away
stop_node home
