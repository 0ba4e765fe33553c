#!/bin/bash
# No response and no list has the value of a secret, in whichever release it was a variable, or after its replacement.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"

needs restic
secret=hunter2-xyzzy
expect_url_hidden() {
    expect_exit 0 flyrpc env list "$1"
    refuse_text "$out" "$secret"
    expect_text "$err" "URL is hidden"
}
# Reads every route about the app, with each pair of stored releases, and the command's lists.
expect_hidden() {
    local path from to numbers
    expect_exit 0 flyrpc releases shop --json
    numbers=$(json_get '.[].release')
    for path in apps 'apps?events=20' apps/shop apps/shop/{config,source,releases} vms events; do
        dash GET "/v1/$path"
        [ "$path" = events ] || http_is 200
        refuse_text "$out" "$secret"
    done
    for from in $numbers; do
        for to in $numbers; do
            dash GET "/v1/apps/shop/diff?from=$from&to=$to"
            http_is 200
            refuse_text "$out" "$secret"
        done
    done
    expect_url_hidden shop
    expect_exit 0 flyrpc env list shop --json
    expect_json 'any(.name == "URL" and .value == null) and any(.name == "MODE" and .value == "plain-text")'
}
expect_release() {
    expect_exit 0 flyrpc releases shop --json
    expect_json ".[0].release == $1"
}

free_port
dash_url=http://127.0.0.1:$port
start_node a --host --region SIN --http "127.0.0.1:$port"
use a regions,launch,run,read,destroy,watch,exec,admin
mkdir "$tmp/shop"
echo 'worker: exec sleep 100000' >"$tmp/shop/Procfile"

step "an app without a release, and its first deploy"
expect_exit 0 flyrpc apps create draft
expect_exit 0 flyrpc env set draft "URL=pg://ada:$secret@db"
expect_exit 0 flyrpc secrets set draft "KEY=$secret"
expect_exit 0 flyrpc secrets set draft KEY=another-value
expect_url_hidden draft
expect_exit 0 flyrpc deploy "$tmp/shop" --name draft --min-uptime 1s
expect_url_hidden draft
expect_exit 0 flyrpc apps destroy draft
expect_exit 0 flyrpc trash restore draft
expect_url_hidden draft
expect_exit 0 flyrpc apps destroy draft --purge

step "a value becomes a secret after the release that added it"
expect_exit 0 flyrpc deploy "$tmp/shop" --min-uptime 1s
expect_exit 0 flyrpc env set shop "URL=pg://ada:$secret@db" MODE=plain-text PIN=4711
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/backups" staple
RESTIC_PASSWORD=staple expect_exit 0 flyrpc backup setup "$tmp/backups"
is_idle() { run flyrpc backup status --json && jq -e '.running_on | not' "$out" >/dev/null; }
wait_for 120 "the first backup" is_idle
expect_exit 0 flyrpc backup now
dash GET '/v1/apps/shop/diff?from=1&to=2'
expect_json 'any(.changes[]; .name == "URL" and .persistent and (.to | contains($secret)))' --arg secret "$secret"
expect_exit 0 flyrpc secrets set shop "KEY=$secret" PIN=4711
expect_hidden
dash GET '/v1/apps/shop/diff?from=1&to=2'
expect_json 'any(.changes[]; .name == "PIN" and .to == null)'

step "the secret is replaced, and the releases that had it are deleted"
expect_exit 0 flyrpc secrets set shop KEY=another-value
expect_hidden
for version in 5 6 7; do
    echo "$version" >"$tmp/shop/version"
    expect_exit 0 flyrpc deploy "$tmp/shop"
done
expect_hidden

step "a rollback keeps the value hidden, and the record of former secrets is no secret and no change"
expect_exit 0 flyrpc rollback shop 6 --restore-env
expect_hidden
expect_exit 0 flyrpc secrets set shop KEY=another-value
expect_release 8
expect_exit 0 flyrpc secrets list shop --json
expect_json '. == ["KEY", "PIN"]'
expect_exit 0 flyrpc exec shop -- env
expect_text "$out" "URL=pg://ada:$secret@db"
refuse_text "$out" former

step "a backup from before the secret replaces the app"
expect_exit 0 flyrpc backup restore --app shop --yes
has_no_secrets() { run flyrpc secrets list shop --json && jq -e '. == []' "$out" >/dev/null; }
wait_for 60 "the restored release" has_no_secrets
expect_hidden
expect_exit 0 flyrpc apps destroy shop
stop_node a
