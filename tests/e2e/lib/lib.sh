# lib.sh - the verbs of an e2e script: real processes on loopback, and none left behind.
#
#   . "$(dirname "$0")/lib.sh"
#   start_node a                       # flynode dev --state $tmp/a/state …, waits until it answers
#   use a regions,launch               # FLYRPC_ADDR, and FLYRPC_TOKEN with these scopes
#   expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4 --json
#   id=$(json_get .id)                 # of the last command's stdout, which is $out; stderr is $err
#
# A cluster of such processes, each with its role:
#
#   cluster_init a; start_member a --roles peer --machines FILE --share 1/2
#   cluster_join b; start_member b --roles edge
#   use_edges regions,launch b         # FLYRPC_ADDR is a list when several are named
#
# A script ends with success by reaching its end; `fail` ends it with the line that was wrong, the
# last command's output and the nodes' logs. FLY_BIN names the programs; with FLY_KEEP=1 what a
# script that failed had written stays; with FLY_SLOW=10 it waits ten times as long for everything.
# shellcheck shell=bash disable=SC2034

set -uo pipefail
script=${0##*/}
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
. "$root/deploy/lib.sh"

FLY_BIN=${FLY_BIN:-$root/build/release/bin}
export PATH=$FLY_BIN:$PATH:/usr/sbin:/sbin LC_ALL=C
export SHELL=$BASH # for script(1): like a user's shell, bash gives the command its own process group
# a sanitizer's report must not look like an answer; nothing of the caller's may leak in
export ASAN_OPTIONS=${ASAN_OPTIONS:-exitcode=99}
export LSAN_OPTIONS=${LSAN_OPTIONS:-suppressions=$root/tests/lsan.supp:print_suppressions=0}
unset FLYRPC_ADDR FLYRPC_EDGE FLYRPC_CA FLYRPC_TOKEN FLYRPC_TIMEOUT FLYNODE_FAILPOINTS SUDO_UID
# a door of its own, and HAProxy, would take a port that another script chose
tmp=$(mktemp -d "${TMPDIR:-/tmp}/e2e.XXXX")
# Scripts start these thousands of times. jq 1.6 takes ten times as long to start as gojq, and so does a python3
# behind a version manager.
mkdir "$tmp/tools"
ln -s /usr/bin/gojq "$tmp/tools/jq"
ln -s /usr/bin/python3 "$tmp/tools"
PATH=$tmp/tools:$PATH
export XDG_CONFIG_HOME=$tmp/config
export FLYNODE_GRPC=off FLYNODE_NNG=off FLYNODE_NAMES=off
# where logs are is what a script says, however long it takes
export FLYNODE_MEMBERS=0
# Nodes with this file's name in FLYNODE_STORE_TRIGGER move their slices into etcd once it exists, and not after a minute.
store_trigger=$tmp/store-trigger
# HTTP helpers record their responses here, and the script fails at its end unless they match docs/openapi.json.
export FLY_RESPONSES=$tmp/responses
out=$tmp/out
err=$tmp/err
: >"$out"
: >"$err"
last=
now_at=
declare -A node_pid=() node_port=() node_gossip=() node_pub=() serving_seen=() cut_off=()
founder=
join_token=
cpu_count=$(nproc)
call_s=${FLY_CALL_S:-$((180 * ${FLY_SLOW:-1}))} # ends a command that hangs
ready_s=${FLY_READY_S:-60}                       # sanitizer builds on a busy machine are slow
# For scripts that choose their faults at random: the same choices in every run, and new ones with --long.
default_seed=1
[[ -z ${FLY_NEW_SEEDS:-} && " $* " != *" --long "* ]] || default_seed=$RANDOM

cleanup() {
    local code=$? name
    trap - EXIT
    for name in "${!node_pid[@]}"; do
        session_members "${node_pid[$name]}" | xargs -r kill -KILL 2>/dev/null
    done
    # shellcheck disable=SC2046
    kill -KILL $(jobs -p) 2>/dev/null
    wait 2>/dev/null
    if [ "$code" -eq 0 ] && [ -s "$FLY_RESPONSES" ]; then
        python3 "$root/tests/e2e/lib/check_responses.py" "$root/docs/openapi.json" "$FLY_RESPONSES" || code=1
    fi
    [ ! -e "$tmp/mounts" ] || xargs umount -l <"$tmp/mounts" 2>/dev/null
    rm -rf "${TMPDIR:-/tmp}/fly-ports-$(id -u)"/*."$$"
    if [ -n "${FLY_KEEP:-}" ] && [ "$code" -ne 0 ]; then
        printf '%s: left for you: %s\n' "$script" "$tmp" >&2
    elif [ -z "${FLY_ISOLATED:-}" ]; then # else tests/runner/isolate looks for cgroups there first
        rm -rf "$tmp"
    fi
    exit "$code"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# fail WORDS - ends the script, from a subshell too
fail() {
    local i name
    {
        printf '%s: FAILED: %s\n' "$script" "$*"
        for ((i = 1; i < ${#BASH_SOURCE[@]}; i++)); do
            printf '  at %s:%s\n' "${BASH_SOURCE[$i]##*/}" "${BASH_LINENO[$((i - 1))]}"
        done
        [ -z "$now_at" ] || printf '  while: %s\n' "$now_at"
        [ -z "$last" ] || printf '  last command: %s\n' "$last"
        head -c 3000 "$out" | sed 's/^/  stdout: /'
        head -c 3000 "$err" | sed 's/^/  stderr: /'
        for name in "${!node_port[@]}"; do
            tail -n 20 "$tmp/$name/log" 2>/dev/null | sed "s/^/  $name: /"
        done
    } >&2
    [ "$BASHPID" = "$$" ] || kill -TERM "$$"
    exit 1
}

# skip WORDS - ends the script as skipped; not from a subshell
skip() {
    printf '%s: skipped: %s\n' "$script" "$*"
    exit 77
}

# skip_part WORDS - the script leaves a part out, and `tests/run` lists why
skip_part() { printf '%s: skipped: %s\n' "$script" "$*"; }

# image_ldd FILE... - ldd for the files of an image. That has no ld.so.conf, which here may prefer GCC's own libstdc++.
debian_libraries=/lib/$HOSTTYPE-linux-gnu
image_ldd() { LD_LIBRARY_PATH=${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$debian_libraries ldd "$@"; }

# needs PROGRAM... - skips the script unless these are installed; "python3:NAME" is a Python module
needs() {
    local each
    for each; do
        case $each in
        python3:*) python3 -c 'import importlib.util, sys; sys.exit(not importlib.util.find_spec(sys.argv[1]))' "${each#*:}" ;;
        *) [ -x "$(command -v "$each")" ] ;;
        esac 2>/dev/null || skip "needs ${each/#python3:/the Python module }"
    done
}

# can_run_containers - asks the product's own probe, and sets `no_containers` to the cause. In CI, a no is a failure.
can_run_containers() {
    local status=1
    no_containers="needs root"
    if [ "$EUID" -eq 0 ]; then
        no_containers="needs containers: $(env -u FLYNODE_RUNTIME flynode probe 2>&1)" && status=0 || status=$?
    fi
    [ "$status" -eq 1 ] || return 0 # the programs of older releases have no probe
    [ -z "${FLY_CI:-}" ] || fail "$no_containers"
    return 1
}

# needs_root - skips the script without root's full privileges, which an unprivileged container withholds
needs_root() { can_run_containers || skip "$no_containers"; }

# step WORDS - what the script is about to show; printed, and named when it fails
step() {
    now_at=$*
    printf '%s: %s\n' "$script" "$*"
}

# lock_port PORT - keeps other scripts off it until this one ends; fails if one has it
lock_port() {
    local locks
    locks=${TMPDIR:-/tmp}/fly-ports-$(id -u)
    mkdir -p "$locks"
    # the name before the dot is the lock; the pid after it says whose
    (set -o noclobber && : >"$locks/$1.$$") 2>/dev/null || return 1
    [ "$(find "$locks" -name "$1.*" | wc -l)" -eq 1 ] || { rm -f "$locks/$1.$$"; return 1; }
}

# Takes a TCP port that nobody listens on, below the stable ports of apps and the kernel's own choices. Sets `port`.
free_port() {
    local turn
    for ((turn = 0; turn < 200; turn++)); do
        port=$((20000 + RANDOM % 10000))
        lock_port "$port" || continue
        (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || return 0
    done
    fail "no free port"
}

# run COMMAND... - its output into $out and $err, its exit code as `code`
run() {
    last=$*
    code=0
    if [ "$(type -t "$1")" = file ]; then
        timeout --preserve-status -k 5 "$call_s" "$@" >"$out" 2>"$err" </dev/null || code=$?
    else
        "$@" >"$out" 2>"$err" </dev/null || code=$?
    fi
    [ "$code" -ne 99 ] || fail "a sanitizer stopped it"
    [ "$code" -ne 143 ] && [ "$code" -ne 137 ] || fail "it took more than $call_s s"
}

# Whether a node has ended, is frozen, has no known process, or is named in `cut_off`.
has_outage() {
    local node stat
    [ "${#cut_off[@]}" -eq 0 ] || return 0
    for node in "${!node_port[@]}"; do
        { read -r stat <"/proc/${node_pid[$node]:-0}/stat"; } 2>/dev/null || return 0
        [[ ${stat##*) } != [TZ]* ]] || return 0
    done
    return 1
}

# expect_exit CODE COMMAND... - a command that must succeed outlasts a node that stalls under load. During an outage
# the default timeout stays, because flyrpc also retries an unreachable node for that long.
expect_exit() {
    local want=$1
    shift
    [ "$want" -ne 0 ] || has_outage || local -x FLYRPC_TIMEOUT=${FLYRPC_TIMEOUT:-30s}
    run "$@"
    [ "$code" -eq "$want" ] || fail "exit code $code, expected $want"
}

# expect_text FILE WORDS - a file (usually $out or $err) holds the words, in any case of letters
expect_text() {
    grep -qiF -- "$2" "$1" || fail "\"$2\" is not in ${1##*/}"
}

refuse_text() {
    ! grep -qiF -- "$2" "$1" || fail "\"$2\" is in ${1##*/}"
}

# json_get FILTER [FILE] - one value of the last output, without quotes
json_get() {
    jq -er "$1" "${2:-$out}" 2>/dev/null || fail "no $1 in the JSON of ${2:-the last output}"
}

# expect_json FILTER [WORDS...] - the filter is true of the last output; WORDS are jq's arguments
expect_json() {
    local filter=$1
    shift
    jq -e "$@" "$filter" "$out" >/dev/null 2>&1 || fail "JSON: not so: $filter $*"
}

expect_equal() {
    [ "$1" = "$2" ] || fail "${3:-values}: \"$1\" is not \"$2\""
}

# wait_for SECONDS WHAT COMMAND... - polls until the command is content; what takes long is asked less often,
# for each question costs other tests their processor. SECONDS are those of an idle machine: while N processes wait
# for each core, the limit runs N times slower, and at most ten times.
wait_for() {
    local limit=$(($1 * ${FLY_SLOW:-1})) what=$2 start=$SECONDS turn=0 spent_us=0 polled_us=${EPOCHREALTIME/[.,]/} runnable
    shift 2
    until "$@"; do
        [ "$spent_us" -lt $((limit * 1000000)) ] || fail "waited $((SECONDS - start)) s for $what"
        sleep "0.$((turn < 10 ? 0 : 2))5"
        turn=$((turn + 1))
        IFS=' /' read -r _ _ _ runnable _ </proc/loadavg
        runnable=$((runnable < cpu_count ? cpu_count : runnable > 10 * cpu_count ? 10 * cpu_count : runnable))
        spent_us=$((spent_us + (${EPOCHREALTIME/[.,]/} - polled_us) * cpu_count / runnable))
        polled_us=${EPOCHREALTIME/[.,]/}
    done
}

# small_disk FOLDER SIZE - an empty file system there until the script ends: ext4, else tmpfs. Root only.
small_disk() {
    truncate -s "$2" "$1.image"
    { mkfs.ext4 -q -F -m 0 "$1.image" && mount -o loop "$1.image" "$1"; } >/dev/null 2>&1 ||
        mount -t tmpfs -o "size=$2" tmpfs "$1" 2>/dev/null || return 1
    echo "$1" >>"$tmp/mounts"
}

# fill_disk FOLDER - with FOLDER/filler*; in steps, as the last blocks are only given to small writes
fill_disk() {
    fallocate -l "$(($(df --output=avail -k "$1" | tail -n 1) - 1024))K" "$1/filler" 2>/dev/null
    dd if=/dev/zero of="$1/filler2" bs=4k 2>/dev/null
    sync "$1/filler2"
}

node_runs() {
    process_mark "${node_pid[$1]:-0}" >/dev/null
}

node_answers() {
    node_runs "$1" || fail "node $1 ended while it started"
    local token
    token=$(token_of "$1" regions 2>/dev/null) || return 1
    FLYRPC_ADDR=tcp://127.0.0.1:${node_port[$1]} FLYRPC_TOKEN=$token \
        timeout -k 5 20 flyrpc regions --json >/dev/null 2>&1 </dev/null
}

# launch_node NAME [ARGUMENTS] - starts it and does not wait; the port stays the same for NAME
launch_node() {
    local name=$1
    shift
    mkdir -p "$tmp/$name"
    if [ -z "${node_port[$name]:-}" ]; then
        free_port
        node_port[$name]=$port
    fi
    setsid flynode dev --state "$tmp/$name/state" \
        --machines "${FLY_MACHINES:-$root/data/machines.csv}" \
        --regions-file "${FLY_REGIONS:-$root/data/regions.csv}" \
        --rpc "tcp://127.0.0.1:${node_port[$name]}" --http off "$@" </dev/null >>"$tmp/$name/log" 2>&1 &
    node_pid[$name]=$!
}

# start_node NAME [ARGUMENTS] - and waits until it answers
start_node() {
    launch_node "$@"
    wait_for "$ready_s" "node $1 to answer" node_answers "$1"
}

# --- a cluster of `flynode run` on loopback ---

# cluster_init NAME [ARGUMENTS] - founds a cluster whose other nodes hold no keys: sets `founder` and `join_token`
cluster_init() {
    founder=$1
    mkdir -p "$tmp/$1"
    ports_of "$1"
    expect_exit 0 flynode init --state "$tmp/$1/state" --name "$1" --advertise 127.0.0.1 \
        --rpc "127.0.0.1:${node_port[$1]}" --roles-for-join peer,edge --json "${@:2}"
    join_token=$(json_get .join_token)
}

# cluster_join NAME [ARGUMENTS] - admitted by the founder, which runs
cluster_join() {
    mkdir -p "$tmp/$1"
    ports_of "$1"
    expect_exit 0 flynode join --state "$tmp/$1/state" --name "$1" "${@:2}" "$join_token"
}

# Three ports that stay the same.
ports_of() {
    [ -z "${node_port[$1]:-}" ] || return 0
    free_port
    node_port[$1]=$port
    free_port
    node_gossip[$1]=$port
    free_port
    node_pub[$1]=$port
}

# launch_member NAME [ARGUMENTS] - starts it and does not wait
launch_member() {
    local name=$1
    shift
    : >>"$tmp/$name/log"
    serving_seen[$name]=$(grep -c ' node\.serving ' "$tmp/$name/log") || true
    setsid flynode run --state "$tmp/$name/state" --rpc "127.0.0.1:${node_port[$name]}" \
        --gossip "127.0.0.1:${node_gossip[$name]}" --pub "127.0.0.1:${node_pub[$name]}" \
        --regions-file "${FLY_REGIONS:-$root/data/regions.csv}" --beacon=off --http off \
        "$@" </dev/null >>"$tmp/$name/log" 2>&1 &
    node_pid[$name]=$!
}

# start_member NAME [ARGUMENTS] - and waits until it serves
start_member() {
    launch_member "$@"
    wait_for "$ready_s" "node $1 to serve" member_serves "$1"
}

member_serves() {
    node_runs "$1" || fail "node $1 ended while it started"
    [ "$(grep -c ' node\.serving ' "$tmp/$1/log")" -gt "${serving_seen[$1]:-0}" ]
}

# use_edges SCOPES NAME... - what follows talks to these edges, in this order
use_edges() {
    local scopes=$1 name list=
    shift
    for name in "$@"; do
        list=$list,127.0.0.1:${node_port[$name]}
    done
    export FLYRPC_ADDR=${list#,}
    FLYRPC_TOKEN=$(token_of "$founder" "$scopes") || fail "no token for $scopes"
    export FLYRPC_TOKEN
}

# members_are STATE NAME... - whether the edge in use says so of each; alive means serving too
members_are() {
    local state=$1
    shift
    flyrpc members --json --timeout 2s >"$out" 2>"$err" </dev/null || return 1
    jq -e --arg state "$state" '[.[] | select(.state == $state) | .name] as $are |
        $ARGS.positional | all(. as $name | $are | index($name) != null)' "$out" \
        --args "$@" >/dev/null 2>&1
}

# adds_up FILE - the edge's regions are those of the whole inventory
adds_up() {
    local machines cores memory
    read -r machines cores memory < <(awk -F, 'NR > 1 { m++; c += $4; b += $5 }
        END { printf "%d %d %.0f\n", m, c, b }' "$1")
    flyrpc regions --json --timeout 2s >"$out" 2>"$err" </dev/null || return 1
    jq -e --argjson machines "$machines" --argjson cores "$cores" --argjson memory "$memory" '
        (map(.machines) | add) == $machines and (map(.cores_total) | add) == $cores and
        (map(.memory_total_bytes) | add) == $memory and all(.[]; .stale_ms <= 3000)' \
        "$out" >/dev/null
}

# token_of NAME SCOPES [TTL] - prints a token made from the node's state folder
token_of() {
    flyrpc token create --state "$tmp/$1/state" --scope "$2" --ttl "${3:-1h}" </dev/null
}

# use NAME SCOPES - what follows talks to that node with these scopes
use() {
    export FLYRPC_ADDR=tcp://127.0.0.1:${node_port[$1]}
    FLYRPC_TOKEN=$(token_of "$1" "$2") || fail "no token for $2"
    export FLYRPC_TOKEN
}

session_is_empty() { [ -z "$(session_members "$1")" ]; }

# node_ended NAME - collects its exit code as `code`, and looks for what must not be in its log
node_ended() {
    code=0
    wait "${node_pid[$1]}" 2>/dev/null || code=$?
    # A host asks its language runtimes for their versions in the background, and they can end after the node.
    wait_for 30 "the processes that node $1 left behind to end" session_is_empty "${node_pid[$1]}"
    unset "node_pid[$1]"
    ! grep -qE 'check failed:|ERROR: (Address|Leak)Sanitizer|runtime error:' "$tmp/$1/log" ||
        fail "node $1 reported a bug"
}

# stop_node NAME - SIGTERM; it must end by itself, with 0
stop_node() {
    kill -TERM "${node_pid[$1]}"
    wait_for 30 "node $1 to stop" node_stopped "$1"
    node_ended "$1"
    [ "$code" -eq 0 ] || fail "node $1 ended with $code"
}

node_stopped() {
    ! node_runs "$1"
}

kill9_node() {
    kill -KILL "${node_pid[$1]}"
    node_ended "$1"
}

freeze() { kill -STOP "${node_pid[$1]}"; }
thaw() { kill -CONT "${node_pid[$1]}"; }
