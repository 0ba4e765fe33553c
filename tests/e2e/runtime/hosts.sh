#!/bin/bash
# --host: a machine is its node, whatever its host is called. It is renamed with a VM on it, and back;
# three hosts of one name are three machines; a slice that has one host twice is put right. A program
# goes only to a host that can run it.
# Labels: slow cost=20 no-asan
# shellcheck disable=SC2016 # the dollars in filters are jq's

. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

needs_root
unshare --uts true 2>"$err" || skip "no namespace for a host's name: $(cat "$err")"
[ "$(nproc)" -ge 2 ] || skip "it needs two processors"

# Every flynode of this script runs on a host that is called $hostname, and lacks the program $without.
mkdir "$tmp/bin"
cat >"$tmp/bin/flynode" <<EOF
#!/bin/bash
exec unshare --uts --mount bash -c '
    echo "\$hostname" >/proc/sys/kernel/hostname
    [ -z "\$without" ] || mount --bind /dev/null "/usr/bin/\$without"
    exec "\$@"' - "$(command -v flynode)" "\$@"
EOF
chmod +x "$tmp/bin/flynode"
PATH=$tmp/bin:$PATH
export hostname=raspberrypi without=

start_host() { start_member "$@" --host --host-reserve 0/0; }

# machines_are WORDS... - jq's, of what the edge in use tells now
machines_are() {
    flyrpc machines --json --timeout 2s >"$out" 2>"$err" </dev/null &&
        jq -e "$@" "$out" >/dev/null 2>&1
}

# total - cores of this node, by the edge in use
total() {
    expect_exit 0 flyrpc regions --json
    json_get 'map(.cores_total) | add'
}

step "a host is renamed while it has a VM, and back"
cluster_init a --region SIN
start_host a
use_edges regions,launch,read,destroy a
expect_exit 0 flyrpc machines --json
expect_json 'map(.name) == ["raspberrypi"]'
wait_for 30 "what the host is" machines_are '.[0].host | (.arch | length > 0) and .uptime_s > 0 and
    .memory_free_bytes < .memory_bytes and .runtimes.python3 != null'
cores=$(total)
expect_exit 0 flyrpc launch --region SIN --memory 10MB --cores 1 --json
first=$(json_get .id)
for hostname in kitchen raspberrypi; do
    stop_node a
    start_host a
    wait_for 30 "the same machine" machines_are \
        'map(.name) == ["raspberrypi"] and .[0].cores_free == .[0].cores - 1'
    expect_equal "$(total)" "$cores" "cores"
done
expect_equal "$(grep -c ' host\.renamed .*to=kitchen' "$tmp/a/log")" 1 "words about another hostname"

step "hosts of one name that start at once are as many machines"
cluster_join b --region SIN --name twin
cluster_join c --region SIN --name twin
launch_member b --host --host-reserve 0/0
launch_member c --host --host-reserve 0/0
for name in b c; do
    wait_for "$ready_s" "node $name to serve" member_serves "$name"
done
wait_for 30 "three machines" machines_are '(map(.name) | unique | length) == 3'
names=$(jq -c 'map(.name) | sort' "$out")
for ((i = 1; i < 3 * cores; i++)); do # on every core that there is
    expect_exit 0 flyrpc launch --region SIN --memory 10MB --cores 1 --json
done
wait_for 30 "no core to be free" machines_are 'all(.[]; .cores_free == 0 and (.cordoned | not))'
expect_equal "$(total)" "$((3 * cores))" "cores"

step "and each keeps its name"
hostname=cellar
for name in b c; do
    stop_node "$name"
    start_host "$name"
done
wait_for 30 "the same machines" machines_are --argjson names "$names" \
    '(map(.name) | sort) == $names'

# As a node left it that did not keep what its host was called. That node left both machines open, so the file has both.
twice() {
    stop_node a
    jq -r '["name,region,cores,memory_bytes"] + [.[] | select(.slice == $slice) |
        "\(.name, "twice"),SIN,\(.cores),\(.memory_bytes)"] | .[]' --arg slice "$slice" "$out" >"$tmp/twice.csv"
    start_member a --machines "$tmp/twice.csv"
}

step "a slice that has the host twice, and VMs on one of them"
expect_exit 0 flyrpc machines --json
slice=$(jq -r '.[] | select(.name == "raspberrypi") | .slice' "$out")
twice
hostname=twice
stop_node a
rm "$tmp/a/state/machines"
start_host a
# of_a FILTER - of the machines of that slice
of_a() {
    machines_are --arg slice "$slice" --argjson cores "$cores" --arg machine "${machine:-}" \
        --arg renamed "${renamed:-}" "[.[] | select(.slice == \$slice)] | $1"
}
wait_for 30 "the host to be there once" of_a 'map(.name) == ["raspberrypi"]'

step "and VMs on both"
twice
wait_for 30 "room on it" of_a 'any(.[]; .name == "twice" and .cores_free > 0)'
expect_exit 0 flyrpc launch --region SIN --memory 10MB --cores 1 --json
expect_json '.machine == "twice"'
second=$(json_get .id)
stop_node a
rm "$tmp/a/state/machines"
start_host a
wait_for 30 "only one machine to be open" of_a '(map(select(.name == "twice")) | .[0].cordoned and .[0].cores == 1) and
    (map(select(.name == "raspberrypi")) | .[0].cordoned | not)'
expect_text "$tmp/a/log" "machine.doubled machine=twice same_as=raspberrypi"

step "until those VMs are gone"
expect_exit 0 flyrpc destroy "$first"
expect_exit 0 flyrpc destroy "$second"
stop_node a
start_host a
wait_for 30 "the second one to go" of_a \
    'map(.name) == ["raspberrypi"] and .[0].cores == $cores and .[0].cores_free == 1'
stop_node a

step "a row with another name and the same address is the same machine"
rows() {
    printf 'name,region,address,cores,memory_bytes\n%s,NRT,10.0.0.1:1,4,4GB\n%s,NRT,10.0.0.2:1,4,4GB\n' \
        "$@" >"$tmp/rows.csv"
}
rows one two
start_member a --machines "$tmp/rows.csv"
expect_exit 0 flyrpc launch --region NRT --memory 3 --cores 1 --json
machine=$(json_get .machine)
stop_node a
rows eins zwei
start_member a --machines "$tmp/rows.csv"
renamed=$([ "$machine" = one ] && echo zwei || echo eins)
wait_for 30 "the machines to be $machine and $renamed" of_a \
    '(map(select(.region == "NRT") | .name) | sort) == ([$machine, $renamed] | sort)'
expect_text "$tmp/a/log" "is already machine $machine, which has VMs and cannot be renamed"

step "a new host does not take the name of a stopped one"
cluster_join d --region NRT --name attic
start_host d
wait_for 30 "the first attic" machines_are 'any(.[]; .name == "attic")'
stop_node d
wait_for 30 "the others to notice" grep -q "member node=attic state=left" "$tmp/a/log"
cluster_join e --region NRT --name attic
start_host e
wait_for 30 "the second attic" machines_are 'any(.[]; (.name | startswith("attic-")) and (.cordoned | not))'
stop_node e
stop_node a
stop_node b
stop_node c

step "a program goes only to a host that has it"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
# runs SIZE [OPTIONS] -- PROGRAM...
runs() { flyrpc launch --region SIN --memory "$1" --cores 1 --json "${@:2}"; }
hostname=kitchen without=tail
cluster_init bare --region SIN
start_host bare
hostname=cellar without=
cluster_join able --region SIN --roles peer
start_host able
use_edges regions,launch,run,read,destroy bare
wait_for 30 "both hosts" machines_are 'length == 2 and all(.[]; .host != null)'
arch=$(json_get '.[0].host.arch')
size=$(jq -r 'map(.memory_bytes / 1000000 | floor) | min' "$out")MB
expect_exit 2 runs 10MB -- no-such-program
expect_text "$err" "lacks the program 'no-such-program', and no other machine in the region is suitable"
expect_exit 2 runs 10MB -- /usr/bin/no-such-program
expect_exit 2 runs 10MB --arch "un$arch" -- sleep 1000
expect_text "$err" "is $arch, not un$arch"
expect_exit 64 flyrpc launch --region SIN --memory 10MB --cores 1 --arch "$arch"
for _ in 1 2; do
    expect_exit 0 runs 10MB --arch "$arch" -- tail -f /dev/null
    expect_json '.node == "able"'
    vm=$(json_get .id)
done
wait_for 60 "it to run" vm_is '.state == "VM_STATE_STARTED"'

step "nor to one whose memory others use"
expect_exit 2 runs "$size" -- sleep 1000
expect_text "$err" "are free; other programs use the rest"
for node in able bare; do
    stop_node "$node"
done
