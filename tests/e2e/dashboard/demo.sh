#!/bin/bash
# deploy/demo: tmux shows a cluster at work; a worker is killed, and the other one does its job.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs tmux

export FLY_BIN DEMO_PAUSE=0 TERM=xterm SHELL=$BASH # script and tmux would use the login shell, such as nologin
dir="$tmp/a cluster"
port=$((10000 + RANDOM % 180 * 50)) # as in deploy/deploy.sh
pane() { tmux -S "$dir/demo.tmux" capture-pane -J -p -t "$1" 2>/dev/null; }
ended() { pane 0 | grep >/dev/null 'Enter to end the demo'; }
gone() { ! tmux -S "$dir/demo.tmux" has-session 2>/dev/null; }

step "the story goes to its end"
setsid script -qec "stty cols 200 rows 70; $(printf '%q ' "$root/deploy/demo" --dir "$dir" --port "$port")" \
    "$tmp/terminal" </dev/null >/dev/null 2>&1 &
wait_for 30 "the cluster" test -r "$dir/env"
for node in peer-1 peer-2 peer-3 edge-1 edge-2; do # for the end of this test
    node_pid[$node]=$(process_of "$dir/$node/pid") || fail "no process of $node"
done
wait_for 30 "the terminal" pane 0 >/dev/null
node_pid[tmux]=$(tmux -S "$dir/demo.tmux" display-message -p '#{pid}')
wait_for 60 "the end" ended
pane 0 >"$tmp/story"
expect_text "$tmp/story" "slept for 6 s"
expect_text "$tmp/story" "attempts   2 of 5"

step "two workers are known, and the killed one's job was done by the other"
. "$dir/env"
expect_exit 0 flyrpc work list --json
killed=$(sed -n 's/^\$ kill -KILL //p' "$tmp/story")
expect_json 'length == 7 and all(.[]; .status == "worked")'
expect_json 'map(select(.attempts == 2)) | length == 1 and (.[0].worker | endswith("/" + $pid) | not)' --arg pid "$killed"

step "Enter ends it, and the cluster stays"
tmux -S "$dir/demo.tmux" send-keys -t 0 Enter
wait_for 10 "the end of tmux" gone
expect_exit 0 flyrpc members
expect_exit 0 "$root/deploy/down" --dir "$dir"
