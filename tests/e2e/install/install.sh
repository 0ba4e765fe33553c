#!/bin/bash
# Installed into a folder of its own, with the source tree out of reach: the programs serve, and a
# program of others is built by find_package, by pkg-config, and from a git URL (FetchContent).
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

needs_root # to hide the source tree
[ -e "$FLY_BIN/../cmake_install.cmake" ] || skip "$FLY_BIN is no build"

grep -qx 'FLY_SANITIZE:STRING=' "$FLY_BIN/../CMakeCache.txt" ||
    skip "archives with a sanitizer are for nobody else"

# in front of a command: it runs where the source tree is an empty folder
# shellcheck disable=SC2016
away=(unshare --mount sh -c 'root=$1; shift; mount -t tmpfs none "$root" && exec "$@"' - "$root")

call_s=$((5 * call_s)) # the install makes a manual page for each command, and other steps compile

step "install"
expect_exit 0 cmake --install "$FLY_BIN/.." --prefix "$tmp/p"
export PATH=$tmp/p/bin:$PATH
[ "$(command -v flynode)" = "$tmp/p/bin/flynode" ] || fail "flynode is not installed"

[ -s "$tmp/p/share/man/man1/flyrpc-launch.1" ] || fail "no man page"
[ -s "$tmp/p/share/man/man1/flyrpc-backup-setup.1" ] || fail "no man page for a subcommand"
# shellcheck disable=SC1090
complete_word() { # WORD... - what bash offers for the last one
    . "$tmp/p/share/bash-completion/completions/$1"
    COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
    "_$1" 2>/dev/null
    printf '%s' "${COMPREPLY[*]}"
}
expect_equal "$(complete_word flyrpc lau)" launch completion
expect_equal "$(complete_word flyrpc apps s)" "show set settings share" completion
expect_equal "$(complete_word flyrpc cluster slice forget --tok)" "--token= --token-file=" completion
expect_equal "$(complete_word flynode run --reg)" "--region= --regions= --regions-file=" completion

step "a node with what ships inside it: regions, machines, the dashboard's page"
free_port
node_port[a]=$port
free_port
http=$port
mkdir "$tmp/a"
cd "$tmp" || fail "no $tmp"
"${away[@]}" flynode dev --state "$tmp/a/state" --rpc "tcp://127.0.0.1:${node_port[a]}" \
    --http "127.0.0.1:$http" --runtime off </dev/null >>"$tmp/a/log" 2>&1 &
node_pid[a]=$!
wait_for "$ready_s" "the node to answer" node_answers a
use a regions,launch,read,watch
expect_exit 0 "${away[@]}" flyrpc regions --json
expect_json 'map(.machines) | add == 99'
expect_exit 0 "${away[@]}" flyrpc launch --region SIN --memory 6 --cores 4 --json
id=$(json_get .id)
expect_exit 0 "${away[@]}" flyrpc watch --for "vm=$id" --timeout 2m
expect_equal "$(curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:$http/")" 200 "the dashboard's page"
stop_node a

step "a program of others: find_package, pkg-config"
mkdir "$tmp/app"
cp "$root"/tests/unit/example/{greeter.proto,server.c,client.c} "$tmp/app"
cat >"$tmp/app/CMakeLists.txt" <<'CMAKE'
cmake_minimum_required(VERSION 4.4)
project(app C)
find_package(flylight REQUIRED)
fly_proto_library(greeter PROTOS greeter.proto)
foreach(program server client)
    add_executable(${program} ${program}.c)
    target_link_libraries(${program} greeter)
endforeach()
CMAKE
# greets FOLDER - its client says hello to its server
greets() {
    coproc server { exec timeout "$call_s" "$1/server"; }
    local url pid=$! to=${server[1]}
    IFS= read -r -u "${server[0]}" -t "$call_s" url || fail "the server said no url"
    expect_exit 0 "$1/client" "$url"
    expect_text "$out" "hello, world"
    exec {to}>&-
    wait "$pid" || fail "the server ended with $?"
}
expect_exit 0 "${away[@]}" cmake -G Ninja -S "$tmp/app" -B "$tmp/app/build" -DCMAKE_PREFIX_PATH="$tmp/p"
expect_exit 0 "${away[@]}" ninja -C "$tmp/app/build"
greets "$tmp/app/build"
PKG_CONFIG_PATH=$(dirname "$(find "$tmp/p" -name flylight.pc)")
export PKG_CONFIG_PATH
# shellcheck disable=SC2046
expect_exit 0 "${away[@]}" gcc -I "$tmp/app/build/greeter.gen" -o "$tmp/client" "$tmp/app/client.c" \
    "$tmp/app/build/greeter.gen/greeter.pb-c.c" "$tmp/app/build/greeter.gen/greeter.rpc.c" \
    $(pkg-config --cflags --libs flylight)

step "each installed header compiles alone, also in a C11 program"
mkdir "$tmp/headers"
while read -r header; do
    echo "#include \"proto/$header\"" >"$tmp/headers/${header//\//_}.c"
done < <(grep -v '^#' "$root/proto/package/headers.txt")
# shellcheck disable=SC2046
expect_exit 0 "${away[@]}" gcc -std=c11 -fsyntax-only -Wall -Werror $(pkg-config --cflags flylight) "$tmp"/headers/*.c

step "the program of others from a git URL, by FetchContent"
git -C "$root" rev-parse --git-dir >/dev/null 2>&1 || { skip_part "FetchContent: needs a git checkout"; exit 0; }
git clone -q --bare "$root" "$tmp/flylight.git" || fail "no clone"
sed -i "s,^find_package.*,include(FetchContent)\nFetchContent_Declare(flylight GIT_REPOSITORY file://$tmp/flylight.git GIT_TAG HEAD)\nFetchContent_MakeAvailable(flylight)," \
    "$tmp/app/CMakeLists.txt"
expect_exit 0 "${away[@]}" cmake -G Ninja -S "$tmp/app" -B "$tmp/app/fetched"
expect_exit 0 "${away[@]}" ninja -C "$tmp/app/fetched" client server
greets "$tmp/app/fetched"
