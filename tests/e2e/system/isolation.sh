#!/bin/bash
# tests/runner/isolate removes what a test leaves behind, whether the test ends by itself or is interrupted.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "needs namespaces, and tests/run"
unset FLY_CPU_LOG FLY_KEEP
mkdir "$tmp/inner"
export TMPDIR=$tmp/inner

# Leaves a daemon that ignores signals and, as root, a network namespace and a frozen file system on a loop device.
cat >"$tmp/untidy" <<'SH'
set -e
setsid bash -c 'trap "" INT TERM HUP; exec -a untidy-daemon sleep 1d' &
if [ "$3" = root ]; then
    ip netns add untidy
    mkdir "$TMPDIR/disk"
    mkfs.ext4 -q "$TMPDIR/image" 8M >/dev/null
    mount -o loop "$TMPDIR/image" "$TMPDIR/disk"
    fsfreeze --freeze "$TMPDIR/disk"
    [ "$4" != HUP ] || touch "$TMPDIR/disk/blocked" &
fi
touch "$1"
until [ -e "$2" ]; do sleep 0.05; done
exit 3
SH
as=user
if can_run_containers && [ -e /dev/loop-control ] && command -v mkfs.ext4 >/dev/null; then
    as=root
else
    skip_part "needs root, for mounts and loop devices"
fi

daemon_runs() { pgrep -f '^untidy-daemon' >/dev/null; }
has_loop_device() { grep -qsF "$TMPDIR/" /sys/block/loop*/loop/backing_file; }
loop_device_is_free() { ! has_loop_device; }

for ending in exit:3 INT:130 TERM:130 HUP:130; do
    step "the test ends by ${ending%:*}"
    rm -f "$tmp/ready" "$tmp/go"
    env --default-signal=INT "$root/tests/runner/isolate" bash "$tmp/untidy" "$tmp/ready" "$tmp/go" "$as" \
        "${ending%:*}" &
    pid=$!
    wait_for 60 "the test to start" test -e "$tmp/ready"
    wait_for 60 "its daemon" daemon_runs
    [ "$as" = user ] || has_loop_device || fail "the test has no loop device"
    if [ "${ending%:*}" = exit ]; then touch "$tmp/go"; else kill -s "${ending%:*}" "$pid"; fi
    wait "$pid"
    expect_equal "$?" "${ending#*:}" "the exit code"
    ! daemon_runs || fail "a process is left"
    ! grep -F "$TMPDIR/" /proc/self/mountinfo || fail "a mount is left"
    [ ! -e /run/netns/untidy ] || fail "a network namespace is left"
    wait_for 30 "the kernel to free the loop device" loop_device_is_free
    expect_equal "$(ls -A "$TMPDIR")" "" "the files that are left"
done

step "a test has only its own loopback interface, and an ordinary user gains no capability"
expect_exit 0 "$root/tests/runner/isolate" readlink /proc/self/ns/net
[ "$(cat "$out")" != "$(readlink /proc/self/ns/net)" ] || fail "the test shares the network"
expect_exit 0 "$root/tests/runner/isolate" grep CapEff /proc/self/status
expect_equal "$(cat "$out")" "$(grep CapEff /proc/self/status)" "the capabilities"
