#!/bin/bash
# Who is signed in at the dashboard stays so when its node is killed: readers of events go on behind the last one
# that they saw, and who signed out is out.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
begin_node() { start_node a --http "${dash_url#http://}" --launches-per-minute 1000; }
begin_node
use a regions,launch,destroy,watch

# sign_in NAME - the cookie into $tmp/NAME
sign_in() {
    call POST /v1/session --data "{\"token\":\"$FLYRPC_TOKEN\"}" -c "$tmp/$1"
    http_is 200
}

# whole - what came in whole blocks: a line for each, its id and its event's number
whole() {
    awk '/^id: / { id = $2 } /^data: .*"seq":/ { match($0, /"seq":[0-9]+/); seq = substr($0, RSTART + 6, RLENGTH - 6) }
        /^$/ && id { print id, seq; id = seq = "" }' "$tmp/events"
}

# follow - as a browser does: it asks again, with the last id
follow() {
    while :; do
        id=$(whole | tail -n 1 | cut -d' ' -f1)
        curl -sN -b "$tmp/reader" ${id:+-H "Last-Event-ID: $id"} "$dash_url/v1/events" >>"$tmp/events"
        sleep 0.1
    done
}

# change COUNT - as many VMs come and go
change() {
    local i
    for ((i = 0; i < $1; i++)); do
        expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
        last_vm=$(json_get .id)
        expect_exit 0 flyrpc destroy "$last_vm"
    done
}
more_than() { [ "$(whole | wc -l)" -gt "$1" ]; }
last_came() { grep -q "vm_destroyed.*$last_vm\|$last_vm.*vm_destroyed" "$tmp/events"; }

step "a reader, and one who signs out"
sign_in reader
sign_in leaver
: >"$tmp/events"
follow 2>/dev/null &
wait_for 20 "the reader's first place" grep -q '^id:' "$tmp/events"
change 3
call DELETE /v1/session -b "$tmp/leaver" -H "Origin: $dash_url"
http_is 204

# busy - VMs come and go, whoever answers
busy() {
    while :; do
        flyrpc destroy "$(flyrpc launch --region SIN --memory 1 --cores 1 --json | jq -r .id)" || sleep 0.1
    done >/dev/null 2>&1 </dev/null
}

step "the node is killed in the midst of changes, three times"
busy &
worker=$!
for ((life = 0; life < 3; life++)); do
    seen=$(whole | wc -l)
    wait_for 30 "more events" more_than "$((seen + 10))"
    kill9_node a
    begin_node
done
kill "$worker"
change 1
wait_for 30 "the last event" last_came

step "every event came once"
whole | awk '$2 { if (last && $2 != last + 1) { print "after", last, "came", $2; bad = 1 } last = $2; n++ }
    END { exit bad || n < 30 }' >"$out" || fail "events"

step "who was signed in is, who signed out is not"
call GET /v1/session -b "$tmp/reader"
http_is 200
call GET /v1/session -b "$tmp/leaver"
http_error 401 UNAUTHENTICATED

step "what is damaged lets nobody in, and ends no start"
for more in -1 +200000; do
    stop_node a
    truncate -s "$more" "$tmp/a/state/signed-out"
    begin_node
    call GET /v1/session -b "$tmp/reader"
    http_error 401 UNAUTHENTICATED
    sign_in reader
    call GET /v1/session -b "$tmp/reader"
    http_is 200
done
refuse_text "$tmp/a/log" "${FLYRPC_TOKEN:20:40}"
stop_node a
