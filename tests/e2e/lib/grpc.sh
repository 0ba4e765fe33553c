# grpc.sh - Debian's python3-grpcio with stubs made from the installed .proto files. After lib.sh.
# shellcheck shell=bash disable=SC2034,SC2154

needs /usr/bin/grpc_python_plugin python3:grpc python3:google.protobuf
clients=$root/client/examples/grpc
export PYTHONPATH=$tmp/stubs PYTHONDONTWRITEBYTECODE=1

# make_stubs - installs the development files below $tmp, and runs the guide's command. Sets PROTO.
make_stubs() {
    expect_exit 0 cmake --install "$FLY_BIN/.." --component dev --prefix "$tmp/installed"
    export PROTO=$tmp/installed/share/flylight/proto
    mkdir "$tmp/stubs"
    expect_exit 0 env -C "$tmp/stubs" bash "$clients/generate.sh"
}

# grpc_of NODE - prints HOST:PORT of its gRPC listener, from its log
grpc_of() { sed -n 's,.* node\.serving .* grpc=[a-z+]*://\([^ ]*\).*,\1,p' "$tmp/$1/log" | tail -n 1; }
