#!/bin/bash
# The nng door: proto/README.md's three examples from C, Python and a shell, and flyrpc. One key, one VM,
# whichever way it came.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

examples=$root/client/examples/nng
free_port
door=$port
FLYNODE_NNG=127.0.0.1:$door start_node a
use a launch,read,regions,destroy
export EDGE=tcp://127.0.0.1:$door PROTO=$root/proto

# one_vm KEY - flyrpc finds what was launched with this key, and launches nothing
one_vm() {
    expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json --key "$1"
    expect_json .replayed
    expect_exit 0 flyrpc destroy "$(json_get .id)"
    expect_exit 0 flyrpc list --json
    expect_equal "$(cat "$out")" "[]"
}

step "proto/README.md shows the examples as they are"
for file in launch.c launch.py call.sh; do
    [[ "$(<"$root/proto/README.md")" == *"$(<"$examples/$file")"* ]] || fail "not $file"
    [ "$(wc -l <"$examples/$file")" -lt 30 ] || fail "$file has 30 lines or more"
done

step "Python, without any library"
expect_exit 0 python3 "$examples/launch.py" 127.0.0.1 "$door" python-key-0001
one_vm python-key-0001
FLYRPC_TOKEN=none expect_exit 1 python3 "$examples/launch.py" 127.0.0.1 "$door" python-key-0002
expect_text "$err" "refused: google.rpc.Code 16"

step "C, with plain nng and protobuf-c"
mkdir "$tmp/c"
expect_exit 0 protoc-c -I "$PROTO" --c_out="$tmp/c" fly/v1/{nng,edge,common,options}.proto \
    google/protobuf/descriptor.proto
expect_exit 0 cc -o "$tmp/c/launch" -I "$tmp/c" "$examples/launch.c" "$tmp"/c/fly/v1/*.c \
    "$tmp"/c/google/protobuf/*.c -lnng -lprotobuf-c
expect_exit 0 "$tmp/c/launch" "$EDGE" "$FLYRPC_TOKEN" c-key-000000001
one_vm c-key-000000001

step "a shell, with nngcat"
cd "$tmp" || exit 1
if command -v nngcat >/dev/null; then
    KEY=shell-key-00001 expect_exit 0 bash "$examples/call.sh"
    expect_text "$out" Singapore
    one_vm shell-key-00001
else
    skip_part "the shell example: needs nngcat"
fi

step "flyrpc itself, for unary methods and watch"
FLYRPC_ADDR=nng+$EDGE
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
expect_exit 0 flyrpc destroy "$(json_get .id)"
expect_exit 0 flyrpc members --json
expect_json ".[0].nng == \"nng+$EDGE\""
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --name awaited
FLYRPC_TOKEN=$(token_of a read,watch) expect_exit 0 flyrpc watch --for name=awaited --timeout 60s
FLYRPC_TOKEN=$(token_of a read,run) expect_exit 1 flyrpc logs awaited
expect_text "$err" "RPC address"
FLYRPC_TOKEN=none expect_exit 77 flyrpc list

step "a member has one address: a door at another one is not listed under it"
cluster_init b --region SIN
free_port
start_member b --nng "127.0.0.2:$port"
use_edges read b
expect_exit 0 flyrpc members --json
expect_json '.[0].nng == null'
