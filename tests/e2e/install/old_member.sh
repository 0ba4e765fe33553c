#!/bin/bash
# A member that is older than 0.13.0 is refused with the upgrade steps, and works once it is upgraded. A copy of flynode
# with another version number stands in for it.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

refusal="node old runs Flylight 0.12.0, but nodes work together only from 0.13.0 on"
launch() { flyrpc launch --region SIN --memory 1 --cores 1 "$@"; }

mkdir "$tmp/bin"
python3 - "$(command -v flynode)" "$(flynode --version | cut -d' ' -f2)" "$tmp/bin/flynode" <<'END'
import sys
from pathlib import Path
version = sys.argv[2].encode() + b"\0"
Path(sys.argv[3]).write_bytes(Path(sys.argv[1]).read_bytes().replace(version, b"0.12.0".ljust(len(version), b"\0")))
END
chmod +x "$tmp/bin/flynode"
printf '%s\n' name,region,cores,memory_gb old-box,SIN,8,64 >"$tmp/old.csv"
printf '%s\n' name,region,cores,memory_gb new-box,NRT,8,64 >"$tmp/new.csv"
cluster_init new
start_member new --machines "$tmp/new.csv"
cluster_join old
PATH=$tmp/bin:$PATH start_member old --machines "$tmp/old.csv"
use_edges regions,launch,run,read new
wait_for 30 "both nodes" members_are alive new old

step "the cluster and doctor name the node and the steps"
expect_exit 75 launch
expect_text "$err" "$refusal"
expect_text "$err" "run this release's installer on it"
expect_exit 1 flyrpc doctor
expect_text "$out" "$refusal"
expect_text "$out" "run this release's installer on it"

step "neither a node nor a client works with it"
wait_for 30 "the refused connection" grep -q "node.hello_refused.*$refusal" "$tmp/new/log"
expect_exit 75 flyrpc machines --json
expect_json 'map(.name) == ["new-box"]'
expect_exit 75 flyrpc machines --addr "127.0.0.1:${node_port[old]}"
expect_text "$err" "$refusal"
expect_exit 0 flyrpc members --addr "127.0.0.1:${node_port[old]},127.0.0.1:${node_port[new]}"

step "after its upgrade, what the other node has heard of it no longer counts"
kill9_node old
start_member old --machines "$tmp/old.csv"
wait_for 60 "a launch on its machine" launch --key first >"$out" 2>"$err"
stop_node old
stop_node new
