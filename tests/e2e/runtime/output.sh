#!/bin/bash
# Output that nobody gets: no command calls that success, what it changed is said on stderr, and a
# node does its work without descriptors 0 to 2.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

# Each runs a command whose stdout takes nothing.
to_full() { "$@" >/dev/full; }
to_closed() { "$@" >&-; }
to_input() { "$@" >&0; } # run gives /dev/null, open for reading
to_nobody() { "$@" >&"$unread"; }

mkfifo "$tmp/fifo"
exec {both}<>"$tmp/fifo" {unread}>"$tmp/fifo" {both}>&-

a=$tmp/a/state
ports_of a
mkdir -p "$tmp/a"

step "a cluster is founded, and its join token lost: how to get another is said"
expect_exit 1 to_full flynode init --state "$a" --name a --rpc "127.0.0.1:${node_port[a]}" --json
expect_text "$err" "No space left on device"
expect_text "$err" "$(jq -r .cluster "$a/cluster.json")"
expect_text "$err" "flyrpc cluster join-token create"
refuse_text "$err" fly-join-1.

step "help, versions and reports that are lost are errors, with words"
for to in to_full to_closed to_input; do
    for command in "flyrpc --help" "flyrpc launch --help" "flyrpc token --help" "flyrpc --version" \
        "flyrpc launch --version" "flyrpc token create --state $a --scope read" \
        "flyrpc token create --state $a --scope read --json" "flynode --help" "flynode --version" \
        "flynode version" "flynode run --help"; do
        # shellcheck disable=SC2086
        expect_exit 1 "$to" $command
        expect_text "$err" "cannot write the output"
    done
done

step "a pipe that nobody reads ends a program as others, without words; one who asked gets them"
expect_exit 141 to_nobody flynode --help
expect_equal "$(cat "$err")" "" stderr
trap '' PIPE
expect_exit 1 to_nobody flynode --help
expect_text "$err" "Broken pipe"
trap - PIPE

step "what goes wrong before keeps its code"
expect_exit 64 to_full flyrpc launch --json

step "a node whose log nobody takes runs, and its descriptors are nobody's files"
printf 'name,region,cores,memory_bytes\na,SIN,8,16000000000\n' >"$tmp/machines.csv"
start_unheard() { # CLOSE... - the descriptors
    local fd
    (
        for fd in "$@"; do
            eval "exec $fd>&-"
        done
        exec setsid flynode run --state "$a" --rpc "127.0.0.1:${node_port[a]}" \
            --gossip "127.0.0.1:${node_gossip[a]}" --pub "127.0.0.1:${node_pub[a]}" --beacon off \
            --http off --machines "$tmp/machines.csv"
    ) </dev/null >/dev/null 2>/dev/full &
    node_pid[a]=$!
    export FLYRPC_ADDR=127.0.0.1:${node_port[a]}
    wait_for "$ready_s" "node a to serve" serves
}
serves() { flyrpc rpc health --timeout 1s >"$out" 2>"$err"; }
for closed in 2 "0 1 2"; do
    # shellcheck disable=SC2086
    start_unheard $closed
    for fd in $closed; do
        expect_equal "$(readlink "/proc/${node_pid[a]}/fd/$fd")" /dev/null "descriptor $fd"
    done
    expect_equal "$(grep -ac info "$a/lock")" 0 "lines of the log in the lock"
    : >"$tmp/a/log"
    [ "$closed" = "0 1 2" ] || stop_node a
done

step "what was done at the cluster is said with its name"
founder=a
use_edges launch,read,watch,destroy a
expect_exit 1 to_full flyrpc launch --region SIN --memory 1 --cores 1 --json
said=$(cat "$err")
expect_exit 0 flyrpc list --json
expect_equal "$(jq length "$out")" 1 VMs
vm=$(json_get '.[0].id')
[[ $said == *"$vm"* ]] || fail "the VM is not named: $said"
[[ $said == *"$(json_get '.[0].key')"* ]] || fail "its key is not named: $said"
expect_exit 1 to_closed flyrpc list
expect_exit 141 to_nobody flyrpc list
expect_exit 141 to_nobody flyrpc launch --region SIN --memory 1 --cores 1
expect_text "$err" "was launched with key"
expect_exit 1 to_full flyrpc rpc call fly.v1.Edge/Destroy "{\"vm\": \"$vm\"}"
expect_text "$err" "fly.v1.Edge/Destroy was called"

step "a watch that nobody reads any more ends, though nothing happens"
for command in "flyrpc watch" "flyrpc watch --json" "flyrpc rpc health --watch"; do
    # shellcheck disable=SC2086
    expect_exit 141 to_nobody $command
done

step "stdin that cannot be read is no empty one"
from_closed() { "$@" <&-; }
expect_exit 64 from_closed flyrpc rpc call fly.v1.Edge/List -
expect_exit 64 from_closed flynode join --state "$tmp/b" -
stop_node a
expect_exit 1 to_full flynode check --state "$a"
expect_text "$err" "cannot write the output"
