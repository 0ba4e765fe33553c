#!/bin/bash
# Node, keepers and runtime are killed at every step of what they do, while people launch programs, stop,
# start and destroy them. When all is left alone, what runs is what the log says: nothing twice, and
# nothing left over.
#
# KILLS (default 30; --long: 500), SEED (default 1; --long: a new one, which is printed). The seed fixes what people do
# and where the kills fall, as far as processes allow.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/killer.sh"

[ "${1:-}" != --long ] || : "${KILLS:=500}"
kills=${KILLS:-30}
seed=${SEED:-$default_seed}
each=5   # after so many all is left alone, and compared
people=2 # a machine may have room for no more VMs
vms=$tmp/a/state/vms
tag=none # the end of the ids of this node's VMs, and of no other's
small=(--region SIN --memory 100MB --cores 1)

# --- what is killed ---

# calls of a start and a stop, and how often the program is chosen
declare -A steps=([flynode]=60 [flykeeper]=50 [crun]=200 [rm]=50)
victims=(flynode flynode flynode flykeeper flykeeper flykeeper flykeeper crun crun crun crun rm)

launch_victim() { launch_to_kill a --host --region SIN --runtime "$tmp/crun"; }

went_off_or_revive() {
    went_off "$1" && return
    revive_node a launch_victim
    false
}

kill_one() {
    local victim=${victims[RANDOM % ${#victims[@]}]} calls
    calls=$((1 + RANDOM % steps[$victim]))
    light "$victim" "$calls"
    wait_for 120 "$victim to make $calls calls" went_off_or_revive "$victim"
    echo "$victim: $call" >>"$tmp/killed"
}

# --- what people do ---

# A program holds a lock while it runs, and tells if another one does.
alone='exec 9>>/data/lock; flock -n 9 || echo twice >>/data/twice'
programs=(
    "exec sleep 1000"
    "exec python3 -m http.server --bind 127.0.0.1 8080"
    "sleep 0.2"
    "exit 3"
    "[ -e /data/failed ] || { touch /data/failed; exit 3; }; exec sleep 1000"
    "trap '' TERM; while :; do sleep 0.1; done"
)
options=("" "--port 8080" "" "--restart no" "" "--restart no")
verbs=(stop start restart destroy)

# insist COMMAND... - until it is done, or can never be; its answer is in $answer. Fails when all is calm
insist() {
    until "$@" >"$answer" 2>"$answer.err" </dev/null; do
        [[ $? =~ ^(2|69|75|124)$ ]] || return 0
        [ ! -e "$tmp/calm" ] || return 1
        sleep 0.1
    done
}

# person N - launches a program, changes its mind about it, and goes on with the next; until all is calm
person() {
    local verb id=none turn=0 answer=$tmp/answer.$1
    RANDOM=$((seed + $1 + n))
    [ ! -e "$tmp/person.$1" ] || read -r turn id <"$tmp/person.$1"
    while [ ! -e "$tmp/calm" ]; do
        if [ "$id" = none ]; then
            # shellcheck disable=SC2086
            insist flyrpc launch "${small[@]}" --key "$1-$turn" --json ${options[turn % 6]} -- \
                sh -c "$alone; ${programs[turn % 6]}" || break
            id=$(jq -r .id "$answer")
        fi
        sleep "0.$((RANDOM % 10))"
        verb=${verbs[RANDOM % 4]}
        # /data as its keeper sees it
        [ ! -e "/proc/$(cat "$vms/$id/lock" 2>/dev/null)/cwd/data/twice" ] || echo "$id" >>"$tmp/twice"
        insist flyrpc "$verb" "$id" || break
        [ "$verb" != destroy ] || { id=none; turn=$((turn + 1)); }
    done
    echo "$turn $id" >"$tmp/person.$1"
}

# --- what is there ---

# differences ALLOWED - a line for each between `flyrpc list` and what runs; states on the way to another
# one are none if they are ALLOWED, a pattern
differences() {
    local id state inits want
    flyrpc list --json >"$out" 2>"$err" </dev/null || { echo "the node does not answer"; return; }
    ps -ewwo stat=,comm=,cgroup:400=,args= >"$tmp/ps"
    diff <(jq -r '.[].id' "$out" | sort) <(ls "$vms") | sed -n 's/^>/a folder is left:/p; s/^</a folder is missing:/p'
    diff <(jq -r '.[] | select(.state == "started" and .url != null) | .url | sub(".*:"; "")' "$out" | sort) \
        <(ss -ltnH "sport >= $first and sport < $((first + 20))" | awk '{ sub(".*:", "", $4); print $4 }' | sort) |
        sed -n 's/^>/a port is left open:/p; s/^</a port is not open:/p'
    while read -r id state; do
        tag=${id: -4}
        inits=$(grep -cE "^[^Z]\S* +flyinit .*fly-$id\b" "$tmp/ps")
        case $state in
        started) want=1 ;;
        stopped | failed) want=0 ;;
        *) [[ $state =~ ^($1)$ ]] && [ "$inits" -le 1 ] && continue || want="its end" ;;
        esac
        [ "$inits" = "$want" ] || echo "$id is $state: $inits run, not $want"
        [ "$want" != 0 ] || left "$id"
    done < <(jq -r '.[] | "\(.id) \(.state)"' "$out")
    find /run /sys/fs/cgroup -name "*$tag*" 2>/dev/null | while read -r path; do
        id=$(grep -oE "[0-9a-z]{8}$tag" <<<"$path" | head -n 1)
        [ -d "$vms/$id" ] || echo "left of a destroyed VM: $path"
    done
    grep -F "$vms/" "$tmp/ps" | while read -r line; do
        [ -d "$(grep -o "$vms/[0-9a-z]*" <<<"$line" | head -n 1)" ] || echo "left of a destroyed VM: $line"
    done
}

# left ID - what is still there of a VM in which nothing runs
left() {
    grep -E "fly-$1-[-0-9a-f]+(\.scope)?(/vm)?( |$)" "$tmp/ps" | sed "s/^/$1 has a process: /"
    find /sys/fs/cgroup -regex ".*/fly-$1-[^/]*" ! -exec test -d {}/keeper \; -print -o -path "*/fly-$1*/vm" -print | sed "s/^/$1 has a cgroup: /"
    find "$vms/$1/run" -mindepth 1 -maxdepth 1 2>/dev/null | sed "s/^/$1 has notes of its runtime: /"
    grep -F "$vms/$1" /proc/self/mountinfo | sed "s/^/$1 has a mount: /"
}

equal() {
    differences "$1" >"$tmp/differences"
    [ ! -s "$tmp/differences" ]
}

equal_or_revive() {
    equal "$1" && return
    cp "$tmp/differences" "$err"
    revive_node a launch_victim # the last kill may have taken a moment
    sleep 0.15                  # a comparison starts many processes
    false
}

# comes_to ALLOWED - within a time that only a fault takes
comes_to() { wait_for 90 "what runs to be what the log says" equal_or_revive "$1"; }

# --- the story ---

export ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0
# crun makes a VM in a process that outlives the one that was called; now and then that takes its time
cat >"$tmp/crun" <<EOF
#!/bin/sh
export LD_PRELOAD=$FLY_BIN/fly_killer.so FLY_KILLS=$FLY_KILLS
case \$((\$\$ % 4)):\$* in
0:*" create "*) setsid sh -c 'sleep 0.3; exec crun "\$@"' crun "\$@" & wait \$! ;;
*) exec crun "\$@" ;;
esac
EOF
chmod +x "$tmp/crun"
for program in "${!steps[@]}"; do
    head -c 32 /dev/zero >"$FLY_KILLS/$program"
done
launch_victim
wait_for "$ready_s" "the node" node_answers a
use a launch,run,read,destroy

step "$kills kills, SEED=$seed"
RANDOM=$seed
for ((n = 0; n < kills; )); do
    for ((i = 1; i <= people; i++)); do
        person "$i" 2>>"$tmp/people" &
        person[i]=$!
    done
    for ((i = 0; i < each && n < kills; i++, n++)); do
        kill_one
    done
    touch "$tmp/calm"
    wait "${person[@]}"
    start=$EPOCHREALTIME
    comes_to "creating|stopping"
    echo $(((${EPOCHREALTIME/./} - ${start/./}) / 1000)) >>"$tmp/times"
    rm "$tmp/calm"
done
comes_to none
! grep -s . "$tmp/twice" || fail "a program ran twice at a time"
! grep -s . "$vms"/*/keeper.err || fail "a keeper failed"
printf '%s: what runs was what the log says after at most %d ms\n' "$script" "$(sort -n "$tmp/times" | tail -n 1)"
sort "$tmp/killed" | uniq -c
stop_node a
