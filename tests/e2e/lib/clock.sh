# shellcheck shell=bash
# clock.sh - shifts the clocks of programs, and prepares the saved clock of a stopped node (proto/base/timeline.h).
# shellcheck disable=SC2154 # lib.sh sets $tmp

# set_clock WALL_S [BOOT_S] - the offsets for all programs that `shifted` has started. Raising both lets uptime pass.
set_clock() { ln -sfn -- "$(($1)) $((${2:-0}))" "$tmp/clock-offsets"; }

# shifted COMMAND... - also a function such as start_node
shifted() {
    ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0 FLY_CLOCK_FILE=$tmp/clock-offsets \
        LD_PRELOAD=$FLY_BIN/fly_clock.so "$@"
}

# settle_clock DIRECTORY [OFFSET_S] - the present time, plus the offset, has already held for a day.
settle_clock() {
    local now_ms=$((($(date +%s) + ${2:-0}) * 1000))
    printf 'flylight-clock 1\n\n0 86400000 0 0\n%s %s 0 1\nend\n' $((now_ms - 86400000)) "$now_ms" >"$1/clock"
}
