# shellcheck shell=bash
# clock.sh - prepares the saved clock of a stopped node (proto/base/timeline.h).

# settle_clock DIRECTORY [OFFSET_S] - the present time, plus the offset, has already held for a day.
settle_clock() {
    local now_ms=$((($(date +%s) + ${2:-0}) * 1000))
    printf 'flylight-clock 1\n\n0 86400000 0 0\n%s %s 0 1\nend\n' $((now_ms - 86400000)) "$now_ms" >"$1/clock"
}

# hold_clock DIRECTORY - the time that the node saw last has held for a day, so it settles at the next start.
hold_clock() {
    sed -i -E '3s/^([0-9]+) [0-9]+ /\1 86400000 /' "$1/clock"
}
