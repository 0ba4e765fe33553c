#!/bin/bash
# A drain of a host moves the copies of an app to another one, for whoever deployed it; another program stays, and is
# named.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

cluster_init one --region SIN
start_member one --host --host-cores 8
cluster_join two --region SIN
start_member two --host --host-cores 8
use_edges regions,launch,run,read,destroy,watch,admin one two
wait_for 30 "both to see each other" members_are alive one two
has_two_hosts() { flyrpc machines --json 2>"$err" | jq -e 'map(select(.host != null)) | length == 2' >/dev/null; }
wait_for 30 "both hosts" has_two_hosts

step "an app of ada's, and a program, on one host"
expect_exit 0 flyrpc token create --sub ada --scope regions,launch,run,read,destroy
ada=$(cat "$out")
mkdir -p "$tmp/site"
echo "here" >"$tmp/site/index.html"
expect_exit 0 flyrpc cordon two
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc deploy "$tmp/site" --json
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --name other --wait --json -- sleep 1000
other=$(json_get .id)
expect_exit 0 flyrpc uncordon two

step "the host is drained"
expect_exit 2 flyrpc drain one --json
expect_json 'length == 2 and (.[] | select(.name == "site") | .why_not == null and .subject == "ada") and
    (.[] | select(.id == $id) | .why_not | test("only this host has"))' --arg id "$other"
expect_exit 0 flyrpc list --name site --json
expect_json 'length == 1 and .[0].subject == "ada" and .[0].state == "started"'
expect_equal "$(json_get '.[0].node')" two "where the app is"
expect_exit 0 flyrpc apps show site --json
expect_json '.owner == "ada" and .desired == 1 and .healthy == 1 and .release == 1'
expect_exit 0 flyrpc status "$other" --json
expect_json '.state == "started" and .node == "one"'

step "a replica stays if no other host accepts it"
expect_exit 2 flyrpc drain two --json
expect_json 'length == 1 and .[0].why_not != null'
expect_exit 0 flyrpc ps site --json
expect_json 'map(.healthy) == [true]'

step "a stopped app moves too, and stays stopped"
expect_exit 0 flyrpc uncordon one
expect_exit 0 flyrpc stop site --wait
expect_exit 0 flyrpc drain two
expect_exit 0 flyrpc apps --json
expect_json 'map(.state) == ["stopped"]'
expect_exit 0 flyrpc start site --wait --json
expect_json '.node == "one" and .app.healthy == 1'
