#!/bin/bash
# `flyrpc ssh` reaches only the caller's reservation, behaves like ssh, and its remote work ends with the reservation.
# The gate admits each holder of a share to the right account, and nobody while the cluster is down.
# Labels: slow cost=15
# shellcheck disable=SC2016 # the remote shell expands the variables
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"

boards_up 2 ana ben
cluster_init p1
start_member p1
use_edges regions,launch,run,exec,read,destroy,watch,admin p1
cat >"$file" <<'CSV'
name,region,cores,memory_gb,address,gpus
pi-01,FRA,4,8,10.0.2.1,4
pi-02,FRA,4,8,10.0.2.2:22,
bare,FRA,4,8,,
odd,FRA,4,8,-oUser=lab,
CSV
expect_exit 0 flyrpc machines apply "$file"
settles 4
sign_in ana
sign_in ben
on_board 1 sh -c 'cat ana.pub ben.pub >>/etc/authorized_keys'
on_board 2 sh -c 'cat ana.pub >>/etc/authorized_keys'
ana() { as_user ana flyrpc "$@"; }
ben() { as_user ben flyrpc "$@"; }
# It ignores SIGTERM and SIGHUP, and has a job in a process group of its own.
stubborn='trap "" TERM HUP; timeout 1000 sleep 1000 & echo working; sleep 1000'
# start_work USER ARGUMENT... - sets `client`
start_work() {
    : >"$tmp/work"
    start_as "$1" flyrpc "${@:2}" -- "$stubborn" >"$tmp/work" 2>&1
    client=$!
    wait_for 60 "the remote work" grep -q working "$tmp/work"
}

step "the remote side gets the devices, and the words stay as they are"
expect_exit 0 ben reserve --device gpu=1 --name first
expect_exit 0 ana reserve --device gpu=2 --name training --json
id=$(json_get .id)
for name in training pi-01 "$id"; do
    expect_exit 0 ana ssh "lab@$name" -- 'echo $FLY_VM $FLY_DEVICES_GPU $CUDA_VISIBLE_DEVICES $CUDA_DEVICE_ORDER'
    expect_equal "$(cat "$out")" "$id 1,2 1,2 PCI_BUS_ID"
done
expect_exit 0 ana ssh training -l lab -- printf '[%s]' 'a  b' "it's" '$HOME' '' '*'
expect_equal "$(cat "$out")" "[a  b][it's][\$HOME][][*]"

expect_exit 0 ana reserve pi-01 --cores 1 --memory 1 --name cores
expect_exit 0 ana ssh lab@cores -- 'echo "[${CUDA_VISIBLE_DEVICES-unset}]"'
expect_equal "$(cat "$out")" "[]" "the GPUs of a share without GPUs"
expect_exit 0 ana destroy cores --yes
expect_exit 0 ana reserve pi-01 --cores 1 --memory 1 -- flyrpc ssh -l lab -- 'echo "[${CUDA_VISIBLE_DEVICES-unset}]"'
expect_equal "$(cat "$out")" "[]" "the GPUs of a held share without GPUs"

step "input, output and the exit code are those of ssh"
head -c 1000000 /dev/urandom >"$tmp/data"
ana ssh lab@training -- 'cat; echo aside >&2; exit 7' <"$tmp/data" >"$tmp/copy" 2>"$err"
expect_equal $? 7 "the exit code"
cmp "$tmp/data" "$tmp/copy" || fail "the data has changed"
expect_equal "$(cat "$err")" aside
expect_equal "$(ana ssh lab@training <<<'echo $CUDA_VISIBLE_DEVICES')" 1,2 "a shell without a terminal"
expect_exit 0 ana ssh -t lab@training -- 'tty; echo $CUDA_VISIBLE_DEVICES'
expect_text "$out" /dev/pts/
expect_text "$out" 1,2
expect_exit 255 ana ssh nobody@training -- true
expect_exit 0 ana ssh lab@training -- '(sleep 3; touch survived) >/dev/null 2>&1 &'
wait_for 30 "a finished command's background job" test -e "$tmp/board1/home/lab/survived"

step "refusals"
expect_exit 77 ana ssh first -- true
expect_text "$err" "ben's reservation"
expect_exit 64 ana ssh -- true
expect_exit 64 ana ssh training -p 0
expect_exit 1 ana ssh pi-02 -- true
expect_exit 1 ana reserve --candidates bare -- flyrpc ssh -- true
expect_text "$err" "bare has no address"
expect_exit 1 ana reserve --candidates odd -- flyrpc ssh -- true
expect_text "$err" "is not HOST or HOST:PORT"

step "the remote work ends with a destroy, and with a killed client"
start_work ana ssh lab@training
expect_exit 0 ana destroy training --yes
expect_end "$client" 75
wait_for 30 "the remote work to end" has_no_process 1 lab
start_work ben ssh lab@first
kill -KILL "$client"
wait_for 30 "the remote work to end" has_no_process 1 lab
expect_exit 0 ben destroy first --yes

step "it follows a new end"
expect_exit 0 ana reserve --candidates pi-02 --ttl 1h --name short
start_work ana ssh lab@short
expect_exit 0 ana extend short 6s --shorten
expect_end "$client" 124
wait_for 30 "the remote work to end" has_no_process 2 lab
settles 4

step "a held command needs no name and no node, and its machine is free only after the remote work"
expect_exit 0 ana reserve --candidates pi-01,pi-02 --count 2 -- \
    sh -c 'export FLYRPC_ADDR=127.0.0.1:1; flyrpc ssh -- true; echo $?
        for m in pi-01 pi-02; do flyrpc ssh lab@$m -- "echo \$(hostname) \$FLY_MACHINE \${CUDA_VISIBLE_DEVICES-unset}"; done'
expect_equal "$(cat "$out")" $'64\npi-01 pi-01 0,1,2,3\npi-02 pi-02 unset'
start_work ana reserve --candidates pi-02 --name job -- flyrpc ssh -l lab
expect_exit 0 ana destroy job --yes
expect_end "$client" 75
wait_for 1 "the remote work to have ended" has_no_process 2 lab

step "a stopped cleaning ends on the machine too, although it uses plain ssh"
sed -i '1s/$/,clean/; 2,$s/$/,/; /^pi-02/s/$/10m/' "$file"
expect_exit 0 flyrpc machines apply "$file"
wait_for 60 "the column" machines_are 'any(.clean_s == 600)'
expect_exit 0 ana reserve pi-02 -- true
cat >"$tmp/wipe" <<'SCRIPT'
ssh -l lab 10.0.2.2 -o Port=22 -- echo '"a  b"' '$FLY_MACHINE'
echo 'echo from input' | ssh lab@10.0.2.2
ssh lab@10.0.2.1 'echo "other ${FLY_MACHINE-host}"'
flyrpc ssh -l lab -- 'echo wrapped $(pgrep -c -P $(ps -o sid= $$) -xf "sh -c .__")'
ssh -V 2>&1 | cut -c 1-7
ssh -qllab 10.0.2.2 "$STUBBORN"
SCRIPT
mkdir "$tmp/scratch"
start_as admin env STUBBORN="$stubborn" TMPDIR="$tmp/scratch" flyrpc machines tend --clean "sh $tmp/wipe" >"$tmp/work" 2>&1
tend=$!
wait_for 60 "the remote work" grep -q working "$tmp/work"
expect_equal "$(sed -n 's/^flyrpc[^:]*: pi-02: //p' "$tmp/work")" \
    $'a  b pi-02\nfrom input\nother host\nwrapped 1\nOpenSSH\nworking'
expect_exit 0 flyrpc machines ready pi-02
wait_for 1 "the remote work to have ended" has_no_process 2 lab
kill -TERM "$tend"
expect_end "$tend" 0
expect_equal "$(ls -A "$tmp/scratch")" "" "what tend has left"

step "the gate serves the holders of shares"
expect_exit 0 flyrpc users invite gate --scope read
expect_exit 0 on_board 1 flyrpc login "$(cat "$out")"
on_board 1 sh -ec 'for user in ana ben; do install -D $user.pub /etc/flylight/ssh-keys/$user; done
    echo "MACHINE=pi-01 SHARED=lab PERSONAL=\"ana ben\" PATIENCE_S=0" >/etc/flylight/ssh-gate.conf'
keys() { on_board 1 /usr/lib/flylight/ssh-gate keys "$1"; }
# admits ACCOUNT [USER]
admits() {
    expect_exit 0 keys "$1"
    expect_equal "$(cat "$out")" "$([ $# = 1 ] || cat "$tmp/keys/$2.pub")" "the keys for $1"
}
has_process() { ! has_no_process 1 "$1"; }
admits lab
admits ana
expect_exit 78 keys root
expect_exit 0 ben reserve --device gpu=1 --name older
admits ana
expect_exit 0 ana reserve --device gpu=1 --name newer
admits lab ben
admits ana ana
admits ben ben
for account in lab ana ben; do
    on_board 1 setpriv --reuid "$account" setsid -f sleep 1000
    wait_for 10 "a process of $account" has_process "$account"
done

step "a login ends the processes of the former holder, and only those; the oldest share is next"
expect_exit 0 ben reserve --device gpu=1 --name newest
expect_exit 0 ben destroy older --yes
admits lab ana
admits ana ana
has_no_process 1 lab || fail "the former holder's process runs on"
has_process ana || fail "the other holder's process has ended"
expect_exit 0 ben destroy newest --yes
expect_exit 0 on_board 1 systemctl restart flylight-ssh-gate
wait_for 30 "the service to end ben's process" has_no_process 1 ben

step "without the cluster, nobody gets in, and logins stay"
stop_node p1
expect_exit 75 keys ana
[ ! -s "$out" ] || fail "the gate has printed keys"
wait_for 60 "the service to notice" grep -q "cannot tell who holds" "$tmp/board1/root/gate.log"
has_process ana || fail "an outage has ended the holder's process"
