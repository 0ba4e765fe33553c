#!/bin/bash
# The cluster's version, and the nodes and clients that are too old for it. Copies of the programs with other version
# numbers stand in for those.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

current=$(flynode --version | cut -d' ' -f2)
minor=$(cut -d. -f2 <<<"$current")
version=0.$minor.0
previous=0.$((minor - 1)).0
ancient=0.$((minor - 2)).0

# stand_in RELEASE - the programs in $tmp/RELEASE
stand_in() {
    mkdir "$tmp/$1"
    python3 - "$FLY_BIN" "$current" "$1" "$tmp/$1" <<'END'
import sys
from pathlib import Path
source, own, other, target = sys.argv[1:]
for name in ("flynode", "flyrpc"):
    program = Path(source, name).read_bytes().replace(own.encode() + b"\0", other.encode().ljust(len(own) + 1, b"\0"))
    Path(target, name).write_bytes(program)
    Path(target, name).chmod(0o755)
END
}
launch() { flyrpc launch --memory 1 --cores 1 "$@"; }
version_is() { flyrpc version --json | jq -e --arg v "$1" '.cluster_version == $v' >/dev/null; }
finds() { run flyrpc doctor --json && jq -e --arg c "$1" '[.. | objects | select(.code == $c)] != []' "$out" >/dev/null; }
listens() { (exec 3<>"/dev/tcp/127.0.0.1/${node_port[$1]}") 2>/dev/null; }
start() { start_member "$1" --machines "$tmp/$1.csv"; }
# A start takes the lock and counts itself before it asks the other nodes.
digest() { (cd "$tmp/$1/state" && find . -type f ! -name lock ! -name generation -print0 | sort -z | xargs -0 sha256sum); }

stand_in "$previous"
stand_in "$ancient"
printf '%s\n' name,region,cores,memory_gb a-box,NRT,8,64 >"$tmp/a.csv"
printf '%s\n' name,region,cores,memory_gb b-box,SIN,8,64 >"$tmp/b.csv"
printf '%s\n' name,region,cores,memory_gb c-box,AMS,8,64 >"$tmp/c.csv"

step "a new cluster has the version of its release"
cluster_init a
start a
use_edges regions,launch,run,read,admin a
version_is "$version" || fail "the first node has not stored the version"
cluster_join b
start b
wait_for 30 "both nodes" members_are alive a b

step "a client works only from the previous release on"
expect_exit 0 "$tmp/$previous/flyrpc" members
expect_exit 1 "$tmp/$ancient/flyrpc" members
expect_text "$err" "this flyrpc is $ancient, but the node runs $current and needs $previous or later"

step "a workload with a field of a later release waits for the upgrade"
refuses_field() { # 9999
    run flyrpc rpc call fly.v1.Edge/Run '{"workload":"+PAEAQ==","launch":{"region":"NRT"}}'
    grep -q "upgrade this node" "$err"
}
wait_for 30 "the edge to read the workload" refuses_field
expect_equal "$code" 75 "the exit code"

step "a node of an older release cannot join"
PATH=$tmp/$previous:$PATH expect_exit 1 flynode join --state "$tmp/late" --name late "$join_token"
expect_text "$err" "admits only nodes of Flylight $version or later"

step "a node that is too old stops nobody else, and doctor names it"
kill9_node b
PATH=$tmp/$ancient:$PATH start b
refusal="node b runs Flylight $ancient, and must run $version or later"
wait_for 30 "the log line" grep -q "member.too_old.*$refusal" "$tmp/a/log"
expect_exit 0 launch --region NRT
expect_exit 0 flyrpc reserve --region NRT --cores 1 --memory 1 --ttl 1h
expect_exit 75 launch --region SIN --timeout 2s
expect_exit 1 flyrpc doctor --json
expect_json '[.. | objects | select(.code == "node_too_old")] | length == 1'
expect_text "$out" "$refusal"
expect_json '[.. | objects | select(.subject?.name? == "b") | .code] | sort == ["limit_not_enforced", "node_too_old"]'
expect_exit 0 flyrpc members --json
expect_json 'map(select(.too_old) | .name) == ["b"]'
expect_exit 75 flyrpc machines --addr "127.0.0.1:${node_port[b]}"
expect_text "$err" "node b runs Flylight $ancient"
expect_exit 0 flyrpc members --addr "127.0.0.1:${node_port[b]},127.0.0.1:${node_port[a]}"
stop_node a
start a
expect_exit 0 launch --region NRT

step "a node without a version refuses a running cluster that is two releases older, and writes nothing"
stop_node a
rm "$tmp/a/state/tokens"
before=$(digest a)
expect_exit 78 flynode run --state "$tmp/a/state" --rpc "127.0.0.1:${node_port[a]}" --machines "$tmp/a.csv"
expect_text "$err" "node b runs Flylight $ancient, which $current cannot work with"
[ "$(digest a)" = "$before" ] || fail "the state directory has changed: $(diff <(digest a) - <<<"$before")"

step "it also refuses a cluster that answers late"
freeze b
launch_member a --machines "$tmp/a.csv"
wait_for 30 "the start to pass its first check" listens a
thaw b
wait_for 60 "the node to stop" node_stopped a
node_ended a
expect_equal "$code" 78 "the node's exit code"
[ ! -s "$tmp/a/state/tokens" ] || refuse_text "$tmp/a/state/tokens" cluster-version

step "once that cluster is stopped, the node serves, and waits for the other before the version rises"
stop_node b
rm "$tmp/b/state/tokens"
start a
wait_for 30 "the finding" finds version_held_back
expect_text "$out" "upgrade and start that node"
expect_exit 75 flyrpc machines maintain a-box --at +1h --until +1h --reason fans --yes
expect_text "$err" "a maintenance needs Flylight $version"
expect_exit 75 flyrpc rpc call fly.v1.Tending/Shorten '{"vm": "0", "idleGraceS": 900}'
version_is "$previous" || fail "the version has risen while a member is off"

step "a node that has never met the absent member does not raise it either"
cluster_join c
start c
wait_for 30 "the new node" members_are alive a c
expect_exit 0 launch --region NRT --addr "127.0.0.1:${node_port[c]}"
version_is "$previous" || fail "the version has risen while a member is off"

step "a member of the previous release works, and keeps the version down"
PATH=$tmp/$previous:$PATH start b
wait_for 60 "a launch on its machine" launch --region SIN --key first >"$out" 2>"$err"
version_is "$previous" || fail "the version has risen beside the previous release"

step "the last upgrade raises the version, which outlasts a restart"
stop_node b
start b
wait_for 30 "the new version" version_is "$version"
stop_node b
stop_node c
stop_node a
start a
version_is "$version" || fail "the version has fallen"
stop_node a
