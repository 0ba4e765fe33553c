#!/bin/bash
# jobs/work_http.sh - queues over HTTP: the two workers of docs/reference/JOBS.md as they stand there, and the routes of
# the older queue.
. "$(dirname "$0")/../lib/lib.sh"

free_port
export FLY_HTTP=http://127.0.0.1:$port
launch_args=(--http "127.0.0.1:$port")
start_node a "${launch_args[@]}"
use a run,read

# ask METHOD PATH [CURL OPTION...] - the body is $out, the status `code`, the head $tmp/head
ask() {
    last="$1 $2"
    code=$(curl -sS -X "$1" -H "Authorization: Bearer $FLYRPC_TOKEN" -D "$tmp/head" -o "$out" -w '%{http_code}' \
        "$FLY_HTTP$2" "${@:3}" 2>"$err") || fail "curl"
}

# script LANGUAGE - that of the manual
script() {
    awk -v "begin=\`\`\`$1" '$0 == begin { on = 1; next } /^```$/ { on = 0 } on' "$root/docs/reference/JOBS.md"
}

step "the worker in bash and the one in Python, from the manual"
script bash >"$tmp/worker.sh"
script python >"$tmp/worker.py"
[ "$(grep -c . "$tmp/worker.sh")" -le 11 ] || fail "the worker in bash has grown"
[ "$(grep -c . "$tmp/worker.py")" -le 15 ] || fail "the worker in Python has grown"
(cd "$tmp" && exec bash worker.sh upper) 2>"$tmp/worker.err" &
python3 "$tmp/worker.py" back 2>>"$tmp/worker.err" &
expect_exit 0 flyrpc work put upper --data hello --wait=2m
expect_equal "$(cat "$out")" HELLO
expect_exit 0 flyrpc work put back --data hello --wait=2m
expect_equal "$(cat "$out")" olleh
expect_exit 0 flyrpc work workers --json
expect_json 'map(.queue) | sort == ["back", "upper"]'

step "binary data comes back as it was, and a lease has one answer"
head -c 1000000 /dev/urandom >"$tmp/bytes"
ask POST /v1/work/raw --data-binary @"$tmp/bytes"
expect_equal "$code" 201
id=$(json_get .id)
ask POST '/v1/work/raw/lease?for=60s'
cmp "$tmp/bytes" "$out" || fail "other data"
answer=$(sed -n 's/^location: *//Ip' "$tmp/head" | tr -d '\r')
ask POST '/v1/work/raw/lease'
expect_equal "$code" 204
ask PUT "/v1/work/$id/result?lease=1" --data-binary x
expect_equal "$code" 409
ask PUT "$answer" --data-binary @"$tmp/bytes"
expect_equal "$code" 200
ask GET "/v1/work/$id/result"
cmp "$tmp/bytes" "$out" || fail "another result"
ask GET "/v1/work/$id"
expect_equal "$(json_get .status)" worked

step "the older queue's routes, with its replies, words and codes"
ask POST /api/v1/work -d '{"data":{"a":1}}'
expect_equal "$code" 200
expect_json '.status == "accepted" and .data == {"a": 1} and (.accepted_by | startswith("api@"))'
id=$(json_get .callback)
ask GET "/api/v1/work/$id"
expect_equal "$(cat "$out")" '{"status":"pending"}'
expect_exit 0 flyrpc work run work --once -- cat
ask GET "/api/v1/work/$id"
expect_equal "$(cat "$out")" '{"status":"worked"}'
ask GET /api/v1/work/nothing
expect_equal "$code $(cat "$out")" '404 {"status":"404. not found!"}'
ask GET /api/v1/work
expect_equal "$code $(cat "$out")" '400 {"error":"No callback_id was given in GET request"}'
ask POST /api/v1/work -d '{"date":1}'
# shellcheck disable=SC2016 # as it stands
expect_equal "$code $(cat "$out")" '400 {"error":"POST body is NOT well-formed; `data` field is missing"}'
ask DELETE /api/v1/work
expect_equal "$code" 400

step "what is wrong is refused, with what to do"
ask POST '/v1/work/my%20photos' -d x
expect_equal "$code" 400
expect_text "$out" 'try the name my-photos'
head -c 1000001 /dev/zero >"$tmp/more"
ask POST /v1/work/raw --data-binary @"$tmp/more"
expect_equal "$code" 413
ask POST '/v1/work/raw?delay=soon' -d x
expect_equal "$code" 400
stop_node a
