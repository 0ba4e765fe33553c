#!/bin/bash
# A replica whose first start fails because of its host starts without a command once the cause has passed.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

needs crun
replicas_are() { flyrpc list --name db --json | jq -e --arg state "$1" 'map(.state) == [$state]' >/dev/null; }

mkdir "$tmp/bin" "$tmp/db"
echo 'worker: sleep 1000' >"$tmp/db/Procfile"
printf '#!/bin/bash\n[ ! -e %q ] || { echo "no device yet" >&2; exit 1; }\nexec %q "$@"\n' \
    "$tmp/broken" "$(command -v crun)" >"$tmp/bin/crun"
chmod 755 "$tmp/bin/crun"
cluster_init a --region SIN
start_member a --host --host-cores 3 --runtime "$tmp/bin/crun"
use_edges regions,launch,run,read,destroy,exec a
expect_exit 0 flyrpc deploy "$tmp/db" --memory 64MB --volume db:/v
expect_exit 0 flyrpc exec db -- sh -c 'echo kept >/v/file'

step "the host refuses to start the replica's successor"
expect_exit 0 flyrpc scale db 0
touch "$tmp/broken"
run flyrpc scale db 1 --timeout 5s
wait_for 30 "the failed replica" replicas_are failed

step "the host tries again"
rm "$tmp/broken"
wait_for 90 "the replica to start" replicas_are started
expect_exit 0 flyrpc exec db -- cat /v/file
expect_text "$out" kept
