#!/bin/bash
# deploy/down stops programs gracefully before it stops the nodes, and deploy/up starts them again.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs_root
needs crun slirp4netns mke2fs haproxy

export FLY_BIN
unset FLYNODE_RUNTIME FLYNODE_NAMES
dir="$tmp/a cluster"
base=$((9113 + RANDOM % 8 * 100)) # below the ports of free_port and deploy/deploy.sh

finish() {
    local status=$?
    "$root/deploy/down" --dir "$dir" 2>/dev/null
    (exit "$status")
    cleanup
}
trap finish EXIT

# launch NAME OPTION...
launch() {
    expect_exit 0 flyrpc launch --region SIN --memory 0.1 --cores 0.25 --port 8080 --volume "$1:/data:16MB" --wait \
        --stop-timeout 60 --name "$@" -- perl -e "$(cat "$root/tests/e2e/lib/shutdown_app.pl")"
}

get() { curl -fs -m 60 -H "Host: $1.localhost" "http://127.0.0.1:$((base + 79))$2"; }
has_event() { [[ $(get "$1" /events) == *"$2"* ]]; }

step "a web app and its database"
expect_exit 0 "$root/deploy/up" --dir "$dir" --port "$base"
# shellcheck disable=SC1091
. "$dir/env"
launch db --env STOP_S=2 # long enough for the agent to restart web, which it must not do
launch web --env STOP_S=1 --env SLOW_S=3 --env LINKED=1 --link db:8080 --stop-signal USR1
wait_for 60 "web to answer" has_event web start

step "a request in flight finishes, and still reaches the database"
get web /slow >"$tmp/response" &
request=$!
wait_for 60 "the request to arrive" has_event web request
expect_exit 0 "$root/deploy/down" --dir "$dir"
wait "$request" || fail "the request failed"
expect_equal "$(cat "$tmp/response")" "finished, db ok" "the response"

step "each program got one stop signal, exited by itself, and starts again with the cluster"
expect_exit 0 "$root/deploy/up" --dir "$dir" --port "$base"
wait_for 60 "web to answer" has_event web start
wait_for 60 "db to answer" has_event db start
expect_equal "$(get web /events)" "start request response USR1 exit start " "the events of web"
expect_equal "$(get db /events)" "start TERM exit start " "the events of db"
