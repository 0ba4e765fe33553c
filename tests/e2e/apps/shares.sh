#!/bin/bash
# On a host that offers one core, apps share by default, stated sizes are reserved, and a full host can still deploy.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

export XDG_CACHE_HOME=$tmp/cache
host=(--host --host-reserve "$(($(nproc) - 1))/1GB" --names "$at")
sizes() {
    flyrpc list --name "$1" --json |
        jq -c 'map([.cores, .memory_bytes, .reserved_millicores, .reserved_memory_bytes]) | unique'
}
replicas() { flyrpc list --json | jq -c 'map(.id) | sort'; }
refused() { # COMMAND... - for lack of capacity, and without any effect
    local before
    before=$(replicas)
    expect_exit 2 flyrpc "$@"
    expect_equal "$(replicas)" "$before" "the replicas after a refusal"
}

cluster_init one --region SIN
start_member one "${host[@]}"
use_edges regions,launch,run,read,destroy,exec,admin one
mkdir "$tmp/site" "$tmp/shop"
echo one >"$tmp/site/index.html"
echo "$program" >"$tmp/shop/web.py"
echo 'web: python3 web.py' >"$tmp/shop/Procfile"

step "apps without a size reserve no core"
expect_exit 0 flyrpc deploy "$tmp/site" --count 3
expect_equal "$(sizes site)" '[[1,128000000,0,4000000]]' "the size of a site"
expect_exit 0 flyrpc machines --json
expect_json '.[0] | .cores == 1 and .cores_free == 1 and .memory_bytes - .memory_free_bytes == 12000000'
expect_exit 0 flyrpc apps show site
expect_text "$out" "shared CPU, 128 MB (4 MB reserved)"
printf '[[vm]]\nsize = "shared-cpu-4x"\nmemory = "256mb"\n' >"$tmp/shop/fly.toml"
expect_exit 0 flyrpc deploy "$tmp/shop" --plan --json
expect_json '[.cores, .reserved_millicores, .reserved_memory_bytes] == [4, 0, 256000000]'
rm "$tmp/shop/fly.toml"
for wrong in 0 0.001 0.2505 1. -1 1e1 half; do expect_exit 64 flyrpc deploy "$tmp/site" --cores "$wrong"; done

step "fractions are reserved, also after a restart, and never overbooked"
expect_exit 0 flyrpc deploy "$tmp/shop" --cores 0.25 --count 3 --health /
expect_equal "$(sizes shop)" '[[1,512000000,250,24000000]]' "the size of a fraction"
shows_rest() { run flyrpc machines && grep -q ' 0.25/1 .* up ' "$out"; }
wait_for 30 "the remaining fraction" shows_rest
expect_exit 0 flyrpc launch --region SIN --cores 0.25 --memory 10MB --name last
stop_node one
start_member one "${host[@]}"
use_edges regions,launch,run,read,destroy,exec,admin one
refused launch --region SIN --cores 0.01 --memory 10MB
refused scale shop 4
expect_text "$err" "0.25 cores"
expect_exit 0 flyrpc machines --json
expect_json '.[0] | .cores_free == 0 and .state == "free"'
expect_exit 0 flyrpc machines
expect_text "$out" " 0/1 "
expect_text "$out" " up "
expect_exit 0 flyrpc run site -- true
expect_exit 0 flyrpc exec shop -- sh -c 'cd /sys/fs/cgroup; cat cpu.max cpu*/cpu.cfs_quota_us 2>/dev/null; true'
expect_text "$out" 25000
expect_exit 0 flyrpc exec shop -- cat /proc/1/oom_score_adj /proc/self/oom_score_adj
expect_equal "$(xargs <"$out")" "1000 1000" "the OOM scores of the program and of a command"

step "a quota counts reservations"
expect_exit 0 flyrpc quota set "$(flyrpc status last --json | jq -r .subject)" --cores 1
expect_exit 0 flyrpc scale site 4
expect_exit 0 flyrpc quota
expect_text "$out" "1/1"

step "a full host replaces replicas one at a time, and no request fails"
wait_for 60 "shop to answer" answers shop.localhost 200
load
echo 'release: true' >>"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop"
expect_text "$err" "one at a time"
expect_equal "$(sizes shop)" '[[1,512000000,250,24000000]]' "the size after a deploy"
expect_exit 1 flyrpc deploy "$tmp/shop" -- false
expect_text "$err" "3 healthy replicas"
none_failed

step "replacing the only replica needs --allow-downtime"
expect_exit 0 flyrpc scale shop 1 --cores 0.75 --allow-downtime
for command in "deploy $tmp/shop --env A=1" "secrets set shop B=2" "scale shop --memory 100MB"; do
    # shellcheck disable=SC2086
    refused $command
    expect_text "$err" "needs downtime"
    expect_text "$err" "--allow-downtime"
done
refused secrets set shop B=2 --json
expect_json '.error | .cause == "NEEDS_DOWNTIME" and .action == {kind: "set", target: "allow-downtime", value: null}'
expect_exit 0 flyrpc secrets set shop B=2 --allow-downtime
expect_equal "$(flyrpc exec shop -- printenv B </dev/null)" 2 "the secret"
refused scale shop --cores 1 --allow-downtime

step "a size can be shared again"
expect_exit 0 flyrpc scale shop --cores shared --memory shared:2GB
expect_equal "$(sizes shop)" '[[1,2000000000,0,24000000]]' "the size"
stop_node one
