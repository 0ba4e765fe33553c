#!/bin/bash
# The node is killed at any call that it makes while an app is deployed. The app ends live in the old release or
# in the new one, with all of its copies, and never with some of each.
#
# KILLS (default 20; --long: 200), SEED (default 1; --long: a new one, which is printed).
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/killer.sh"

[ "${1:-}" != --long ] || : "${KILLS:=200}"
kills=${KILLS:-20}
seed=${SEED:-$default_seed}
RANDOM=$seed
launch_victim() { launch_to_kill a --host --host-cores 8 --region SIN; }

# deploys - the next release; in the background, for the node dies meanwhile
deploys() {
    echo "release $1" >"$tmp/app/index.html"
    flyrpc deploy "$tmp/app" --count 2 >"$tmp/deploy" 2>&1 &
    deploy=$!
}
ended() {
    revive_node a launch_victim
    ! kill -0 "$deploy" 2>/dev/null
}
# whole - two copies of one release run, and nothing else
whole() {
    revive_node a launch_victim
    flyrpc ps app --json >"$tmp/copies" 2>/dev/null &&
        jq -e 'length == 2 and all(.state == "started") and (map(.release) | unique | length) == 1' \
            "$tmp/copies" >/dev/null
}

step "$kills kills, SEED=$seed"
export ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0
head -c 32 /dev/zero >"$FLY_KILLS/flynode"
launch_victim
wait_for "$ready_s" "the node" node_answers a
use a regions,launch,run,read,destroy
mkdir "$tmp/app"
deploys 0
wait "$deploy" || fail "$(cat "$tmp/deploy")"
new=0
: >"$tmp/copies"
for ((n = 1; n <= kills; n++)); do
    calls=$((1 + RANDOM % 120))
    light flynode "$calls"
    deploys "$n"
    wait_for 120 "deploy $n to end" ended
    wait "$deploy" && new=$((new + 1))
    went_off flynode || call="none of $calls"
    wait_for 60 "the copies after kill $n ($call), deploy $n said $(cat "$tmp/deploy"); they are $(cat "$tmp/copies")" whole
    echo "$n: $call" >>"$tmp/killed"
done
echo "$new of $kills deploys went through"

step "the node is away for a second while a deploy waits for its copies"
echo 'web: sleep 3; exec python3 -m http.server $PORT' >"$tmp/app/Procfile"
light flynode 0
revive_node a launch_victim
wait_for "$ready_s" "the node" node_answers a
deploys slow
four() { flyrpc ps app --json 2>/dev/null | jq -e 'length == 4' >/dev/null || ended; }
wait_for 60 "the new copies" four
sleep 0.5 # between two looks, most likely
kill9_node a
sleep 1
launch_victim
wait "$deploy" || fail "$(cat "$tmp/deploy")"
wait_for 60 "the copies of one release" whole
stop_node a
