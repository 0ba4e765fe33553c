#!/bin/bash
# A secret of 256 KiB and 1,000 variables, from the command line and over HTTP. Larger input is refused.
# Labels: slow
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"

dash_s=150
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
# inside SCRIPT EXPECTED
inside() {
    expect_exit 0 flyrpc exec shop -- sh -c "$1"
    expect_equal "$(cat "$out")" "$2" "the output of '$1'"
}
# post STATUS ROUTE FILTER - the filter makes the body, and $text is the file `bundle`
post() {
    jq -cn --rawfile text "$tmp/bundle" "$3" >"$tmp/body"
    dash POST "/v1/apps/shop/$2?wait=2m" --json "@$tmp/body"
    http_is "$1"
}
bundle() { head -c "$1" /dev/urandom | base64 >"$tmp/bundle"; }

free_port
dash_url=http://127.0.0.1:$port
start_node a --host --host-cores 12 --region SIN --http "127.0.0.1:$port"
use a regions,launch,run,read,destroy,exec
wait_for 30 "the host" has_host
mkdir "$tmp/shop"
echo 'worker: sleep 1000' >"$tmp/shop/Procfile"

step "from the command line"
bundle 195000
seq -f 'SETTING_%g=a-value-of-the-usual-length' 1000 >"$tmp/env"
flyrpc deploy "$tmp/shop" --memory 64MB --disk 20MB --stop-timeout 1s --env-file "$tmp/env" --secret CA=- \
    <"$tmp/bundle" >"$out" 2>"$err" || fail "the deploy failed"
expect_text "$err" CA_FILE
inside 'env | grep -c ^SETTING_' 1000
inside 'cksum <$CA_FILE' "$(cksum <"$tmp/bundle")"

step "over HTTP"
bundle 195000
post 200 secrets '{set: {CA: $text}}'
post 200 env '{set: [range(1; 1001) | {key: "SETTING_\(.)", value: "new"}] | from_entries}'
inside 'env | grep -c "^SETTING_.*=new"; cksum <$CA_FILE' "1000"$'\n'"$(cksum <"$tmp/bundle")"

step "beyond the limits"
post 400 env '{set: [range(1025) | {key: "V\(.)", value: "x"}] | from_entries}'
post 422 secrets '{set: {SECOND: $text}}'
expect_text "$out" "variables total"
post 400 secrets '{set: {SECOND: ($text + $text)}}'
mapfile -t names < <(seq -f 'SETTING_%g' 1025)
expect_exit 64 flyrpc env unset shop "${names[@]}"
expect_text "$err" "the limit is"
expect_exit 0 flyrpc env unset shop "${names[@]:0:1000}"
inside 'env | grep -c ^SETTING_; true' 0
expect_exit 0 flyrpc apps destroy shop --yes
stop_node a
