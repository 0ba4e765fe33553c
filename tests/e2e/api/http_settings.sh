#!/bin/bash
# An app's settings, differences, volumes and log search over HTTP, and the sign-in code of `flyrpc dash --open`.
# Labels: heavy cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"

scopes=regions,launch,run,read,destroy,exec
dash_s=150
app=/v1/apps/shop

# change STATUS ROUTE JSON - waits for the change to end
change() {
    dash POST "$app/$2?wait=2m" --json "$3"
    http_is "$1"
}
# shows ROUTE FILTER - no answer may contain the secret
shows() {
    dash GET "$app/$1"
    http_is 200
    refuse_text "$out" hunter2
    expect_json "$2"
}
has() { dash GET "$app/$1" && jq -e "$2" "$out" >/dev/null; }

step "an app whose variable contains its secret"
free_port
dash_url=http://127.0.0.1:$port
start_node a --host --host-cores 12 --region SIN --http "127.0.0.1:$port"
use a "$scopes"
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host
mkdir "$tmp/shop"
# shellcheck disable=SC2016
echo 'for i in 1 2 3; do echo "Mode $MODE <b>$i</b>"; done; exec sleep 1000' >"$tmp/shop/run.sh"
expect_exit 0 flyrpc deploy "$tmp/shop" --worker --memory 100MB --stop-timeout 1s --env MODE=first \
    --env URL=db://u:hunter2@db --secret DB=hunter2 --secret KEY=hunter2-old -- sh run.sh
shows config '.release == 1 and (.processes[0] | .secrets == ["DB", "KEY"] and .command == "sh run.sh" and
    .env == [{name: "MODE", value: "first", persistent: false}, {name: "URL", value: null, persistent: false}])'
wait_for 60 "the first release's lines" has 'logs?q=mode+first' '.lines | length == 3'

step "differences name a secret, and show none of its values"
change 200 secrets '{"set":{"KEY":"hunter2-new","MODE":"hunter2-mode"}}'
shows 'diff?from=1&to=2' '.changes | map([.kind, .name, .change, .from, .to]) | sort ==
    [["secret", "KEY", "changed", null, null], ["secret", "MODE", "changed", null, null]]'
dash GET "$app/diff?from=1&to=9"
http_error 404 NOT_FOUND

step "ports, schedules and mounts change without the source, and the next deploy keeps them"
free_port
change 422 ports '{"unpublish":["1"]}'
change 422 schedules '{"set":{"clean":"61 * * * * true"}}'
change 400 schedules '{"set":{"a=b":"@daily true"}}'
change 400 mounts '{}'
change 200 ports "{\"publish\":[\"$port:53/udp\"]}"
shows 'diff?from=2&to=3' ".changes | map([.kind, .name, .to]) == [[\"port\", \"$port/udp\", \"53\"]]"
change 200 schedules '{"set":{"clean":"0 3 * * * echo \"a  b\""}}'
change 200 mounts '{"mount":["stock:/stock:20MB"]}'
echo '# new' >>"$tmp/shop/run.sh"
expect_exit 0 flyrpc deploy "$tmp/shop" --env URL=none
shows config '.release == 6 and .processes[0].mounts == [{volume: "stock", path: "/stock", read_only: false}] and
    .schedules == [{name: "clean", times: "0 3 * * *", command: "echo \"a  b\"", persistent: true}]'
shows 'diff?from=5&to=6' '.changes | map([.kind, .from, .to]) | sort == [["files", null, null], ["variable", null, "none"]]'
dash GET "$app"
expect_json ".schedules == [{name: \"clean\", times: \"0 3 * * *\"}] and .published[0].port == $port"

step "volumes"
shows volumes '.warnings == [] and .backups.enabled == false and
    (.volumes[0] | .name == "stock" and .disk.size_bytes == 20000000 and .standby.state == "none")'
dash POST "$app/volumes" --json '{"volume":"stock","action":"delete_snapshot"}'
http_error 400 INVALID_ARGUMENT
dash POST "$app/volumes" --json '{"volume":"other","action":"snapshot"}'
http_error 404 NOT_FOUND
dash POST "$app/volumes" --json '{"volume":"stock","action":"snapshot"}'
http_is 200
wait_for 60 "the snapshot" has volumes '.volumes[0].disk | (.busy | not) and (.snapshots | length) == 1'

step "a rollback restores variables only on request, and never secrets"
change 422 env '{"set":{"URL":"bad"},"process":"worker"}' # only Compose services have their own
change 200 env '{"set":{"URL":"bad"}}'
change 200 rollback '{"release":6}'
shows config '.processes[0].env | any(.value == "bad")'
change 200 rollback '{"release":6,"restore_env":true}'
shows config '.processes[0] | .env == [{name: "URL", value: "none", persistent: false}] and .secrets == ["DB", "KEY", "MODE"]'

step "the page and flyrpc find the same lines, across releases"
shows 'logs?q=mode+FIRST' '.warnings == [] and .next == null and
    (.lines | map([.release, .from, .text])) == [range(1; 4) | [1, "out", "Mode first <b>\(.)</b>"]]'
first=$(json_get '.lines[0].time')
expect_exit 0 flyrpc logs shop --search 'mode FIRST' --json
expect_json 'map(.text) == [range(1; 4) | "Mode first <b>\(.)</b>"]' --slurp
shows 'logs?q=first&limit=2' '.lines | map(.text[-5:]) == ["2</b>", "3</b>"]'
shows "logs?q=first&limit=2&before=$(json_get .next)" '.next == null and (.lines | map(.text[-5:])) == ["1</b>"]'
shows "logs?q=mode&until=$first" '.lines == []'
shows "logs?q=mode&since=$first&release=1" '(.lines | length) == 3'
expect_exit 0 flyrpc logs shop --search mode --until "$first"
expect_equal "$(cat "$out")" "" "the lines before the first one"
expect_exit 64 flyrpc logs shop --since 1m --until 2m
dash GET "$app/logs?since=yesterday"
http_error 400 INVALID_ARGUMENT

step "another user reads neither settings nor logs"
eve=$(flyrpc token create --state "$tmp/a/state" --subject eve --scope "$scopes")
for route in config 'diff?from=7&to=8' logs volumes; do
    FLYRPC_TOKEN=$eve dash GET "$app/$route"
    http_is 403
done

step "what the dashboard's forms need"
dash GET /v1/app-settings
expect_json '.settings | any(.field == "memory_mb" and .kept) and any(.name == "follow" and .type == "flag")'
change 400 settings '{"cores":"many"}'
change 200 settings '{"cores":"shared","memory_mb":"shared","stop_timeout":"1s"}'
shows config '.processes[0].options["stop-timeout"] == "1s"'
dash GET "$app"
expect_json '.processes[0].reserved_millicores == 0'
admin=$(flyrpc token create --state "$tmp/a/state" --subject root --scope admin)
FLYRPC_TOKEN=$admin dash PUT /v1/audience --json '{}'
http_error 400 INVALID_ARGUMENT
FLYRPC_TOKEN=$admin dash PUT /v1/audience --json '{"automatic_ports":"some"}'
http_error 400 INVALID_SPEC
FLYRPC_TOKEN=$admin dash PUT /v1/audience --json '{"automatic_ports":"lan"}'
dash GET /v1/audience
expect_json '.automatic_ports == "lan"'
FLYRPC_TOKEN=$admin dash POST /v1/users/eve/revoke
http_is 200
FLYRPC_TOKEN=$eve dash GET "$app"
http_is 401

step "the code of flyrpc dash --open works once"
mkdir "$tmp/path"
# shellcheck disable=SC2016
printf '#!/bin/sh\necho "$1" >"$0.new" && mv "$0.new" "$0.url"\n' >"$tmp/path/xdg-open"
chmod +x "$tmp/path/xdg-open"
PATH=$tmp/path:$PATH expect_exit 0 flyrpc dash --open
expect_equal "$(cat "$out")" "$dash_url" "the printed address"
wait_for 30 "the browser" test -e "$tmp/path/xdg-open.url"
opened=$(cat "$tmp/path/xdg-open.url")
expect_text "$err" "$opened"
expect_equal "${opened%=*}" "$dash_url/#code" "the opened address"
call POST /v1/login --json "{\"code\":\"$(printf '0%.0s' {1..64})\"}"
http_error 404 NOT_FOUND
call POST /v1/login --json "{\"code\":\"${opened#*=}\"}"
expect_equal "$(json_get .token)" "$FLYRPC_TOKEN" "the token"
call POST /v1/login --json "{\"code\":\"${opened#*=}\"}"
http_error 404 NOT_FOUND
refuse_text "$tmp/a/log" hunter2

step "a long value is shown whole, and a quoted secret is not shown"
expect_exit 0 flyrpc deploy "$tmp/shop" --env "LONG=$(printf 'x%.0s' {1..3000})" --secret "KEY=it's hunter2" -- \
    sh run.sh "it's hunter2"
shows config '.processes[0] | .command == null and any(.env[]; .name == "LONG" and (.value | length) == 3000)'
expect_exit 0 flyrpc apps destroy shop
stop_node a
