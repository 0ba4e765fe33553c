#!/bin/bash
# The store refuses both etcd programs of two peers, which get one seat after another. Every run of doctor says so, and
# reports no outage.
# Labels: slow cost=40 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

own_etcd
mkdir "$tmp/bin"
cp "$FLY_BIN/flynode" "$tmp/bin"
cat >"$tmp/bin/etcd" <<SH
#!/bin/sh
case \$* in --version | *"--initial-cluster-state new"*) exec "$(command -v etcd)" "\$@" ;; esac
echo "\$2" >>"$tmp/refusals"
echo "incompatible with current running cluster"
exit 1
SH
chmod +x "$tmp/bin/etcd"
cp "$tmp/bin/etcd" "$tmp/bin/etcd-packaged"
PATH=$tmp/bin:$PATH
names_the_cause() {
    run flyrpc doctor --json
    jq -se 'flatten | any(.code == "store_member_refused" and (.summary | contains("older")))' "$out" >/dev/null
}
has_tried_four_seats() {
    names_the_cause || fail "doctor does not name the cause: $(cat "$out")"
    refuse_text "$out" quorum_lost
    [ "$(sort -u "$tmp/refusals" | wc -l)" -ge 4 ] || ! sleep 0.5
}

three_peers
start_move
wait_for 120 "doctor to name the cause" names_the_cause
wait_for 240 "further seats" has_tried_four_seats
expect_exit 0 launch
