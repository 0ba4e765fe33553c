#!/bin/bash
# Go's usual protoc command works on the installed .proto files, and its stubs compile.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs protoc-gen-go protoc-gen-go-grpc

expect_exit 0 cmake --install "$FLY_BIN/.." --component dev --prefix "$tmp/installed"
export PROTO=$tmp/installed/share/flylight/proto GOPATH=$tmp/go:/usr/share/gocode GO111MODULE=off GOCACHE=$tmp/cache
mkdir -p "$tmp/go/src/flylight"
cd "$tmp/go/src/flylight" || exit

step "the manual's command"
expect_exit 0 bash -c "$(sed -n '/^protoc .*--go_out/,/proto$/p' "$root/docs/reference/APIS.md")"
expect_text fly/v1/edge_grpc.pb.go "package flyv1"
if ! command -v go >/dev/null || [ ! -d /usr/share/gocode/src/google.golang.org/grpc ]; then
    skip_part "compiling the stubs needs golang-go and golang-google-grpc-dev"
    exit
fi

step "the stubs compile"
call_s=$((3 * call_s))
expect_exit 0 env CGO_ENABLED=0 go build -gcflags='all=-N -l' ./fly/v1
