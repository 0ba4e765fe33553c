# shellcheck shell=bash disable=SC2154 # the variables of lib.sh
# big.sh - what the benches here have in common: a node with room for two million VMs, and its load.

command -v bench_lasting >/dev/null || fail "no bench_lasting in $FLY_BIN: ninja -C build/release"
export FLY_MACHINES=$tmp/machines.csv FLYNODE_SLICE_MEMORY=4GB
echo name,region,address,cores,memory_bytes,status >"$FLY_MACHINES"
for ((i = 1; i <= 512; i++)); do
    echo "big-$i,SIN,10.9.$((i / 256)).$((i % 256)):1,4096,100000000000000,available" >>"$FLY_MACHINES"
done

# start_anew - node a, with nothing in its slice
start_anew() {
    rm -rf "$tmp/a"
    start_node a
    use a regions,launch
}

# lasting [ARGUMENTS] - bench_lasting at that node
lasting() {
    bench_lasting --addr "$FLYRPC_ADDR" --token "$FLYRPC_TOKEN" --node "${node_pid[a]}" "$@" ||
        fail "bench_lasting ended with $?"
}

# in_flight COUNT - calls at a time, of so many VMs each
in_flight() {
    echo $(($1 > 1 ? 2048 / $1 : 1024))
}

# medians NAME FILE - of each field of these JSON lines
medians() {
    jq -sc --arg name "$1" '. as $rounds | {summary: $name, rounds: length} + (.[0] | del(.round) |
        with_entries(.key as $key | .value = ($rounds | map(.[$key]) | sort | .[length / 2 | floor])))' "$2"
}
