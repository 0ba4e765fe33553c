# slowdown.sh - for the durations that are part of a test, and that wait_for cannot stretch. After lib.sh.
# shellcheck shell=bash disable=SC2154

# measure_slowdown - sets `slowdown` to the number of processes that want each core now, from 1 to 10
measure_slowdown() {
    IFS=' /' read -r _ _ _ slowdown _ </proc/loadavg
    slowdown=$((slowdown / cpu_count))
    slowdown=$((slowdown < 1 ? 1 : slowdown > 10 ? 10 : slowdown))
}
