#!/bin/bash
# A list of more apps than fit into one reply names each app once, also if links lead to other pages.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

deploy() { expect_exit 0 flyrpc deploy "$tmp/app" --memory 50MB --name "$@"; }
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
page_after() { expect_exit 0 flyrpc rpc call --json fly.v1.Apps/List "{\"after\":\"$1\"}"; }

mkdir "$tmp/app"
echo 'worker: exec sleep 10000' >"$tmp/app/Procfile"
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one
wait_for 60 "the host" has_host

step "68 apps, of which the first links to the last, and the 63rd to a later one"
for i in $(seq 11 77); do
    [ "$i" -ne 72 ] || continue
    deploy "app$i"
    expect_exit 0 flyrpc scale "app$i" 0
done
deploy app10 --link app77
deploy app72 --link app76

step "a page ends before the app whose link does not fit"
page_after ""
expect_json '(.apps | length) == 62 and (.next | startswith("app72/"))'
page_after "$(json_get .next)"
expect_json '(.apps | length) == 6 and (.next // "") == ""'

step "the list has each app once, with the verdict that the app has by itself"
expect_exit 0 flyrpc apps --json
expect_equal "$(json_get '.[].name' | xargs)" "$(seq -f app%g 10 77 | xargs)" "the apps"
cp "$out" "$tmp/list"
for name in app10 app72 app77; do
    expect_exit 0 flyrpc apps show "$name" --json
    expect_json '.host_loss == $listed' \
        --argjson listed "$(jq --arg name "$name" '.[] | select(.name == $name).host_loss' "$tmp/list")"
done
