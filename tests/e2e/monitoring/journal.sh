#!/bin/bash
# Errors and warnings have their priority in systemd's journal, and only there. A proxy that hangs gets a line.
# Labels: slow no-asan
. "$(dirname "$0")/../lib/lib.sh"

step "only the stream that systemd names gets priorities"
printf 'name,region,cores,memory_gb\nm1,SIN,x,32\n' >"$tmp/bad.csv"
refused() { expect_exit 1 env JOURNAL_STREAM="$(stat -c %d:%i "$1")" flynode dev --state "$tmp/s" --machines "$tmp/bad.csv"; }
refused "$err"
grep -q '^<3>[0-9].* error node.refused' "$err" || fail "the error has no priority"
refused "$out"
grep -q '^[0-9].* error node.refused' "$err" || fail "the line has another format outside the journal"
expect_exit 64 env JOURNAL_STREAM="$(stat -c %d:%i "$err")" flynode run --log-level bogus
grep -q '^<3>flynode: .*log-level' "$err" || fail "the refusal of a setting has no priority"
expect_exit 1 env JOURNAL_STREAM="$(stat -c %d:%i "$err")" flynode reload --state "$tmp/s"
grep -q '^<3>flynode' "$err" || fail "a failed reload has no priority"

step "the node reports an HAProxy that starts too slowly, and then gives it more time"
needs haproxy
[[ $EUID -eq 0 && -n ${FLY_ISOLATED:-} ]] || skip "needs root, and mounts of its own"
mount -t tmpfs programs /usr/local/sbin || fail "cannot mount"
cat >/usr/local/sbin/haproxy <<END
#!/bin/sh
case " \$* " in *" -v"* | *" -c "*) exec /usr/sbin/haproxy "\$@" ;; esac
sleep 22
exec /usr/sbin/haproxy "\$@"
END
chmod +x /usr/local/sbin/haproxy
mkdir "$tmp/a" && : >"$tmp/a/log"
free_port
JOURNAL_STREAM=$(stat -c %d:%i "$tmp/a/log") start_node a --names "127.0.0.1:$port"
wait_for 60 "the warning" grep -q '^<4>.* names.not_ready' "$tmp/a/log"
wait_for 60 "the second start" grep -q 'info names.serving' "$tmp/a/log"
grep -q '^[0-9].* info node.serving' "$tmp/a/log" || fail "an ordinary line has a priority"
