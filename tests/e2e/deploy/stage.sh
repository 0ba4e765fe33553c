#!/bin/bash
# Apps.Stage stores a process of a release on a chosen host. The user uploads its files once, and the other hosts copy
# them. A host that cannot run the process refuses it.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

declare -A slice=()

# workload TEXT - a fly.v1.Workload in protobuf's text format, packed, in base64
workload() { protoc -I "$root/proto" --encode=fly.v1.Workload fly/v1/common.proto <<<"$1" | base64 -w 0; }
# release NUMBER DIGEST [PROCESS]
release() { printf 'release { app: "shop" number: %d digest: "%s" process: "%s" }' "$1" "$2" "${3:-}"; }
escaped() { sed 's/../\\x&/g' <<<"$1"; }

# stage HOST TEXT [JSON FIELDS] - the answer is in $out or $err
stage() {
    run flyrpc rpc call --json fly.v1.Apps/Stage \
        "{\"slice\":$((0x${slice[$1]})),\"workload\":\"$(workload "$2")\"${3:+,$3}}"
}
is_staged() { stage "$@" && [ "$code" -eq 0 ] && jq -e '.fetching | not' "$out" >/dev/null; }
staged() { wait_for 60 "the workload on $1" is_staged "$@"; }
# refused WORDS HOST TEXT [JSON FIELDS]
is_refused() { stage "${@:2}" && [ "$code" -ne 0 ] && cat "$out" "$err" | grep >/dev/null -F -- "$1"; }
refused() { wait_for 20 "the refusal '$1'" is_refused "$@"; }

# upload HOST FILE DIGEST [JSON FIELDS]
upload() {
    local offset size
    size=$(stat -c %s "$2")
    for ((offset = 0; offset < size; offset += 65536)); do
        edge Upload "$(printf '{"slice":%d,"size":%d,"offset":%d,"digest":"%s","bytes":"%s"%s}' "0x${slice[$1]}" \
            "$size" "$offset" "$(xxd -r -p <<<"$3" | base64 -w 0)" \
            "$(tail -c +$((offset + 1)) "$2" | head -c 65536 | base64 -w 0)" "${4:+,$4}")"
    done
}

# archive SIZE FIRST SECOND - writes $tmp/archive with these two directories in this order, and sets `digest`
archive() {
    python3 -c 'import os, struct, sys
def entry(kind, name=b"", data=b""): return kind + struct.pack("<BQ", len(name), len(data)) + name + data
sys.stdout.buffer.write(b"".join(entry(b"d", name.encode()) + entry(b"f", b"data", os.urandom(int(sys.argv[1]))) +
    entry(b"f", b"empty") + entry(b"l", b"link", b"data") + entry(b"x", b"run", b"#!/bin/no-such-shell\n") + entry(b"u")
    for name in sys.argv[2:]) + entry(b"u"))' "$@" >"$tmp/archive"
    digest=$(b2sum -l 256 "$tmp/archive" | cut -d' ' -f1)
    folder="folder: \"$(escaped "$digest")\""
}
same_directory() { diff -r --no-dereference "$tmp"/{a,b}/state/folders/"$digest" || fail "the copy differs"; }

has_two_hosts() { flyrpc machines --json >"$out" && jq -e 'map(select(.host != null)) | length == 2' "$out" >/dev/null; }

cluster_init a --region SIN
start_member a --host --host-cores 4
cluster_join b --region NRT
take_vm_ports
FLYNODE_VM_PORTS=$vm_ports start_member b --host --host-cores 4
use_edges regions,launch,run,read,destroy a
wait_for 30 "both hosts" has_two_hosts
slice[a]=$(jq -r '.[] | select(.region == "SIN") | .slice' "$out")
slice[b]=$(jq -r '.[] | select(.region == "NRT") | .slice' "$out")

step "a directory is uploaded once, with its entries in any order"
archive 300000 z a
web="command: \"true\" $folder env { name: \"KEY\" value: \"hush\" secret: true }"
refused "directory is not on machine" b "$web $(release 1 aa)"
upload a "$tmp/archive" "$digest"
staged a "$web $(release 1 aa)" '"runs":true'
staged b "$web $(release 1 aa)" '"runs":true'
same_directory
! grep -rq hush "$tmp"/{a,b}/state/workloads || fail "a secret is stored in plain text"

step "a host refuses what it cannot run, but stores a spare copy"
worker="command: \"./a/run\" $folder $(release 1 bb worker)"
refused "lacks the program '/bin/no-such-shell'" b "$worker" '"runs":true'
refused ", not vax" b "$web $(release 1 aa)" '"runs":true,"arch":"vax"'
refused "not enough disk space" b "$web $(release 1 aa) disk_bytes: 9000000000000" '"runs":true'
refused "needs a release" b "$web"
refused "invalid process name" b "$web $(release 1 aa 'a b')"
refused "ada" b "$web $(release 1 aa)" '"owner":"ada"'
FLYRPC_TOKEN=$(flyrpc token narrow --region SIN) refused "valid only for region SIN" b "$worker"
staged b "$worker" '"arch":"vax"'

step "old clients see one entry for all processes"
edge Releases '{"app":"shop"}'
expect_json '[.releases[] | .release.digest + (.release.process // "")] == ["aa", "aa"]'
edge Releases '{"app":"shop","software":3328}'
expect_json '[.releases[] | .release.digest + (.release.process // "")] | sort == ["aa", "aa", "bbworker"]'

step "a volume keeps its app on one host"
expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 64MB --disk 10MB --name other --volume data:/v:10MB -- sleep 1000
volume="command: \"true\" volumes { name: \"data\" path: \"/v\" } $(release 2 cc)"
refused "volume 'data' is on machine" b "$volume" '"runs":true'
refused "VM other is using the volume" a "$volume" '"runs":true'
staged b "$volume"

step "a directory from before 0.13.0 has no index, and its packages may come last"
archive 10 public node_modules
upload b "$tmp/archive" "$digest"
rm "$tmp/b/state/folders/$digest.index"
staged b "port: 80 $folder $(release 3 dd)"
staged a "port: 80 $folder $(release 3 dd)"
same_directory

step "a damaged directory is not accepted"
archive 10 a b
upload a "$tmp/archive" "$digest"
staged a "port: 80 $folder $(release 4 ee)"
printf 0123456789 >"$tmp/a/state/folders/$digest/a/data"
refused "directory is not on machine" b "port: 80 $folder $(release 4 ee)"
[ ! -e "$tmp/b/state/folders/$digest" ] || fail "the damaged directory was stored"

step "an image is uploaded once"
tar -cf "$tmp/layer" -C "$tmp" archive
digest=$(sha256sum "$tmp/layer" | cut -d' ' -f1)
image="command: \"x\" image { name: \"x\" layers { digest: \"$(escaped "$digest")\" size: $(stat -c %s "$tmp/layer") } }"
refused "image is not on machine" a "$image $(release 5 ff)"
upload a "$tmp/layer" "$digest" '"layer":true'
staged a "$image $(release 5 ff)"
staged b "$image $(release 5 ff)"
cmp "$tmp/archive" "$tmp/b/state/images/layers/$digest/archive" || fail "the layer differs"

step "the nodes stop cleanly"
stop_node b
stop_node a
