# shellcheck shell=bash disable=SC2154
# Programs that are killed at a chosen call of theirs (killer.c). Needs run.sh.

export FLY_KILLS=$tmp/kills
mkdir "$FLY_KILLS"

# light PROGRAM CALLS - it ends at that call from now on (killer.c), at most the 255th
light() {
    # shellcheck disable=SC2059
    printf "$(printf '\\x%02x' "$2")$(printf '\\0%.0s' {1..31})" 1<>"$FLY_KILLS/$1"
}

# went_off PROGRAM - where it ended is $call
went_off() {
    call=$(tail -c +5 "$FLY_KILLS/$1" | tr -d '\0')
    [ -n "$call" ]
}

# launch_to_kill NAME ARGUMENTS... - a node that can be, as launch_node
launch_to_kill() { LD_PRELOAD=$FLY_BIN/fly_killer.so launch_node "$@"; }

# revive_node NAME COMMAND... - starts it again if it was killed, as its service would
revive_node() {
    node_runs "$1" && return
    wait "${node_pid[$1]}"
    ! grep -qE 'check failed:|ERROR: (Address|Leak)Sanitizer|runtime error:' "$tmp/$1/log" || fail "a bug"
    "${@:2}"
}
