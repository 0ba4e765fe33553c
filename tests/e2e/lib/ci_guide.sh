# ci_guide.sh - what the examples of docs/guides/CI.md need; after lib.sh. It starts a node with default ports at the
# guide's address, sets `job_token` with the guide's command, and enters a directory that stands for the repository.
# shellcheck shell=bash disable=SC2154,SC2034
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/manual.sh"
needs_root
[ -n "${FLY_ISOLATED:-}" ] || skip "needs tests/runner/isolate"

guide=$root/docs/guides/CI.md
block() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{//!p}"; }
section() { sed -n "/^### $1/,/^##/p" "$guide"; }
expect_clean_board() {
    expect_equal "$(xargs <"$tmp/power.log") $(<"$tmp/tested")" "on pi-01 off pi-01 10.0.2.1" "what the job has done"
    rm "$tmp/power.log" "$tmp/tested"
    expect_exit 0 flyrpc list --json
    expect_json 'length == 0'
}

ip address add 10.0.0.1/32 dev lo
printf 'name,region,cores,memory_gb,address,labels\npi-01,FRA,4,8,10.0.2.1,board=rpi4\n' >"$file"
mkdir "$tmp/p1" "$tmp/repository"
cd "$tmp/repository" || fail "cannot enter the repository"
expect_exit 0 flynode init --state "$tmp/p1/state" --name p1 --advertise 10.0.0.1
invite=$(sed -n 's/.*flyrpc login //p' "$out" "$err")
setsid flynode run --state "$tmp/p1/state" </dev/null >"$tmp/p1/log" 2>&1 &
node_pid[p1]=$!
wait_for "$ready_s" "the node to serve" grep -qs node.serving "$tmp/p1/log"
expect_exit 0 flyrpc login "$invite"
expect_exit 0 flyrpc machines apply "$file"
settles 1
expect_exit 0 bash -c "$(sed -n 's/^admin\$ //p' "$guide")"
job_token=$(cat "$out")

cp "$tmp/p1/state/tls-ca.pem" .
block bash <"$guide" >hardware-tests.sh
cat >power <<SCRIPT
#!/bin/bash
[ "\$1" = on ] || sleep 0.5
echo "\$*" >>$tmp/power.log
SCRIPT
cat >run-tests <<SCRIPT
#!/bin/bash
echo "\$1" >$tmp/tested
exec sleep "\$TEST_SECONDS"
SCRIPT
chmod +x hardware-tests.sh power run-tests
