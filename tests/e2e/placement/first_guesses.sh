#!/bin/bash
# What a lab's newcomers type first either works, or is refused with the right form.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

# refused CODE TEXT WORD...
refused() {
    expect_exit "$1" flyrpc "${@:3}"
    expect_text "$err" "$2"
}

cluster_init p1
start_member p1
use_edges regions,launch,read,destroy,exec,watch,admin p1
refused 64 "flyrpc machines apply FILE" reserve pi-01
refused 1 "flyrpc machines apply FILE" machines add pi-01
printf '%s\n' name,region,cores,memory_gb,address,clean pi-01,FRA,4,8,10.0.2.1,10m pi-02,FRA,4,8,10.0.2.2, >"$file"
expect_exit 0 flyrpc machines apply "$file"
settles 2

step "guesses that work"
expect_exit 0 flyrpc reserve pi-01 --for 2h --json
expect_json '.ends_at != null'
expect_exit 0 flyrpc candidates --at tomorrow 9am --until +1h
expect_text "$out" pi-02

step "guesses that get the right form"
refused 64 '"thu 14:00"' reserve pi-02 --at "next tue 9:00" --until +1h
refused 64 2026-11-01 usage --since 2026-12
refused 64 "or --whole-machine" candidates --where board
refused 64 "--name tells" reserve pi-02 --note "flaky boot"
refused 64 "--name tells" reserve pi-02 --reason "flaky boot"
refused 64 "machines maintain NAME --at" cordon pi-02 --at 9:00
refused 64 "gpu=[0 1 3]" machines cordon pi-02 --device gpu=2
refused 64 "flyrpc list --subject USER" destroy --owner ana
refused 64 "rsync -e 'flyrpc ssh'" cp "$file" pi-01:
refused 1 "rsync -e 'flyrpc ssh'" cp "$file" pi-01:/tmp

step "refusals say what they mean"
refused 2 "no listed machine with the devices gpu=1" reserve --device gpu=1 --token "$(flyrpc token narrow --region FRA)"
refused 2 "no machine became free before --until" reserve pi-01 --until +4s --wait-for-room 1h
expect_exit 0 flyrpc destroy pi-01 --yes
refused 2 "so far (last used by " reserve pi-01

step "notices and detached waiters are in the order of their times"
ana=$(user_token ana)
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve pi-01 --detach --ttl 1h --wait-for-room 1h
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve pi-02 --json
expect_exit 0 flyrpc destroy "$(json_get .id)" --yes
has_notice() { FLYRPC_TOKEN=$ana run flyrpc notices && grep -qw ended "$out"; }
wait_for 30 "the notice" has_notice
[ "$(awk 'NR > 1 { print $2 }' "$out" | xargs)" = "detached ended" ] || fail "the notices are not in order"

step "a machine with a cordon, which has no end, cannot be booked"
expect_exit 0 flyrpc machines cordon pi-02 --reason 'no power'
refused 2 "cordoned" reserve pi-02 --at +21d --ttl 1h
stop_node p1
