#!/bin/bash
# A refusal names only options of the command that prints it, even if the text comes from a node or from shared code.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

export XDG_CACHE_HOME=$tmp/cache
# refused CODE ARGUMENT... - checks the text and the JSON. Standard input is $tmp/input.
refused() {
    expect_exit "$1" with_input "${@:2}" --json
    cat "$err" "$out" >"$tmp/said"
    python3 "$(dirname "${BASH_SOURCE[0]}")/../lib/named_options.py" output "$tmp/said" "${@:2}" >"$tmp/verdict" ||
        fail "$(cat "$tmp/verdict")"
}
with_input() { timeout "$call_s" flyrpc "$@" <"$tmp/input"; }

cluster_init one --region SIN
start_member one --host --host-cores 4 --names "$at"
use_edges regions,launch,run,exec,read,destroy,admin one
mkdir "$tmp/shop"
echo hello >"$tmp/shop/index.html"
echo "not a variable" >"$tmp/input"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB

step "hints from the node"
refused 2 launch --region SIN --cores 1 --memory 64MB --count 1000
expect_text "$err" --partial
refused 2 scale shop 1000
expect_json '.error.hint | test("fewer")'
refused 2 deploy "$tmp/shop" --name other --memory 64MB --cores 1 --count 1000
expect_json '.error.hint | test("fewer")'
refused 2 scale shop --memory 100000
refused 64 rollback shop 7
refused 64 run shop

step "errors from code that several commands share"
refused 64 secrets set shop
expect_text "$err" NAME=VALUE
refused 64 secrets set shop PORT=80
refused 64 region add "no code" Nowhere
mkfifo "$tmp/shop/pipe"
refused 64 launch --region SIN --cores 1 --memory 64MB --dir "$tmp/shop"
expect_text "$err" "--dir: "
refused 64 deploy "$tmp/shop"
expect_text "$err" "not a regular file"
echo "not an archive" >"$tmp/image.tar"
refused 64 deploy "$tmp/image.tar"
expect_text "$err" "not an image"

expect_exit 0 flyrpc apps destroy shop
stop_node one
