#!/bin/bash
# The commands of the README's "Try it" work when they are pasted into a terminal all at once. A command that asks a
# question or reads its input there swallows the next lines.
# Labels: slow no-asan
if [ "${1:-}" != --inside ]; then
    if ! unshare --net true || ! hash crun slirp4netns haproxy; then
        echo "${0##*/}: skipped: needs root, network namespaces, crun, slirp4netns and HAProxy"
        exit 77
    fi
    exec unshare --net bash "$0" --inside
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/manual.sh"
needs_root
needs mke2fs script

ip link set lo up
unset "${!FLYNODE_@}"
export FLY_BIN HOME=$tmp TERM=xterm
mkdir "$tmp/clone"
cp -r "$root/deploy" "$root/data" "$tmp/clone"
cd "$tmp/clone" || fail "cannot enter the clone"

finish() {
    local status=$?
    "$tmp/clone/deploy/down" 2>/dev/null
    (exit "$status")
    cleanup
}
trap finish EXIT

mapfile -d '' fields < <(page_commands "$root/README.md" 'Try it')
for ((n = 1; n < ${#fields[@]}; n += 3)); do echo "${fields[n]}"; done >"$tmp/pasted"
echo exit >>"$tmp/pasted"

# The shell writes an exit code before each prompt.
PROMPT_COMMAND="echo \$? >>$tmp/codes" SHELL=$BASH timeout 300 script -qec 'bash --norc -i' /dev/null \
    <"$tmp/pasted" >"$out" 2>"$err" || fail "the terminal session has failed"
expect_equal "$(xargs <"$tmp/codes")" "$(sed 's/.*/0/' "$tmp/pasted" | xargs)" "the commands' exit codes"
expect_text "$out" http://hello.localhost:7480/
expect_text "$out" destroyed
