#!/bin/bash
# Layers of images come to three hosts: a user sends each byte once, and the hosts give them to each other,
# however many are asked at the same time and whoever dies in between. What nobody uses is removed.
# Labels: heavy
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

needs umoci
hosts=(a b c)
part=65536
declare -A slice=()

# image NAME FOLDER... - an image with a layer of each folder; `layers` are their files, the lowest first
image() {
    local name=$1 folder manifest
    shift
    [ -d "$tmp/oci" ] || expect_exit 0 umoci init --layout "$tmp/oci"
    expect_exit 0 umoci new --image "$tmp/oci:$name"
    for folder in "$@"; do
        expect_exit 0 umoci insert --image "$tmp/oci:$name" "$folder" /
    done
    manifest=$(jq -r --arg name "$name" '.manifests[] |
        select(.annotations["org.opencontainers.image.ref.name"] == $name) | .digest[7:]' "$tmp/oci/index.json")
    mapfile -t layers < <(jq -r --arg dir "$tmp/oci/blobs/sha256/" '.layers[] | $dir + .digest[7:]' \
        "$tmp/oci/blobs/sha256/$manifest")
}

size_of() { stat -c %s "$1"; }

# upload HOST LAYER [OFFSET] - a part from there on, or only the question; prints "HAVE COMES"
upload() {
    {
        printf '{"slice":%d,"layer":true,"size":%d,"digest":"%s"' \
            "0x${slice[$1]}" "$(size_of "$2")" "$(basename "$2" | xxd -r -p | base64 -w 0)"
        [ -z "${3:-}" ] || printf ',"offset":%d,"bytes":"%s"' \
            "$3" "$(tail -c +"$(($3 + 1))" "$2" | head -c "$part" | base64 -w 0)"
        printf '}'
    } | flyrpc rpc call --json --timeout 50s fly.v1.Edge/Upload - |
        jq -er 'select(.error == null) | "\(.have // 0) \(.comes // false)"'
}

# send HOST LAYER [END] - as a client does: only what the host asks for, and at least up to END
send() {
    local have comes end=${3:-$(size_of "$2")}
    read -r have comes < <(upload "$1" "$2")
    while [ "${have:-0}" -lt "$end" ] || [ "$comes" = true ]; do
        [ -n "$have" ] || fail "$1 refuses the layer"
        if [ "$comes" = true ]; then
            sleep 0.1
            read -r have comes < <(upload "$1" "$2")
        else
            read -r have comes < <(upload "$1" "$2" "$have")
        fi
    done
}

takes() { upload "$1" "$other" >"$out" 2>"$err"; }

# came HOST LAYER FIELD - of what its log says about the layer
came() { sed -n "s/.* layer\.came .*layer=$(basename "$2") .*$3=\([0-9]*\).*/\1/p" "$tmp/$1/log"; }
# sum LAYER FIELD - of all hosts
sum() { for host in "${hosts[@]}"; do came "$host" "$1" "$2"; done | awk '{ sum += $1 } END { print sum + 0 }'; }

knows_all() {
    flyrpc slice list --json >"$out" 2>"$err" </dev/null &&
        jq -e 'length == 3 and all(.[]; .state == "serving")' "$out" >/dev/null
}

step "three hosts"
cluster_init a --region SIN --roles-for-join peer,edge
start_member a --host
for host in b c; do
    cluster_join "$host" --region SIN --roles peer
    start_member "$host" --host
done
use_edges regions,launch,run,read,destroy,admin a
wait_for 30 "the edge to know all" knows_all
while read -r host tag; do slice[$host]=$tag; done < <(jq -r '.[] | "\(.owner) \(.slice)"' "$out")
other=$tmp/$(printf '%064d' 7)
echo other >"$other"
for host in "${hosts[@]}"; do
    wait_for 30 "$host to take layers" takes "$host"
done

step "launched on all at once, an image is sent once"
mkdir -p "$tmp/base/etc" "$tmp/app" "$tmp/next"
head -c 500000 /dev/urandom >"$tmp/base/noise"
echo base >"$tmp/base/etc/words"
echo app >"$tmp/app/app"
echo next >"$tmp/next/app"
image web "$tmp/base" "$tmp/app"
web=("${layers[@]}")
for layer in "${web[@]}"; do
    senders=()
    for host in "${hosts[@]}"; do
        send "$host" "$layer" &
        senders+=($!)
    done
    wait "${senders[@]}"
    expect_equal "$(sum "$layer" from_users)" "$(size_of "$layer")" "bytes from users"
    expect_equal "$(sum "$layer" from_hosts)" "$((2 * $(size_of "$layer")))" "bytes from hosts"
done
for host in "${hosts[@]}"; do
    expect_equal "$(cat "$tmp/$host/state/images/layers/$(basename "${web[0]}")/etc/words")" base "a file on $host"
done

step "of the next image only what is new"
image web2 "$tmp/base" "$tmp/next"
expect_equal "${layers[0]}" "${web[0]}" "the lowest layer"
read -r have comes < <(upload b "${layers[0]}")
expect_equal "$have $comes" "$(size_of "${layers[0]}") false" "what is there"

step "a host that is killed goes on where it was, and with another host"
head -c 800000 /dev/urandom >"$tmp/next/noise"
image large "$tmp/next"
large=${layers[0]}
send b "$large" 300000
kill9_node b
start_member b --host
send c "$large"
wait_for 30 "the edge to know all" knows_all
wait_for 30 "b to take layers again" takes b
read -r have _ < <(upload b "$large")
[ "$have" -ge 300000 ] || fail "only $have bytes are left"
send b "$large"
expect_equal "$(came b "$large" from_hosts)" "$(($(size_of "$large") - have))" "bytes from hosts"
expect_equal "$(came b "$large" from_users)" 0 "bytes from users"

# described IMAGE LAYER... - the field `image` of a workload, in hex
described() {
    python3 -c 'import os, sys
def field(number, data): return bytes([number << 3 | 2]) + varint(len(data)) + data
def varint(n): return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)
layers = b"".join(field(2, field(1, bytes.fromhex(os.path.basename(l))) + b"\x10" + varint(os.path.getsize(l)))
    for l in sys.argv[2:])
print(field(12, field(1, sys.argv[1].encode()) + layers).hex())' "$@"
}

# run_image IMAGE LAYER... - its answer is $out, its exit code `code`
run_image() {
    local spec
    spec="{\"region\":\"SIN\",\"cores\":1,\"memory_bytes\":100000000,\"key\":\"$(new_key)\"}"
    run flyrpc rpc call --json fly.v1.Edge/Run "{\"launch\":$spec,\"workload\":\"$(pack "$(described "$@")" sleep 1000)\"}"
}

step "a program whose image is not there is refused, and names the host"
run_image none "$other"
[ "$code" -ne 0 ] || fail "it was launched"
expect_text "$out" FOLDER_MISSING
expect_text "$out" "--image"

step "what a VM uses stays, and the rest goes"
run_image web "${web[@]}"
expect_equal "$code" 0 "exit code"
vm=$(json_get .vm.id)
node=$(json_get .vm.node)
machine=$(json_get .vm.machine)
has_image() {
    edge Images '{}'
    jq -e '(.images | map(select(.name == "web" and .vms == 1)) | length == 1) and .unreachable == null' "$out" >/dev/null
}
wait_for 30 "its image to be listed" has_image
expect_json '[.images[] | select(.name == "web") | .machine] == [$machine]' --arg machine "$machine"
# what hosts keep was needed two minutes ago
old() {
    find "$tmp" \( -path '*/state/images/blobs/*' -o -path '*/state/workloads/*' \) -exec touch -d "2 minutes ago" {} +
}
# the folders and archives of layers that hosts have, and what is said of them
kept() { find "$tmp" -mindepth 5 -maxdepth 5 -path '*/state/images/*' -not -path '*/gone-*' | wc -l; }
old
edge PruneImages '{}'
[ "$(json_get '.freedBytes | tonumber')" -gt "$(size_of "$large")" ] || fail "nothing was freed"
expect_equal "$(kept)" 6 "files of two layers"
expect_json '[.images[] | .machine] == [$machine]' --arg machine "$machine"
edge Destroy "{\"vm\":\"$vm\"}"
wait_for 60 "the VM's end" nothing_left "$node"
old
edge PruneImages '{}'
expect_json '.images == null'
expect_equal "$(kept)" 0 "files of layers that are left"
for host in "${hosts[@]}"; do
    stop_node "$host"
done
