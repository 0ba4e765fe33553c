#!/bin/bash
# A refusal and a waiter are told what would work. On random calendars, each advised command succeeds as it is printed.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/grpc.sh"
needs nngcat

export TZ=America/St_Johns
printf '%s\n' name,region,cores,memory_gb,labels,clean,gpus pi-1,SIN,4,8,pi,10m, pi-2,SIN,4,8,pi,, \
    gpu-1,SIN,8,64,,,2 r-0,SIN,4,8,r,, r-1,SIN,4,8,r,10m, r-2,SIN,4,8,r,95s, >"$tmp/machines.csv"
free_port
dash_url=http://127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
free_port
nng=127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}" --grpc "$grpc" --nng "$nng"
use_edges regions,launch,read,destroy,admin a
expect_exit 0 flyrpc machines apply "$tmp/machines.csv" --yes
day=$(date -d '+3 days' +%F)
weekday=$(date -d "$day" +%a)
utc() { date -u -d "@$(date -d "$day $1" +%s)" +%FT%T; }
is_booked() { run flyrpc why --region SIN --whole-machine --where "name=$1" --json && grep -q booked "$out"; }

step "both ends of a booking are advised, in the user's zone and as fields"
expect_exit 0 flyrpc reserve pi-1 --at "$day 14:00" --until 18:00
expect_exit 2 flyrpc reserve pi-1 --at "$day 13:00" --until 20:00
expect_text "$err" "from $weekday 14:00 until $weekday 18:00"
expect_text "$err" "pi-1 is free until $weekday 13:50, because"
expect_text "$err" "flyrpc reserve pi-1 --at \"$weekday 18:10\" --until \"$weekday 20:00\""
has_times=".error.obstacles[0] | .why_not == [\"booked\"] and .clean_s == 600 and .no_time == null
    and .free_until[:19] == \"$(utc 13:50)\" and .free_from[:19] == \"$(utc 18:10)\""
expect_exit 2 flyrpc reserve pi-1 --at "$day 13:00" --until 20:00 --json
expect_json "$has_times"
dash POST /v1/vms --json "{\"candidates\": [\"pi-1\"], \"whole_machine\": true, \"starts_at\": \"$(utc 13:00)Z\",
    \"ends_at\": \"$(utc 20:00)Z\"}"
expect_json "$has_times"
make_stubs
expect_exit 0 /usr/bin/python3 - "$grpc" "$nng" "$(date -d "$day 13:00" +%s)" "$tmp/request" <<'PYTHON'
import os, subprocess, sys, grpc
from fly.v1 import common_pb2, edge_pb2, edge_pb2_grpc, nng_pb2
from google.protobuf import any_pb2, empty_pb2, unknown_fields
token, start, minute = os.environ["FLYRPC_TOKEN"], int(sys.argv[3]) * 1000, 60000
request = edge_pb2.LaunchRequest(whole_machine=True, candidates=["pi-1"], starts_at_ms=start,
                                 ends_at_ms=start + 420 * minute)
def check(packed):
    o = common_pb2.Refusal.FromString(packed).obstacles[0]
    assert list(o.why_not) == ["booked"] and o.free_until_ms == start + 50 * minute, o
    assert o.free_from_ms == start + 310 * minute and o.bookable_until_ms == request.ends_at_ms, o
try:
    edge_pb2_grpc.EdgeStub(grpc.insecure_channel(sys.argv[1])).Launch(
        request, metadata=[("authorization", "Bearer " + token)], timeout=30)
    sys.exit("the booking was granted")
except grpc.RpcError as error:
    status = empty_pb2.Empty.FromString(dict(error.trailing_metadata())["grpc-status-details-bin"])
    check(next(any_pb2.Any.FromString(f.data).value for f in unknown_fields.UnknownFieldSet(status) if f.field_number == 3))
with open(sys.argv[4], "wb") as file:
    file.write(nng_pb2.NngRequest(method="fly.v1.Edge/Launch", token=token, body=request.SerializeToString()).SerializeToString())
reply = subprocess.check_output(["nngcat", "--req", "--dial", "tcp://" + sys.argv[2], "--file", sys.argv[4], "--raw"])
check(nng_pb2.NngReply.FromString(reply).refusal)
PYTHON

step "a request without an end is advised the machine that is free for longest, also while it waits"
expect_exit 0 flyrpc reserve pi-2 --at "$day 15:00" --ttl 1h
wait_for 30 "the catalog" is_booked pi-2
expect_exit 2 flyrpc reserve --where pi
expect_text "$err" "use --until \"$weekday 15:00\""
flyrpc reserve --where pi --wait-for-room 10m >/dev/null 2>"$tmp/waiter" </dev/null &
waiter=$!
wait_for 60 "the waiter's advice" grep -q "pi-2 is free from $weekday 16:00" "$tmp/waiter"
expect_text "$tmp/waiter" "use --until \"$weekday 15:00\""
dash POST /v1/line --json '{"launch": {"where": "pi", "region": "SIN", "whole_machine": true}, "holders": true}'
expect_json ".position == 2 and any(.obstacles[]; .machine == \"pi-2\" and .free_until[:19] == \"$(utc 15:00)\"
    and .free_from == null)"
dash DELETE "/v1/line/$(json_get .ticket)"
expect_exit 0 flyrpc reserve --where pi --until "$weekday 15:00" --json
expect_json '.machine == "pi-2"'
kill "$waiter"

step "a share waits for the first holder whose devices are enough"
expect_exit 0 flyrpc reserve --device gpu=1 --until "$day 11:00"
expect_exit 0 flyrpc reserve --device gpu=1
endless=$(flyrpc list --json | jq -r '.[] | select(.ends_at == null) | .id')
expect_exit 2 flyrpc reserve --device gpu=1
expect_text "$err" "gpu-1 is free from $weekday 11:00"

step "no time helps against a holder without an end, but the advice does"
expect_exit 2 flyrpc reserve gpu-1 --at "$day 12:00" --ttl 1h
expect_text "$err" "flyrpc extend $endless DURATION --shorten"
expect_exit 0 flyrpc extend "$endless" 1h --shorten
expect_exit 0 flyrpc reserve gpu-1 --at "$day 12:00" --ttl 1h

step "random calendars, with the seed $default_seed"
RANDOM=$default_seed
advised=0
# try OPTIONS - a booking that must succeed, and is cancelled again
try() {
    local words
    mapfile -t words < <(xargs -n 1 <<<"$1")
    expect_exit 0 flyrpc reserve "${words[@]}" --json
    expect_exit 0 flyrpc destroy "$(json_get .id)" --yes
    advised=$((advised + 1))
}
expect_exit 0 flyrpc reserve r-1 --ttl 7225s
expect_exit 0 flyrpc reserve r-2 --ttl 4000s
now=$(date +%s)
for _ in {1..40}; do
    machine=r-$((RANDOM % 3))
    start=$(date -u -d "@$((now + 3700 + RANDOM))" +%FT%TZ)
    end=(--ttl "$((600 + RANDOM % 7200))s")
    ((RANDOM % 2)) || end=(--until "+${end[1]}")
    run flyrpc candidates --where r --at "$start" "${end[@]}" --json
    if jq -e "any(.candidates[]; .machine == \"$machine\")" "$out" >/dev/null; then
        expect_exit 0 flyrpc reserve "$machine" --at "$start" "${end[@]}"
        continue
    fi
    expect_exit 2 flyrpc reserve "$machine" --at "$start" "${end[@]}"
    shorter=$(sed -n 's/.*: use \(--until "[^"]*"\).*/\1/p' "$err")
    later=$(sed -n 's/.*: flyrpc reserve \(r-.*\)/\1/p' "$err")
    [ -n "$later" ] || fail "no later time is advised"
    try "$later"
    [ -z "$shorter" ] || try "$machine --at $start $shorter"
done
((advised >= 10)) || fail "only $advised times were advised"
