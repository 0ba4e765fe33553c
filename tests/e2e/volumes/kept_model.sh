#!/bin/bash
# A program changes its files between `apps keep`, deploys with edits, rollbacks, a backup's restore and a drain. Its
# directories must equal a model after each step. SEED and ROUNDS choose another series.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
needs restic

call_s=$((10 * call_s))
seed=${SEED:-$default_seed}
volumes=(site-public site-pages site-db)

app_hosts_up 2
expect_mounts
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
echo staple >"$tmp/password"
expect_exit 0 fly backup setup "$tmp/repository" --password-file "$tmp/password"
mkdir "$tmp/site"
echo 'worker: sleep 100000' >"$tmp/site/Procfile"

step "seed $seed"
call_s=1800 at "$laptop" python3 "$root/tests/e2e/lib/kept_model.py" "$seed" "${ROUNDS:-1}" "$tmp/site" ||
    fail "the series of seed $seed has failed"
