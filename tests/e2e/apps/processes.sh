#!/bin/bash
# The processes of an app are deployed, scaled and rolled back together, and share its persistent variables.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

app=$tmp/shop
change() { expect_exit 0 flyrpc "$@" --json; }
deploy() { change deploy "$app" --disk 10MB "$@"; }
# healthy PROCESS... - the app has exactly these replicas
healthy() {
    expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name":"shop"}'
    cp "$out" "$tmp/status"
    expect_equal "$(jq -r '[.status.replicas[]? | select(.vm.healthy) | .process] | sort | join(" ")' "$out")" "$*" replicas
}
replica() { jq -r --arg p "$1" "first(.status.replicas[] | select(.process == \$p)) | .vm.$2" "$tmp/status"; }
inside() { expect_exit 0 flyrpc exec "$(replica "$1" id)" -- sh -c "$2"; }

cluster_init one --region SIN
start_member one --host --host-cores 16
use_edges regions,launch,run,read,destroy,exec one
mkdir "$app"
printf 'web: python3 -m http.server 8080\nworker: sleep 1000\nconsole: sh\n' >"$app/Procfile"
cat >"$app/flylight.toml" <<'TOML'
min_uptime = "1s"
env.LOG = "info"
vm = [{memory = "100mb"}, {memory = "64mb", processes = ["worker"]}]
mounts = [{source = "spool", destination = "/spool", initial_size = "10MB", processes = ["mail"]}]
processes.mail = {command = "sleep 2000", cpus = 2}
TOML
echo 'processes.web = ""' >>"$app/flylight.toml"

step "each process has its own command, size and volumes"
deploy --plan
expect_json '.volumes == 0 and (.processes | map([.name, .count]) | sort) == [["console", 0], ["mail", 1], ["worker", 1]]'
deploy --secret KEY=1
expect_json '.started == 3'
healthy mail web worker
expect_equal "$(replica mail cores) $(replica worker cores)" "2 1" cores
inside mail 'touch /spool/letter && [ "$KEY $LOG" = "1 info" ] && [ -z "$PORT" ]'
inside web '! test -e /spool'

step "a process is scaled alone, and a deploy keeps its count"
change scale shop worker=2 web=0
expect_json '.release == 1 and .started == 1 and .ended == 1 and .url == null'
for wrong in "jobs=1" "mail=2" "1 web=2" "worker=-1" "--process jobs --cores 2"; do
    read -ra words <<<"$wrong"
    expect_exit 64 flyrpc scale shop "${words[@]}"
done
deploy
expect_json '.release == 1 and .started == 0'
healthy mail worker worker
change scale shop 1
change scale shop --process worker --cores 2
healthy mail web worker worker
expect_equal "$(replica web cores) $(replica worker cores)" "1 2" cores

step "a variable from env set reaches all processes, and outlasts deploys and rollbacks"
change env set shop LOG=debug 'GREETING=a b'
expect_exit 64 flyrpc env set shop KEY=2
expect_exit 64 flyrpc env unset shop MISSING
deploy
expect_json '.started == 0'
sed -i '/^worker/d' "$app/Procfile"
deploy
expect_text "$err" "removes the process worker"
healthy mail web
change secrets set shop KEY=3
change env unset shop GREETING
change rollback shop
healthy mail web worker
inside worker '[ "$KEY $LOG ${GREETING-none}" = "3 debug none" ]'
inside mail 'test -e /spool/letter'
change env list shop
expect_json '. == [{name: "LOG", value: "debug", persistent: true}]'

step "a worker that crashes within its minimum uptime fails the whole release, also across a node's restart"
echo 'worker: until [ -e /tmp/crash ]; do sleep 0.2; done; echo no queue; exit 1' >>"$app/Procfile"
expect_exit 64 flyrpc deploy "$app" --min-uptime 0.5s
flyrpc deploy "$app" --min-uptime 10m >"$tmp/deploy.log" 2>&1 </dev/null &
client=$!
# new_worker - finds the rollout's healthy worker
new_worker() {
    flyrpc rpc call --json fly.v1.Apps/Get '{"name":"shop"}' 2>"$err" | jq -er '.status | .app.rollout.release.number as $n |
        .replicas[]? | select(.release == $n and .process == "worker" and .vm.healthy) | .vm.id' >"$tmp/worker"
}
wait_for 60 "the new worker" new_worker
stop_node one
start_member one --host --host-cores 16
wait_for 60 "the new worker after the restart" new_worker
flyrpc exec "$(<"$tmp/worker")" -- touch /tmp/crash >"$out" 2>"$err" # the crash may end this command
wait "$client"
expect_equal "$?" 1 "the deploy's exit code"
expect_text "$tmp/deploy.log" "no queue"
healthy mail web worker

step "an app without replicas keeps its name and settings"
change scale shop web=0 worker=0 mail=0
healthy
change secrets set shop KEY=4
change scale shop 1
healthy web
inside web '[ "$KEY $LOG" = "4 debug" ]'

step "an admin deploys the app for its owner; another user cannot"
token_of() { flyrpc token create --state "$tmp/one/state" --subject "$1" --scope "launch,run,read,destroy,exec$2"; }
owner=$(replica web subject)
echo new >"$app/version"
FLYRPC_TOKEN=$(token_of bob "") expect_exit 64 flyrpc env list shop
FLYRPC_TOKEN=$(token_of boss ,admin) deploy
FLYRPC_TOKEN=$(token_of boss ,admin) change scale shop mail=1
FLYRPC_TOKEN=$(token_of boss ,admin) expect_exit 77 flyrpc run shop -- true
healthy mail web
expect_equal "$(replica web subject)" "$owner" "the owner"
inside mail 'test -e /spool/letter && grep new /app/version && [ "$KEY" = 4 ]'
expect_exit 0 flyrpc apps destroy shop
stop_node one
