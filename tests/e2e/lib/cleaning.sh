# cleaning.sh - a lab whose machines have `clean`, and a tend that records its commands; after lib.sh and rows.sh.
# shellcheck shell=bash disable=SC2154

# write_lab COUNT [TIME] - m1, m2 and so on
write_lab() {
    local i
    echo name,region,cores,memory_gb,address,clean
    for ((i = 1; i <= $1; i++)); do echo "m$i,FRA,4,8,10.9.0.$i,${2:-10m}"; done
} >"$file"
# is MACHINE FILTER
is() { machines_are "map(select(.name == \"$1\")) | length == 1 and (.[0] | $2)"; }
becomes() { wait_for 60 "$1 to have $2" is "$@"; }
soil() {
    expect_exit 0 flyrpc reserve "$1" -- true
    becomes "$1" '.state == "cleaning"'
}
refuses() {
    run flyrpc reserve "$1" --ttl 1h
    [ "$code" != 0 ] || fail "$1 was handed out"
}
has_rows() { [ -n "$(names_in "$(slice_led_by "$1")")" ]; }
# start_tend OPTION... - a cleaning appends "MACHINE LAST_OWNER" to $tmp/cleaned, and lasts while $tmp/hangs exists
start_tend() {
    : >"$tmp/tend"
    touch "$tmp/cleaned"
    flyrpc machines tend "$@" --clean "echo \$FLY_MACHINE \$FLY_LAST_OWNER >>$tmp/cleaned
        while [ -e $tmp/hangs ]; do sleep 0.5; done" >>"$tmp/tend" 2>&1 </dev/null &
    tend=$!
    wait_for 30 "tend to start" grep -q tending "$tmp/tend"
}
stop_tend() {
    kill -TERM "$tend"
    wait "$tend" || fail "tend has failed: $(cat "$tmp/tend")"
}
