#!/bin/bash
# `flyrpc ssh` and a cleaning's `ssh` with what real labs have: Dropbear and BusyBox, other login shells, the users' own
# settings, jump hosts, rsync and Ctrl-Z.
# Labels: slow cost=15
# shellcheck disable=SC2016 # the remote shell expands the variables
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"
needs fish tcsh zsh rsync

boards_up 2 ana
small_board_up 3 ana
cluster_init p1
start_member p1
use_edges regions,launch,run,exec,read,destroy,watch,admin p1
cat >"$file" <<'CSV'
name,region,cores,memory_gb,address,labels,clean
pi-01,FRA,4,8,10.0.2.1,serial=/dev/ttyUSB0 pdu.port=3 pdu.port=4 ssd,
pi-02,FRA,4,8,10.0.2.2,outlet=7,10m
pi-03,FRA,4,8,10.0.2.3,,
CSV
expect_exit 0 flyrpc machines apply "$file"
settles 3
sign_in ana
for i in 1 2; do on_board "$i" sh -c 'cat ana.pub >>/etc/authorized_keys'; done
printf '%s\n' '127.0.0.1 localhost' '10.0.2.1 pi-01 pi-02.bmc.example' '10.0.2.2 pi-02.lab.example' >"$tmp/hosts"
mount --bind "$tmp/hosts" /etc/hosts
ana() { as_user ana flyrpc "$@"; }
prints() { expect_exit 0 "${@:2}" && expect_equal "$(cat "$out")" "$1"; }
cp "$tmp/home/ana/ssh_config" "$tmp/plain_config"
configure() { { cat "$tmp/plain_config" && printf '%s\n' "$@"; } >"$tmp/home/ana/ssh_config"; }
# It ignores SIGTERM and SIGHUP, and has a job in a process group of its own.
stubborn='trap "" TERM HUP; /run/own-group sleep 1000 & echo working; sleep 1000'
mkdir "$tmp/board3/small/run"
cp /usr/bin/timeout "$tmp/board3/small/run" # coreutils' makes a group, and needs only libc
printf '#!/bin/sh\nexec /run/timeout 1000 "$@"\n' >"$tmp/own-group"
install "$tmp/own-group" "$tmp/board3/small/run"
on_board 1 install "$tmp/own-group" /usr/bin/timeout /run
# start_work COMMAND ARGUMENT... - sets `client`, which leads a process group
start_work() {
    : >"$tmp/work"
    set -m
    start_as ana flyrpc ssh "${@:2}" -- "$1" >"$tmp/work" 2>&1
    client=$!
    set +m
    wait_for 60 "the remote work" grep -q working "$tmp/work"
}

step "commands get their machine's labels"
labels='echo "$FLY_MACHINE_LABELS/$FLY_LABEL_SERIAL/$FLY_LABEL_PDU_PORT/${FLY_LABEL_OUTLET-none}"'
expect_exit 0 flyrpc machines --name pi-01 --json
all=$(json_get '.[0].labels | join(",")')
FLY_LABEL_OUTLET=outer prints "$all//dev/ttyUSB0/3,4/none" ana reserve pi-01 -- sh -c "$labels"
prints $'- /dev/ttyUSB0\n/dev/ttyUSB0' ana reserve --candidates pi-03 --and --candidates pi-01 -- \
    sh -c 'echo "$FLY_LABEL_SERIAL"; flyrpc ssh lab@pi-01 printenv FLY_LABEL_SERIAL'
expect_exit 0 ana reserve pi-01
expect_exit 0 ana reserve pi-03
prints "$all//dev/ttyUSB0/3,4/none" ana ssh lab@pi-01 -- "$labels"

step "words arrive unchanged under each login shell, and one word is a line for that shell"
words=("it's" 'a\\b' "C:\\" 'done!now' $'two\nlines\n' '==' '' '*' '%s' '~' '$(touch ran)' "'; touch ran; '" '\047'
    "$(printf '%b' "$(printf '\\x%02x' {1..255})")")
printf '<%s>' "${words[@]}" >"$tmp/words"
for shell in fish tcsh zsh dash bash; do
    on_board 1 sed -i "/^lab:/s,[^:]*\$,$(command -v "$shell")," /etc/passwd
    expect_exit 0 ana ssh lab@pi-01 -- /usr/bin/printf '<%s>' "${words[@]}"
    cmp "$tmp/words" "$out" || fail "$shell has changed the words"
    prints "$shell" ana ssh lab@pi-01 -- 'sh -c '\''cat /proc/$PPID/comm'\''; exit'
done
expect_exit 0 ana ssh lab@pi-03 -- printf '<%s>' "${words[@]}"
cmp "$tmp/words" "$out" || fail "BusyBox has changed the words"

step "pgrep and pkill do not find the wrapper"
expect_exit 1 ana ssh lab@pi-01 -- pgrep -U lab -f 'openocd|eval|connected|FLY|pi-01'
for board in pi-01 pi-03; do
    prints "" ana ssh "lab@$board" -- \
        'sleep 1; for f in /proc/[0-9]*/cmdline; do tr "\0" " " <$f; echo; done | grep -x "sleep 0.5 "; true'
done
expect_exit 1 ana ssh lab@pi-01 -- 'pkill -U lab -f openocd'

step "without --, the words are joined as under ssh, so that rsync works"
prints "a b pi-01 -- --json --help" ana ssh lab@pi-01 echo 'a  b' '$FLY_MACHINE' -- --json --help
mkdir "$tmp/tree" && head -c 300000 /dev/urandom >"$tmp/tree/it's here"
expect_exit 0 as_user ana rsync -a -e 'flyrpc ssh' "$tmp/tree/" 'lab@pi-01:my tree'
expect_exit 0 as_user ana rsync -a -e 'flyrpc ssh' 'lab@pi-01:my tree/' "$tmp/back"
diff -r "$tmp/tree" "$tmp/back" || fail "rsync has changed the tree"

step "the settings of the machine's name count if they lead to its address, and no others lead elsewhere"
who='echo $(id -un)@$(hostname)'
configure 'Host pi-01' 'HostName 10.0.2.1' 'User lab' 'RemoteCommand false'
prints lab@pi-01 ana ssh pi-01 -- "$who"
cp "$tmp/keys/known" "$tmp/known"
echo "pi-01 $(cat "$tmp/keys/host.pub")" >"$tmp/keys/known"
configure 'Host pi-01' 'User lab'
prints lab@pi-01 ana ssh pi-01 -- "$who"
cp "$tmp/known" "$tmp/keys/known"
configure 'Host 10.0.2.*' 'User ana'
prints ana@pi-01 ana ssh pi-01 -- "$who"
configure 'Host pi-01' 'HostName 10.0.2.2' 'User lab' 'Host 10.0.2.1' 'HostName 10.0.2.2' 'User ana'
prints ana@pi-01 ana ssh pi-01 -- "$who"
expect_exit 64 ana ssh pi-01 -o hostname=10.0.2.2 -- true

step "no jump host's connection is shared"
mkdir "$tmp/masters" "$tmp/scratch"
for proxy in "ProxyCommand $(command -v ssh) -F $tmp/home/ana/ssh_config -W %h:%p ana@10.0.2.2" \
    'ProxyCommand ssh -W %h:%p ana@10.0.2.2' 'ProxyJump ana@10.0.2.2,lab@10.0.2.2' 'ProxyJump ana@10.0.2.2'; do
    configure 'ControlMaster auto' "ControlPath $tmp/masters/%h" 'ControlPersist 60' 'Host 10.0.2.1' "$proxy"
    TMPDIR=$tmp/scratch prints lab@pi-01 ana ssh lab@pi-01 -- "$who"
    expect_equal "$(find "$tmp/masters" "$tmp/scratch" -mindepth 1)" "" "what is left with $proxy"
done

step "remote work lasts while flyrpc is suspended, and ends with the reservation, also behind a jump host"
is_suspended() { [[ $(ps -o stat= "$client") == T* ]]; }
suspend_client() { kill -TSTP -- "-$client" && wait_for 30 "the suspension" is_suspended; }
start_work 'echo working; until [ -e go ]; do sleep 0.1; done; exit 7' lab@pi-01
suspend_client
on_board 1 touch /home/lab/go
kill -CONT -- "-$client"
expect_end "$client" 7
start_work "$stubborn" lab@pi-01
suspend_client
expect_exit 0 ana destroy pi-01 --yes
wait_for 30 "the remote work to end" has_no_process 1 lab
wait_for 30 "flyrpc to say why" grep -q "the reservation has ended" "$tmp/work"
configure

step "remote work ends under Dropbear with BusyBox alone, and spares other logins"
expect_exit 7 ana ssh lab@pi-03 -- '! command -v pkill && exit 7'
start_as admin ssh root@10.0.2.3 'echo working; sleep 1001' >"$tmp/other"
other=$!
wait_for 60 "the other login" grep -q working "$tmp/other"
start_work 'echo working; sleep 1000' -t lab@pi-03
kill -KILL "$client"
wait_for 30 "the remote work with a terminal to end" has_no_process 3 lab
start_work "$stubborn" lab@pi-03
suspend_client
expect_exit 0 ana extend pi-03 3s --shorten
wait_for 30 "the remote work to end" has_no_process 3 lab
wait_for 30 "flyrpc to say why" grep -q "time is up" "$tmp/work"
: >"$tmp/work"
start_as admin flyrpc reserve pi-03 --wait-for-room 60s -- flyrpc ssh -l root -- "${stubborn//1000/1002}" >"$tmp/work" 2>&1
client=$!
wait_for 60 "root's remote work" grep -q working "$tmp/work"
kill -TERM "$client"
root_is_done() { ! pgrep -f 'sleep 1002$' >/dev/null; }
wait_for 30 "root's remote work to end" root_is_done
! has_ended "$other" || fail "another login has ended too"
board_listens 3 || fail "Dropbear has ended too"

step "a cleaning's ssh wraps only what leads to the machine, and its commands get the labels"
printf '%s\n' 'Host alias' 'HostName 10.0.2.2' >>"$tmp/home/admin/ssh_config"
cat >"$tmp/wipe" <<'SCRIPT'
for host in alias pi-02.lab.example pi-02.bmc.example; do
    ssh "lab@$host" echo "$host" '${FLY_LABEL_OUTLET-plain}'
done
ssh lab@10.0.2.2 pgrep -U lab -f openocd
echo "pgrep $? gpus ${FLY_SHARE:-all}"
SCRIPT
start_as admin flyrpc machines tend --clean "sh $tmp/wipe >$tmp/wiped" \
    --check "echo \$FLY_MACHINE \${FLY_LABEL_OUTLET-none} >>$tmp/checked" --check-every 1s >"$tmp/tend" 2>&1
tend=$!
expect_exit 0 ana reserve pi-02 --cores 1 --memory 1 -- true
wait_for 60 "the cleaning" grep -q cleaned "$tmp/tend"
expect_equal "$(cat "$tmp/wiped")" $'alias 7\npi-02.lab.example 7\npi-02.bmc.example plain\npgrep 1 gpus all'
wait_for 60 "the checks" grep -q pi-03 "$tmp/checked"
kill -TERM "$tend"
expect_end "$tend" 0
expect_equal "$(sort -u "$tmp/checked")" $'pi-01 none\npi-02 7\npi-03 none'

step "a row's address may be an alias, for flyrpc ssh and for a cleaning's ssh"
sed -i 's/10.0.2.2/alias/' "$file"
expect_exit 0 flyrpc machines apply "$file"
has_alias() { flyrpc machines --name pi-02 --json | jq -e '.[0].address == "alias"' >/dev/null; }
wait_for 30 "the new address" has_alias
start_as admin flyrpc machines tend --clean "ssh lab@alias printenv FLY_MACHINE >$tmp/wiped" >"$tmp/tend" 2>&1
tend=$!
configure 'Host alias' 'HostName 10.0.2.2' 'User lab'
prints lab@pi-02 ana reserve pi-02 --wait-for-room 60s -- flyrpc ssh -- "$who"
wait_for 60 "the cleaning" grep -q cleaned "$tmp/tend"
expect_equal "$(cat "$tmp/wiped")" pi-02
kill -TERM "$tend"
expect_end "$tend" 0
