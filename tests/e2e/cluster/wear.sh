#!/bin/bash
# 200 days of deploys and scheduled runs on three hosts with etcd: the nodes' memory, their state directories and
# etcd must level off. The test prints its samples and a summary as JSON lines.
#
#   wear.sh [DEPLOYS RUNS ROUNDS]    default: 2000 deploys and 50000 runs in 200 rounds
#
# The nodes never restart. Before each round, their wall clocks and boot clocks advance by the same number of days, so
# that retention periods end and each daily schedule runs once. Each round also creates and destroys one app.
# Labels: long no-ci
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/clock.sh"

deploys=${1:-2000} runs=${2:-50000} rounds=${3:-200}
days=$(((200 + rounds - 1) / rounds))
sites=(one two three)
deploys_per_site=$(((deploys + 2 * rounds - 1) / (3 * rounds)))
schedules_per_site=$(((runs + 3 * rounds - 1) / (3 * rounds)))
[ "$rounds" -ge 8 ] || fail "a plateau needs at least 8 rounds"
[ "$schedules_per_site" -le 256 ] || fail "$runs runs need more than $rounds rounds"

pass_days() { set_clock "$(($1 * 86400))" "$(($1 * 86400))"; }
pass_days 0
for program in flynode flyrpc; do
    printf '#!/bin/sh\nLD_PRELOAD=%s FLY_CLOCK_FILE=%s exec %s "$@"\n' "$FLY_BIN/fly_clock.so" \
        "$tmp/clock-offsets" "$FLY_BIN/$program" >"$tmp/tools/$program"
    chmod +x "$tmp/tools/$program"
done

count_runs() { fly work stats --json </dev/null | jq "map(.$1) | add // 0"; }
has_runs() { [ "$(count_runs worked_total 2>"$err")" -ge "$1" ] 2>/dev/null; }
# A step of the clocks ends all connections, and a login lasts only 30 days.
logs_in() { at 1 flyrpc invite ada >"$out" 2>"$err" </dev/null && fly login "$(cat "$out")" >"$err" 2>&1 </dev/null; }
is_healthy() {
    fly apps --json </dev/null 2>"$err" | jq -e 'length == 3 and all(.healthy == 1)' >/dev/null && has_hosts 3
}

# deploy_site NAME ROUND
deploy_site() {
    local i
    for ((i = 1; i <= deploys_per_site; i++)); do
        echo "$1 $2 $i" >"$tmp/$1/index.html"
        fly deploy "$tmp/$1" >"$tmp/$1.log" 2>&1 </dev/null || return 1
    done
}

deploy_sites() {
    local site lanes=() i
    for site in "${sites[@]}"; do
        deploy_site "$site" "$1" &
        lanes+=($!)
    done
    for i in "${!lanes[@]}"; do
        wait "${lanes[i]}" || fail "a deploy of ${sites[i]} failed: $(tail "$tmp/${sites[i]}.log")"
    done
}

sample() {
    python3 "$root/tests/e2e/lib/wear.py" sample "$1" "$tmp"/home[123]/state | tee -a "$tmp/samples" ||
        fail "no sample"
}

step "three hosts with three sites, each with $schedules_per_site daily schedules"
with_etcd
app_hosts_up 3
hour=$(date -u -d "12 hours" +%-H) # only the steps of the clocks reach it
mkdir "$tmp/brief"
for site in "${sites[@]}"; do
    mkdir "$tmp/$site"
    echo "$site" >"$tmp/$site/index.html"
    { echo '[cron]' && seq -f "run%g = '0 $hour * * * true'" "$schedules_per_site"; } \
        >"$tmp/$site/flylight.toml"
    expect_exit 0 fly deploy "$tmp/$site"
done

for ((round = 1; round <= rounds; round++)); do
    step "round $round: day $((round * days))"
    pass_days $((round * days))
    wait_for 120 "a new login" logs_in
    wait_for 120 "the sites" is_healthy
    wait_for 300 "the scheduled runs" has_runs $((round * 3 * schedules_per_site))
    deploy_sites "$round"
    echo "$round" >"$tmp/brief/index.html"
    expect_exit 0 fly deploy "$tmp/brief" --name "brief$round"
    expect_exit 0 fly apps destroy "brief$round"
    sample "$round"
done

step "the last quarter compared with the others"
expect_equal "$(count_runs failed_total)" 0 "failed runs"
python3 "$root/tests/e2e/lib/wear.py" judge "$tmp/samples" || fail "something does not level off"
