#!/bin/bash
# `candidates --at` over two slices: through flyrpc, HTTP and gRPC, and while a peer is stopped or dead.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/grpc.sh"

printf '%s\n' name,region,cores,memory_gb,labels,clean a-pi,SIN,4,8,board=rpi4,10m a-big,SIN,16,64,big, \
    a-far,NRT,2,8,board=rpi4, >"$tmp/a.csv"
printf '%s\n' name,region,cores,memory_gb,labels,gpus b-pi,SIN,3,8,board=rpi4, b-gpu,SIN,8,64,server,2 >"$tmp/b.csv"
free_port
dash_url=http://127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
cluster_init a
start_member a --machines "$tmp/a.csv" --http "${dash_url#*//}" --grpc "$grpc"
cluster_join b
start_member b --machines "$tmp/b.csv" --roles peer
use_edges regions,launch,read,destroy,admin a

day=$(date -u -d '+3 days' +%F)
at() { echo "${day}T$1:00Z"; }
# lists NAMES OPTION... - exactly these machines, in this order
lists() {
    run flyrpc candidates --json "${@:2}"
    [ "$(jq -r '[.candidates[].machine] | join(",")' "$out" 2>/dev/null)" = "$1" ]
}
afternoon=(--at "$(at 13:00)" --until "$(at 18:00)")

step "the smallest machine comes first, within the order of the regions"
wait_for 60 "the machines of both slices" lists a-far,b-pi,a-pi,b-gpu,a-big "${afternoon[@]}"
lists b-pi,a-pi,a-far "${afternoon[@]}" --where board=rpi4 --region SIN,any || fail "regions in order"
lists b-gpu "${afternoon[@]}" --device gpu=2 || fail "devices"
lists a-far "${afternoon[@]}" --count 1 || fail "count"
expect_json '.machines == 5'
expect_exit 2 flyrpc candidates "${afternoon[@]}" --where board=rpi5
for bad in "--at +1h" "--at +1h --until +1h --ttl 1h" "--at +1h --ttl 1h --cores 1" "--at +100d --ttl 1h"; do
    read -r -a options <<<"$bad"
    expect_exit 64 flyrpc candidates "${options[@]}"
done

step "bookings, cleaning times and holders count"
expect_exit 0 flyrpc reserve a-pi --at "$(at 18:00)" --ttl 1h
expect_exit 0 flyrpc reserve b-pi --at "$(at 18:00)" --ttl 1h
expect_exit 0 flyrpc reserve a-far
expect_exit 0 flyrpc reserve b-gpu --ttl 1h
lists b-pi,b-gpu,a-big "${afternoon[@]}" || fail "the afternoon"
expect_json "[.candidates[].free_until[:19]?] == [\"${day}T18:00:00\", null, null]"
lists b-pi,a-pi --at "$(at 13:00)" --until "$(at 17:50)" --where board=rpi4 || fail "until the cleaning"
expect_exit 2 flyrpc candidates --at "$(at 18:30)" --ttl 1h --where board=rpi4
expect_text "$err" "can be booked from"

step "with only an end, a booked machine counts until its booking"
wait_for 30 "the catalog" lists a-big --whole-machine
wait_for 30 "the gaps" lists b-pi,a-pi,a-big --whole-machine --ttl 1h
lists b-pi,a-big --whole-machine --until "$(at 18:00)" || fail "the cleaning before the booking"
expect_exit 0 flyrpc why --region SIN --whole-machine --where name=a-pi --json
expect_json ".[0] | .why_not == [\"booked\"] and (.free_until | startswith(\"${day}T17:50\"))"

step "HTTP and gRPC give the same list"
dash GET "/v1/candidates?starts_at=$(at 13:00)&ends_at=$(at 18:00)"
expect_json '[.candidates[].machine] == ["b-pi", "b-gpu", "a-big"]'
make_stubs
expect_exit 0 /usr/bin/python3 - "$grpc" "$(date -d "$(at 13:00)" +%s)" <<'PYTHON'
import os, sys, grpc
from fly.v1 import edge_pb2, edge_pb2_grpc
start = int(sys.argv[2]) * 1000
request = edge_pb2.CandidatesRequest(whole_machine=True, starts_at_ms=start, ends_at_ms=start + 5 * 3600000)
found = edge_pb2_grpc.EdgeStub(grpc.insecure_channel(sys.argv[1])).Candidates(
    request, metadata=[("authorization", "Bearer " + os.environ["FLYRPC_TOKEN"])], timeout=30)
assert [c.machine for c in found.candidates] == ["b-pi", "b-gpu", "a-big"], found
assert found.candidates[0].free_until_ms == request.ends_at_ms, found
PYTHON

step "a peer that does not answer is named, unless none of its machines matches"
names_b() {
    expect_exit 75 flyrpc candidates "${afternoon[@]}" --json
    expect_json '[.candidates[].machine] == ["a-big"] and [.absent[].node] == ["b"]'
    expect_text "$err" "incomplete result"
    expect_exit 0 flyrpc candidates "${afternoon[@]}" --where big
}
kill -STOP "${node_pid[b]}"
names_b
kill -KILL "${node_pid[b]}"
wait_for 60 "the death of b" members_are dead b
names_b
