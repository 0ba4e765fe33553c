#!/bin/bash
# faults.sh [FAULTS [SEED]] - kills and cut links during rounds, moves and promotions [100 faults].
#
# An app writes to two volumes with a standby, and refuses to start on a state that it has never been in. A witness
# watches the loop devices of all hosts for a second writer. After each fault exactly one host has the volumes, and
# the standby's images equal the primary's, byte for byte. `tests/run --long` runs it.
# Labels: long no-ci
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

faults=${1:-100}
seed=${2:-$RANDOM}
RANDOM=$seed
call_s=$((3 * call_s))
group_s=240
volumes=(a b)
mark=mark-${tmp##*.}

pause_up_to_ms() { sleep "$(printf '%d.%03d' $((RANDOM % $1 / 1000)) $((RANDOM % ($1 < 1000 ? $1 : 1000))))"; }
written() { grep -c "^$1\$" "$tmp/writes"; }
has_written() { [ "$(written "$1")" -gt "$2" ]; }
# tools_of I - the flyvolume processes of that host, except its tracker
tools_of() { pgrep -f "flyvolume $tmp/home$1/state "; }
kill_a_tool() {
    local pids until_s=$((SECONDS + 3))
    while [ "$SECONDS" -lt "$until_s" ]; do
        pids=$(tools_of "$1") && xargs kill -KILL <<<"$pids" 2>/dev/null && break
    done
}

is_quiet_and_equal() {
    local pid
    pid=$(pgrep -nf "^python3 writer.py $mark") && kill -STOP "$pid" && sync -f "/proc/$pid/root/a" "/proc/$pid/root/b" &&
        group_is ".primary == \"host$primary\" and .copy != null" && images_are_equal && kill -CONT "$pid"
}
has_one_primary() { [ "$(find "$tmp"/home*/state/volumes -maxdepth 3 -name disk | wc -l)" = "${#volumes[@]}" ]; }
is_writing() {
    group_is '.state == "current" and .writable and .cause == null and .failover_armed == (.failover_s > 0)' &&
        primary=$(group_get '.primary[4:]') && standby=$(group_get '.machine[4:]') &&
        [ "$(tail -n 1 "$tmp/writes")" = "$primary" ] && has_written "$primary" "$((${counts[$primary]} + 10))"
}

settle() {
    local i counts=()
    for i in 1 2 3; do counts[i]=$(written "$i"); done
    wait_for "$group_s" "the app to write on the primary (seed $seed)" is_writing
    wait_for 60 "one writable copy (seed $seed)" has_one_primary
    wait_for 120 "equal images (seed $seed)" is_quiet_and_equal
    [ ! -e "$tmp/overlap" ] || fail "two hosts wrote at once (seed $seed): $(cat "$tmp/overlap")"
    group_is '.other_copies | any(.old) | not' || run fly volume remove a --old
}

# strike KIND HOST - and `recover` undoes it
strike() {
    struck=$1 victim=$2
    case $1 in
    power)
        power_off "$2"
        ((RANDOM % 2)) || reboot_mounts "$2"
        ;;
    node) kill -KILL "${node_pid[h$2]}" ;;
    cable) cut "$2" ;;
    daemon) kill -KILL "$(daemon_of "$primary" 2>/dev/null)" 2>/dev/null ;;
    tool) kill_a_tool "$2" ;;
    esac
}
recover() {
    case $struck in
    power) power_on "$victim" ;;
    node) start_host "$victim" ;;
    cable) mend "$victim" ;;
    esac
}

kinds=(power node cable daemon tool)
strike_one() {
    local hosts=("$primary" "$standby")
    strike "${kinds[RANDOM % ${#kinds[@]}]}" "${hosts[RANDOM % 2]}"
}

during_round() {
    pause_up_to_ms 1000
    strike_one
    pause_up_to_ms 2000
    recover
}

during_move() {
    ((RANDOM % 4)) || standby=$((6 - primary - standby))
    run fly volume move a "host$standby" --no-wait
    pause_up_to_ms 1500
    strike_one
    pause_up_to_ms 2000
    recover
}

# The primary goes for good, and a second fault meets the promotion.
during_promotion() {
    local from=$primary first=$1 epoch
    epoch=$(group_get .epoch)
    strike "$first" "$from"
    await_group ".epoch > $epoch"
    pause_up_to_ms 300
    strike "${kinds[3 + RANDOM % 2]}" "$primary"
    struck=$first victim=$from
    recover
}

step "an app with two volumes and a standby (seed $seed)"
with_etcd
app_hosts_up 3
expect_mounts
mkdir "$tmp/app"
cp "$root/tests/e2e/lib/standby/writer.py" "$tmp/app"
touch "$tmp/writes"
python3 "$root/tests/e2e/lib/standby/witness.py" "$tmp" &
expect_exit 0 fly deploy "$tmp/app" --name writer --worker --volume a:/a:24MB --volume b:/b:24MB \
    -- python3 writer.py "$mark"
await_quorum
expect_exit 0 fly volume standby a --interval 1s --failover 10s
settle

for ((fault = 1; fault <= faults; fault++)); do
    case $((fault % 10)) in
    0) during_promotion power ;;
    5) during_promotion cable ;;
    1 | 3 | 7) during_round ;;
    *) during_move ;;
    esac
    settle
    step "fault $fault: $struck on host $victim; epoch $(group_get .epoch)"
done
[ "$(group_get .epoch)" -gt $((faults / 5)) ] || fail "too few moves and promotions took place"
echo "$script: $faults faults, $(group_get .epoch) epochs: one writer, and equal images after each"
