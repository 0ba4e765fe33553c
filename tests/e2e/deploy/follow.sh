#!/bin/bash
# Branches that the cluster follows: the handover from the client, good and broken commits, a git server that is away,
# a subdirectory, another user's slow deploys, and the end of the user's rights. The webhook hears of the deploys that
# fail while nobody watches. The script has its own network, with a git server.
# Labels: slow no-asan
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"

token_for() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope regions,launch,run,read,destroy,exec; }
# push REPOSITORY FILE TEXT - commits the file, and sets `head`
push() {
    [ -d "$tmp/$1" ] || { git init -q -b main "$tmp/$1" && git init -q --bare -b main "$tmp/git/$1.git"; }
    echo "$3" >"$tmp/$1/$2"
    git -C "$tmp/$1" add .
    git -C "$tmp/$1" -c user.name=t -c user.email=t@example.com commit -qm "$3"
    git -C "$tmp/$1" push -q "$tmp/git/$1.git" main
    head=$(git -C "$tmp/$1" rev-parse HEAD)
}
# follows APP FILTER - the filter is true of the app's followed branch
follows() { flyrpc follow status "$1" --json >"$out" 2>"$err" && jq -e ".follow | $2" "$out" >/dev/null; }
# runs APP TEXT - the newest release was made from the commit with this text
runs() {
    expect_exit 0 flyrpc releases "$1" --json
    expect_json ".[0].from | endswith(\" $2\")"
}
# heard EVENT STATUS APP TEXT - the webhook has got such a call, whose summary has the text
heard() {
    jq -se --arg event "$1" --arg status "$2" --arg app "$3" --arg text "$4" 'any(.event == $event and
        .status == $status and (.key | split("/")[1]) == $app and (.summary | contains($text)))' "$tmp/events" >/dev/null
}

step "a node that runs programs, and a webhook"
start_git_server
start_node a --host --host-cores 16 --region SIN
use a admin,read
admin=$FLYRPC_TOKEN
free_port
: >"$tmp/events"
python3 "$root/tests/e2e/lib/webhook_receiver.py" "$port" "$tmp/events" >"$tmp/hook.log" 2>&1 </dev/null &
expect_exit 0 flyrpc notify set "http://127.0.0.1:$port/"
FLYRPC_TOKEN=$(token_for ada)
ci=$(token_for ci)

step "the client keeps following what the cluster cannot clone"
push own index.html one
flyrpc deploy --follow main "$tmp/git/own.git" >"$tmp/own.log" 2>&1 &
client=$!
wait_for 60 "the client's reason" grep -q "from this computer.*only https" "$tmp/own.log"
follows own '. == null' || fail "the record has a branch"
kill "$client"
wait "$client"
expect_equal "$?" 130 "the exit code after an interrupt"

step "the cluster takes over from the client, and from Deploys.Start"
push shop index.html one
git -C "$tmp/git/shop.git" update-ref refs/heads/a/refs/heads/main "$head" # git ls-remote lists it first
flyrpc deploy --follow main "$git_url/shop.git" >"$tmp/shop.log" 2>&1 &
client=$!
wait_for 60 "the handover" grep -q "the cluster now follows main" "$tmp/shop.log"
follows shop ".by == \"ada\" and .branch == \"main\" and .commit == \"$head\"" || fail "the record lacks the branch"
kill "$client"
wait "$client"
expect_text "$tmp/shop.log" "the cluster keeps following main"
push blog index.html one
expect_exit 0 flyrpc rpc call --json fly.v1.Deploys/Start \
    "{\"git_url\":\"$git_url/blog.git\",\"branch\":\"main\",\"follow\":true}"
wait_for 60 "the second branch" follows blog ".commit == \"$head\""
push away index.html one
expect_exit 0 flyrpc deploy --follow main "$git_url/away.git" --detach
push shared index.html one
expect_exit 0 flyrpc deploy "$git_url/shared.git"
expect_exit 0 flyrpc apps share shared ci
FLYRPC_TOKEN=$ci expect_exit 0 flyrpc deploy --follow main "$git_url/shared.git" --detach

step "a branch is followed for one subdirectory"
push mono Procfile "web: exit 3" # the root is no working app
mkdir "$tmp/mono/docs"
push mono docs/index.html one
expect_exit 0 flyrpc deploy --follow main "$git_url/mono.git" --name docs --subdirectory docs --detach
expect_text "$err" "the cluster now follows main"

step "deploys fail with --detach, with a client that waits, and through the API without a caller that waits"
mkdir "$tmp/broken"
echo "web: exit 4" >"$tmp/broken/Procfile"
expect_exit 1 flyrpc deploy "$tmp/broken" --name watched
expect_exit 0 flyrpc deploy "$tmp/broken" --name detached --port 8080 --detach
expect_exit 0 flyrpc rpc call --json fly.v1.Deploys/Start \
    "{\"app\":\"docs\",\"git_url\":\"$git_url/missing.git\"}"

step "a client is killed during a rollout that then fails"
mkdir "$tmp/killed"
printf 'worker: sleep 1000\nrelease: echo migrating; until [ -e /tmp/end ]; do sleep 0.2; done; exit 5\n' \
    >"$tmp/killed/Procfile"
flyrpc deploy "$tmp/killed" >"$tmp/killed.log" 2>&1 </dev/null &
client=$!
wait_for 60 "the release command" grep -qx migrating "$tmp/killed.log"
kill -KILL "$client"
wait "$client" 2>/dev/null
expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name":"killed"}'
run flyrpc exec "$(jq -r '.status.replicas[0].vm.id' "$out")" -- touch /tmp/end # the VM may end first

step "another user's four apps begin deploys that take very long"
bob=$(token_for bob)
push fifth index.html one
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc deploy --follow main "$git_url/fifth.git" --detach
FLYRPC_TOKEN=$bob wait_for 60 "the fifth branch" follows fifth ".commit == \"$head\""
push slow Procfile "worker: sleep 1000"
for number in 1 2 3 4; do
    FLYRPC_TOKEN=$bob expect_exit 0 flyrpc deploy --follow main "$git_url/slow.git" --name "slow$number" --detach
done
push slow Procfile $'worker: sleep 1000\nrelease: sleep 1000'
bob_is_busy() { FLYRPC_TOKEN=$bob flyrpc apps --json 2>"$err" | jq -e '[.. | objects | .rollout? | values] | length == 4' >/dev/null; }
wait_for 120 "the slow deploys" bob_is_busy
push fifth index.html two
queued=$head

step "a good commit, a broken one, a repository that is away, and a revoked token"
id=$(flyrpc token inspect "$ci" --json | jq -er .id) || fail "no token id"
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc token revoke "$id"
push shared index.html two
mv "$tmp/git/away.git" "$tmp/git/hidden.git" # before the push, or a poll could see the commit
mv "$tmp/away" "$tmp/hidden"
push hidden index.html two
waiting=$head
push mono docs/index.html two
in_subdirectory=$head
push blog Procfile "web: exit 3"
broken=$head
mkdir "$tmp/shop/theme"
git -C "$tmp/shop" update-index --add --cacheinfo "160000,$head,theme"
printf 'version https://git-lfs.github.com/spec/v1\noid sha256:%064d\nsize 9\n' 1 >"$tmp/shop/video.mp4"
push shop index.html two
wait_for 90 "the good commit" follows shop ".commit == \"$head\" and .failure == null"
runs shop "(without submodules and LFS files) two"
wait_for 90 "the broken commit" follows blog ".commit == \"$broken\" and .failure != null"
runs blog one
wait_for 90 "the subdirectory's commit" follows docs ".commit == \"$in_subdirectory\" and .failure == null"
runs docs two
wait_for 90 "the failed poll" follows away '.failure // "" | test("retrying: cannot read")'
mv "$tmp/git/hidden.git" "$tmp/git/away.git"
wait_for 90 "the revocation" follows shared '.paused // "" | test("revoked")'

step "a commit that waits for its user's other deploys is shown, and is deployed when one has ended"
ada=$FLYRPC_TOKEN
FLYRPC_TOKEN=$bob
wait_for 90 "the waiting commit" follows fifth ".waiting_commit == \"$queued\" and .commit != \"$queued\""
expect_exit 0 flyrpc follow status fifth
expect_text "$out" "$queued, until another deploy of bob ends"
FLYRPC_TOKEN=$ada follows fifth '.waiting_commit == null' || fail "another user sees the commit"
expect_exit 0 flyrpc follow stop slow1
wait_for 90 "its deploy" follows fifth ".waiting_commit == null and .commit == \"$queued\""
runs fifth two
FLYRPC_TOKEN=$ada

step "a clone and a checkout name the content that they lack, unless the app ignores it"
expect_exit 0 flyrpc deploy "$git_url/shop.git" --plan
expect_text "$err" "lacks the content of the git submodule 'theme':"
printf '[submodule "theme"]\n\tpath = theme\n' >"$tmp/shop/.gitmodules"
mkdir "$tmp/shop/empty"
expect_exit 0 flyrpc deploy "$tmp/shop" --name shop --plan
expect_text "$err" "git submodule 'theme':"
expect_text "$err" "Git LFS file 'video.mp4':"
printf 'theme\n*.mp4\n' >"$tmp/shop/.flylightignore"
expect_exit 0 flyrpc deploy "$tmp/shop" --name shop --plan
refuse_text "$err" "lacks the content"

# sync_branch APP - runs the order that a node gives its worker for a followed branch; the worker's stdin stays open
sync_branch() {
    printf 'follow { app: "%s" }' "$1" | protoc -I "$root/proto" --encode fly.worker.Order worker/order.proto >"$tmp/order"
    [ -p "$tmp/control" ] || mkfifo "$tmp/control"
    flyrpc --node-worker 0<>"$tmp/control" 4<"$tmp/order" 5</dev/null
}

step "following stops, and only the temporary failure is tried again"
FLYRPC_TOKEN=$(token_for eve) expect_exit 77 flyrpc follow stop shop
expect_exit 0 flyrpc follow stop shop
follows shop '. == null' || fail "the record still has the branch"
wait_for 90 "the commit that waited" follows away ".commit == \"$waiting\" and .failure == null"
runs away two
runs shared one
git -C "$tmp/git/away.git" update-ref -d refs/heads/main
expect_exit 75 sync_branch away
expect_text "$err" "the repository has no such branch"
expect_exit 0 sync_branch blog
expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name":"blog"}'
expect_json '.status.app.lastNumber == 2'

step "the webhook hears of each failure that nobody has watched"
wait_for 90 "the detached deploy" heard deploy_failed firing detached "release 1 failed"
wait_for 90 "the deploy through the API" heard deploy_failed firing docs "a deploy failed"
wait_for 90 "the killed client's deploy" heard deploy_failed firing killed "release 1 failed"
wait_for 120 "the broken commit" heard branch_failed firing blog "latest commit was not deployed"
jq -se 'map(select(.event == "deploy_failed")) | length == 3' "$tmp/events" >/dev/null || fail "a watched deploy alerts"

step "only those who may change an app read why its source failed"
expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name":"docs"}'
expect_text "$out" missing.git
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name":"docs"}'
expect_text "$out" "a deploy failed"
refuse_text "$out" missing.git
stop_node a
