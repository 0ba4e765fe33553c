#!/bin/bash
# The [cron] of an app: its entries are plans, run in one copy with all that the app has, and go with their release.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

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
# After a host's boot, a replica counts as started before it has a keeper again.
waits_for_a_keeper() {
    local sockets=("$tmp"/one/state/vms/*/ctl) socket job
    for socket in "${sockets[@]}"; do mv "$socket" "$socket.away" 2>/dev/null; done
    expect_exit 0 flyrpc work put "$queue" --data say
    job=$(cat "$out")
    run flyrpc work result "$job" --wait 1s
    [ "$code" -ne 0 ] || fail "the job ran without a keeper"
    for socket in "${sockets[@]}"; do mv "$socket.away" "$socket" 2>/dev/null; done
    expect_exit 0 flyrpc work result "$job" --wait 1m
}

step "what is no entry is refused before anything starts"
for wrong in 'a = "61 * * * * true"' 'a = "* * * * *"' 'a-b = "@daily true"' 'a = 5'; do
    manifest "$wrong"
    expect_exit 64 deploy shop
    expect_text "$err" "fly.toml:4: "
done
manifest 'a = "@daily true"'
expect_exit 64 deploy "$(printf 'a%.0s' {1..44})"
expect_text "$err" "at most 48 characters in total"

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
    waits_for_a_keeper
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

step "a plan cannot be changed or removed by hand"
expect_exit 0 flyrpc work cron "$queue" --json
expect_exit 64 flyrpc work cancel "$(json_get '.[0].id')"
expect_text "$err" "edit the app's [cron] table"
expect_exit 64 flyrpc work cron "$queue" say @hourly
expect_exit 0 flyrpc work cron reports mine @monthly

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

step "a stopped app and an app without replicas have no plans"
expect_exit 0 flyrpc stop "$app"
plans_are '[]'
expect_exit 0 flyrpc start "$app"
plans_are '["sad @monthly", "say 0 3 1 1 *"]'
expect_exit 0 flyrpc scale "$app" 0
plans_are '[]'
expect_exit 0 flyrpc scale "$app" 1
plans_are '["sad @monthly", "say 0 3 1 1 *"]'

step "a collaborator deploys two processes, and an entry runs in the main process"
app_is() { flyrpc apps show "$app" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
two_processes() { # CRON_ENTRY RELEASE_COMMAND
    printf '[processes]\nworker = "sleep 1000"\nside = "sleep 1001"\n[deploy]\nrelease_command = "%s"\n[cron]\n%s\n' \
        "$2" "$1" >"$tmp/app/fly.toml"
}
runs_in_main() {
    expect_exit 1 flyrpc work put "$queue" --data sad --wait --timeout 60s
    expect_text "$err" "exit code 3: \`flyrpc logs $main\`"
}
expect_exit 0 flyrpc apps share "$app" bob
bob=$(flyrpc token create --state "$tmp/one/state" --sub bob --scope regions,launch,run,read,destroy,exec)
two_processes 'sad = "@daily exit 3"' true
FLYRPC_TOKEN=$bob expect_exit 0 deploy "$app" --count 1
plans_are '["sad @daily"]'
expect_exit 0 flyrpc scale "$app" side=2 # the app's newest VM
wait_for 30 "the old replicas to stop" app_is .settled
main=$(json_get '.replicas[] | select(.process == "worker") | .id')
FLYRPC_TOKEN=$bob runs_in_main

step "the client is killed during the release command, and the plans change when the rollout ends"
two_processes 'late = "@weekly true"' 'until [ -e /tmp/go ]; do sleep 0.1; done'
flyrpc deploy "$tmp/app" --name "$app" >"$tmp/killed" 2>&1 </dev/null &
client=$!
command_vm='.rollout.release as $new | .replicas[] | select(.release == $new and .state == "started") | .id'
wait_for 60 "the release command" app_is "$command_vm"
vm=$(json_get "$command_vm")
kill -KILL "$client"
wait "$client" 2>/dev/null || true
runs_in_main
plans_are '["sad @daily"]'
run flyrpc exec "$vm" -- touch /tmp/go # the VM may stop before exec has returned
wait_for 60 "the rollout to end" app_is '.rollout == null'
plans_are '["late @weekly"]'
expect_exit 0 flyrpc work put "$queue" --data late --wait --timeout 60s

step "a destroyed app has no plans, and a user's own plan remains"
expect_exit 0 flyrpc apps destroy "$app"
expect_exit 0 flyrpc work cron --json
expect_json 'map(.plan) == ["mine"]'
stop_node two
stop_node one
