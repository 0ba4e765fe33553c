#!/bin/bash
# The examples of docs/guides/CI.md pass, and clean up and release their machine under each CI system's signals. They
# reach a default cluster over TLS, with only their own variables and the guide's token.
# Labels: slow cost=8
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/ci_guide.sh"
needs python3:pytest

# line_of SECTION - its line for the shell
line_of() { section "$1" | grep -oP "(exec )?flyrpc reserve --[^']*"; }
# variables_of SECTION - sets `variables` to those that its example sets, and the secret
variables_of() {
    mapfile -t variables < <(section "$1" | tr -d "\"'" | sed -nE 's/^ *(FLYRPC_(ADDR|CA))(:| =) /\1=/p' |
        sed -E 's,\$(CI_PROJECT_DIR|\{WORKSPACE\}|\{\{ github.workspace \}\}),'"$PWD,")
    variables+=("XDG_CONFIG_HOME=$tmp/nothing")
}
block python <"$guide" >conftest.py
cat >test_board.py <<'SCRIPT'
import os, pathlib, time
def test_board(board):
    pathlib.Path("../tested").write_text(board)
    time.sleep(int(os.environ["TEST_SECONDS"]))
SCRIPT
launch_token=$(flyrpc token create --subject ci --scope launch </dev/null) || fail "no token"

# check SECTION SENDER... - each system runs a step as a script, so the shell does not replace itself
check() {
    local sender
    step "$1"
    printf '%s\nexit\n' "$(line_of "$1")" >step.sh
    [ "$1" = pytest ] || variables_of "$1"
    FLYRPC_TOKEN=$launch_token TEST_SECONDS=0 expect_exit 0 env "${variables[@]}" bash -e step.sh
    expect_clean_board
    for sender in "${@:2}"; do
        FLYRPC_TOKEN=$launch_token TEST_SECONDS=1000 expect_exit 0 env "${variables[@]}" \
            python3 -B "$root/tests/e2e/lib/job_signals.py" "$sender" ../tested bash -e step.sh
        expect_clean_board
    done
}
check GitLab gitlab
check "GitHub Actions" github
check Jenkins jenkins
check pytest gitlab github jenkins

variables+=("FLYRPC_TOKEN=$job_token")
run_line() { expect_exit 0 env "${variables[@]}" bash -ec "exec 2>&1; $2"; }
follow_page "$guide" 3

step "the guide's token frees the machine of a killed job"
env "${variables[@]}" flyrpc reserve pi-01 -- sh -c 'echo "$FLY_VM" >vm; exec sleep 1000' &
wait_for 60 "the job" test -s vm
kill -KILL $!
expect_exit 0 env "${variables[@]}" flyrpc destroy --force "$(<vm)"
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
