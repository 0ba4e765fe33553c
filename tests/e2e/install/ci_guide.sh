#!/bin/bash
# The examples of docs/guides/CI.md pass, and clean up and release their machine under each CI system's signals.
# Labels: slow cost=8
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/manual.sh"
needs python3:pytest

guide=$root/docs/guides/CI.md
printf 'name,region,cores,memory_gb,address,labels\npi-01,FRA,4,8,10.0.2.1,board=rpi4\n' >"$file"
cluster_init p1
start_member p1 --machines "$file"
use_edges launch,read,destroy p1
settles 1
cd "$tmp" || fail "cannot enter $tmp"

block() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{//!p}" "$guide"; }
# line_of SECTION - its line for the shell
line_of() { sed -n "/^### $1/,/^##/p" "$guide" | grep -oP "(exec )?flyrpc reserve --[^']*"; }
block bash >hardware-tests.sh
block python >conftest.py
cat >power <<'SCRIPT'
#!/bin/bash
[ "$1" = on ] || sleep 0.5
echo "$*" >>power.log
SCRIPT
cat >run-tests <<'SCRIPT'
#!/bin/bash
echo "$1" >tested
exec sleep "$TEST_SECONDS"
SCRIPT
cat >test_board.py <<'SCRIPT'
import os, pathlib, time
def test_board(board):
    pathlib.Path("tested").write_text(board)
    time.sleep(int(os.environ["TEST_SECONDS"]))
SCRIPT
chmod +x hardware-tests.sh power run-tests
job_token=$(user_token ci launch)

expect_clean_board() {
    expect_equal "$(xargs <power.log) $(<tested)" "on pi-01 off pi-01 10.0.2.1" "what the job has done"
    rm power.log tested
    expect_exit 0 flyrpc list --json
    expect_json 'length == 0'
}
# check SECTION SENDER... - each system runs a step as a script, so the shell does not replace itself
check() {
    local sender
    step "$1"
    printf '%s\nexit\n' "$(line_of "$1")" >step.sh
    FLYRPC_TOKEN=$job_token TEST_SECONDS=0 expect_exit 0 bash -e step.sh
    expect_clean_board
    for sender in "${@:2}"; do
        FLYRPC_TOKEN=$job_token TEST_SECONDS=1000 expect_exit 0 \
            python3 -B "$root/tests/e2e/lib/job_signals.py" "$sender" tested bash -e step.sh
        expect_clean_board
    done
}
check GitLab gitlab
check "GitHub Actions" github
check Jenkins jenkins
check pytest gitlab github jenkins

run_line() { expect_exit 0 bash -ec "exec 2>&1; $2"; }
follow_page "$guide" 3
stop_node p1
