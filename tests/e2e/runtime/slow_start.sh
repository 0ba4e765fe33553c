#!/bin/bash
# A VM counts as running only when `exec` can enter it, also if its process 1 gets no CPU after `crun start`.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

step "a runtime whose process 1 pauses at its start"
cat >"$tmp/crun" <<END
#!/bin/sh
if [ "\$3" = start ]; then
    pid=\$(cat "\$2/../bundle/pid")
    kill -STOP "\$pid" && echo "\$pid" >>"$tmp/paused"
    (sleep 2 && kill -CONT "\$pid") >/dev/null 2>&1 &
fi
exec crun "\$@"
END
chmod +x "$tmp/crun"
start_node a --host --region SIN --runtime "$tmp/crun"
use a regions,run,exec,read,destroy

step "exec works as soon as the launch has ended"
expect_exit 0 flyrpc launch --json --region SIN --cores 1 --memory 200MB --wait --timeout 1m -- sleep 100000
expect_exit 7 flyrpc exec "$(json_get .id)" -- sh -c 'exit 7'
[ -s "$tmp/paused" ] || fail "no process was paused"
stop_node a
