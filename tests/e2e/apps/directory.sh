#!/bin/bash
# Commands take the app from -a or from the current directory, and never an app that the user may not mean.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one

# within DIRECTORY CODE ARGUMENT... - runs flyrpc there
within() {
    cd "$tmp/$1" || fail "there is no directory $1"
    expect_exit "$2" flyrpc "${@:3}"
}
# refuses DIRECTORY TEXT - a change from there is refused for this reason
refuses() {
    within "$1" 64 stop
    expect_text "$err" "$2"
}
desired_is() {
    expect_exit 0 flyrpc apps show "$1" --json
    expect_json ".desired == $2"
}
mkdir "$tmp/shop" "$tmp/clone"
echo one >"$tmp/shop/index.html"

step "a directory that names no app, and arguments that are no image"
refuses shop "is missing"
within shop 64 secrets set A=hunter2 B=2
expect_text "$err" "APP[/SERVICE] is missing"
within . 64 deploy ./shpo
expect_text "$err" "did you mean ./shop?"
within . 0 deploy shpo --plan
expect_text "$err" "there is no directory 'shpo', so it is taken as the name of an image; did you mean shop?"
within . 64 deploy shop/index.html
expect_text "$err" "run flyrpc deploy shop"
printf 'name: my_stack\nservices: {front: {image: "web:1"}}\n' >"$tmp/clone/compose.yaml"
within . 0 deploy clone/compose.yaml --plan
expect_text "$out" "front"
within clone 1 ps
expect_text "$err" "using the app my-stack, which this directory's configuration file names"
rm "$tmp/clone/compose.yaml"
within shop 0 deploy --plan
refuses shop "is missing"

step "a deploy makes it the app's directory"
within . 0 deploy shop -e COLOUR=blue
within shop 0 status --json
refuse_text "$err" "using the app"
expect_json '.state == "started" and .app.name == "shop"'
replica=$(json_get .id)
within shop 0 scale count 2
expect_text "$out" "2 of 2 healthy"
within shop 0 env list
expect_text "$out" "COLOUR=blue"

within shop 0 exec shop sh -c 'echo "$COLOUR"'
expect_text "$out" blue
within . 0 exec -a shop --json echo --json
expect_text "$out" --json
within . 64 exec shop web -- ls
within shop 1 proxy --bind 192.0.2.1
expect_text "$err" "cannot listen on port"
within . 0 releases shop
expect_text "$out" " deploy"

step "the name of an app means the app"
within . 0 status shop
expect_text "$out" "2 of 2 healthy"
within . 0 stats -a shop --json
expect_equal "$(jq -r .name "$out" | xargs)" "shop shop" "the replicas with statistics"
within shop 0 scale 1
within . 1 destroy shop
expect_text "$err" "flyrpc apps destroy shop"
within . 64 destroy shop/web
expect_text "$err" "is not a VM"
within shop 64 apps destroy
within . 1 stop -a "$replica"
expect_text "$err" "no app has the name"
for command in logs ps releases "scale 1 -a"; do
    # shellcheck disable=SC2086
    within . 1 $command shpo
    expect_text "$err" "did you mean shop?"
done

step "a second rollback says that it undoes the first"
echo two >"$tmp/shop/index.html"
within shop 0 deploy
within shop 0 rollback
expect_text "$out" "rollback to release 1"
refuse_text "$err" "was rolled back"
within shop 0 rollback
expect_text "$err" "this returns to release 2, which was rolled back by release 3"

step "a copy, a fresh clone and a renamed app"
cp -a "$tmp/shop" "$tmp/copy"
refuses copy "is missing"
echo 'app = "shop"' | tee "$tmp/shop/flylight.toml" >"$tmp/copy/flylight.toml"
refuses copy "you deployed that app from $(realpath "$tmp/shop")"
XDG_CONFIG_HOME=$tmp/laptop within copy 0 ps
echo 'app = "store"' >"$tmp/shop/flylight.toml"
refuses shop "names store, but was last deployed as shop"
rm "$tmp/shop/flylight.toml"

step "an app whose name looks like a count, from the same directory"
within shop 0 deploy -a 2
refuses shop "was deployed as shop and as 2"
within shop 0 scale 2 0
desired_is 2 0
desired_is shop 1
within . 0 apps destroy -a 2
refuses shop "was deployed as shop and as 2"
within shop 0 deploy
within shop 0 ps

step "another cluster, and another app of the same name"
start_node other
(
    unset FLYRPC_CA
    use other read,run
    refuses shop "was deployed to another cluster"
) || fail "the other cluster"
within . 0 apps destroy shop
XDG_CONFIG_HOME=$tmp/laptop within copy 0 deploy
refuses shop "shop was created anew"
desired_is shop 1
within . 0 apps destroy shop
