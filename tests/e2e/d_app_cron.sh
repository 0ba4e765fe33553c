#!/bin/bash
# The [cron] of an app: its entries are plans, run in one copy with all that the app has, and go with their release.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/run.sh"

printf 'name,region,cores,memory_bytes\nother,DEN,1,1000000000\n' >"$tmp/machines.csv"
cluster_init one --region SIN
start_member one --host --host-cores 12
cluster_join two
start_member two --machines "$tmp/machines.csv"
use_edges regions,launch,run,read,destroy,exec one
wait_for 30 "both to see each other" members_are alive one two
mkdir "$tmp/app"
echo "from a file" >"$tmp/app/words"
manifest() { printf '[processes]\nworker = "sleep 1000"\n[cron]\n%s\n' "$1" >"$tmp/app/fly.toml"; }
deploy() { flyrpc deploy "$tmp/app" --memory 64MB --region SIN --name "$@"; }
plans_are() {
    expect_exit 0 flyrpc work cron --json
    expect_json "map(select(.queue == \"$queue\") | .plan + \" \" + .times) | sort == $1"
}

step "what is no entry is refused before anything starts"
for wrong in 'a = "61 * * * * true"' 'a = "* * * * *"' 'a-b = "@daily true"' 'a = 5'; do
    manifest "$wrong"
    expect_exit 64 deploy shop
    expect_text "$err" "fly.toml:4: "
done

step "an entry runs once, in one copy, whichever node has its queue"
manifest 'say = "0 3 1 1 * echo \"$(cat words), $SECRET\""
sad = "@monthly echo it is wrong >&2; exit 3"'
homes() { flyrpc work stats --json | jq '[.[].slice] | unique | length'; }
for ((i = 0; i < 30 && $(homes) < 2; i++)); do
    app=shop-$i
    queue=flylight.cron.admin.$app
    [ "$i" -eq 0 ] || expect_exit 0 flyrpc apps destroy "shop-$((i - 1))"
    expect_exit 0 deploy "$app" --count 2 --secret SECRET=hush
    expect_exit 0 flyrpc work put "$queue" --data say --wait --timeout 60s
    said() { flyrpc logs "$app" >"$out" 2>"$err" </dev/null && grep -q 'out from a file, hush' "$out"; }
    wait_for 30 "its output in the log" said
    expect_equal "$(grep -c 'cron say begins' "$out")" 1 "runs"
done
expect_exit 0 flyrpc work cron --json
expect_json 'length == 2'
plans_are '["sad @monthly", "say 0 3 1 1 *"]'

step "what fails is kept with its exit code; nothing else runs, and for nobody else"
expect_exit 1 flyrpc work put "$queue" --data sad --wait --timeout 60s
expect_text "$err" "exit code 3"
expect_exit 1 flyrpc work put "$queue" --data 'say}; id #' --wait --timeout 60s
expect_text "$err" "is not the name of a"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/one/state" --sub eve --scope run,read,admin) \
    expect_exit 1 flyrpc work put "$queue" --data say --wait --timeout 60s
expect_text "$err" "only the app's owner"

step "plans follow the release"
manifest 'say = "@monthly true"'
expect_exit 0 deploy "$app"
plans_are '["say @monthly"]'
expect_exit 1 flyrpc work put "$queue" --data sad --wait --timeout 60s
expect_exit 0 flyrpc rollback "$app"
plans_are '["sad @monthly", "say 0 3 1 1 *"]'

step "a program that is run once is a job too"
expect_exit 0 flyrpc run "$app" -- /bin/cat words
expect_exit 5 flyrpc run "$app" -- sh -c 'exit 5'
expect_exit 0 flyrpc work list "flylight.run.admin.$app" --json
expect_json 'map([.worker, .status]) | sort == [["cat", "worked"], ["sh", "failed"]]'

step "an app that answers no requests is scaled as a worker"
expect_exit 0 flyrpc scale "$app" worker=3 --json
expect_json '.started == 1 and .ended == 0'

expect_exit 0 flyrpc apps destroy "$app"
plans_are '[]'
stop_node two
stop_node one
