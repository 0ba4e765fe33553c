#!/bin/bash
# ssh-gate-setup makes a board safe, or leaves it as it was. The gate follows its settings, and names an unknown machine.
# Labels: slow no-asan cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"

boards_up 1 ana ben
with_cron 1
cluster_init p1
start_member p1
use_edges regions,launch,run,exec,read,destroy,watch,admin p1
printf '%s\n' name,region,cores,memory_gb,address rig-01,FRA,4,8,10.0.2.1 rig-02,FRA,4,8, >"$file"
expect_exit 0 flyrpc machines apply "$file"
settles 2
sign_in ana
sign_in ben
setup() { on_board 1 /usr/lib/flylight/ssh-gate-setup "$@"; }
as_lab() { on_board 1 setpriv --reuid lab --regid 65534 --clear-groups --reset-env -- env -C / "$@"; }
settings() { on_board 1 sh -c 'find /etc/flylight /etc/ssh /etc/cron.deny /etc/at.deny -type f -exec md5sum {} + 2>&1 | grep -v find:'; }
# refuses CODE TEXT ARGUMENT...
refuses() {
    local before
    before=$(settings)
    expect_exit "$1" setup "${@:3}"
    expect_text "$err" "$2"
    expect_equal "$(settings)" "$before" "the settings after a refusal"
}

step "a refusal changes nothing"
refuses 64 "name an account"
refuses 64 "must stay outside" --shared root
refuses 67 "no account absent" --shared absent
refuses 65 "private key" --shared lab "$tmp/keys/ana"
refuses 65 "no public key" --shared lab /etc/passwd
refuses 75 "--invite" --shared lab
expect_exit 64 on_board 1 env SUDO_UID="$(on_board 1 id -u lab)" /usr/lib/flylight/ssh-gate-setup --shared lab
expect_exit 0 as_lab sh -c 'echo "* * * * * true" | crontab -'
refuses 78 "has a crontab" --shared lab
expect_exit 0 on_board 1 crontab -r -u lab
expect_exit 0 as_lab sh -c 'echo true | at now + 1 day'
refuses 78 "atq" --shared lab
expect_exit 0 on_board 1 atrm 1
expect_exit 0 flyrpc users invite gate --scope read
refuses 78 "has no machine pi-01" --invite "$(cat "$out")" --shared lab
on_board 1 sh -c 'printf "Match User lab\nAuthorizedKeysFile .ssh/keys\n" >/etc/ssh/sshd_config.d/00-other.conf'
refuses 78 "does not use 'AuthorizedKeysFile none'" --shared lab --machine rig-01
on_board 1 rm /etc/ssh/sshd_config.d/00-other.conf

step "only the holder gets in, also after others' refused logins, and cannot leave a job"
expect_exit 0 setup --shared lab --machine=rig-01 ana.pub
expect_equal "$(on_board 1 grep -v PerSourcePenalties /etc/ssh/sshd_config.d/flylight.conf)" \
    "$(sed -n '/flylight.conf <</,/^EOF/{//!p}' "$root/docs/reference/TENDING.md")" "the file that the manual shows"
on_board 1 sh -c 'echo PATIENCE_S=20 >>/etc/flylight/ssh-gate.conf'
expect_exit 0 setup ben.pub
expect_equal "$(on_board 1 cat /etc/flylight/ssh-gate.conf /etc/at.deny /etc/cron.deny | xargs)" \
    "PATIENCE_S=20 MACHINE=rig-01 SHARED=lab PERSONAL= nobody lab lab" "the settings after a second run"
expect_exit 0 as_user ana flyrpc reserve rig-01
for i in 1 2 3 4 5 6; do expect_exit 255 as_user ben ssh lab@10.0.2.1 true; done
expect_text "$err" "Permission denied"
expect_exit 0 as_user admin ssh root@10.0.2.1 true
expect_exit 1 as_user ana flyrpc ssh lab@rig-01 -- 'echo "* * * * * true" | crontab -'
expect_text "$err" "not allowed"
expect_exit 1 as_user ana flyrpc ssh lab@rig-01 -- 'echo true | at now'
expect_text "$err" "do not have permission"

step "the service rereads its settings, and a misspelt machine ends nobody's work"
gate_says() { wait_for 60 "the service to say '$1'" grep -q "$1" "$tmp/board1/root/gate.log"; }
set_machine() { on_board 1 sed -i "s/^MACHINE=.*/MACHINE=$1/" /etc/flylight/ssh-gate.conf; }
expect_exit 0 as_user ana flyrpc ssh lab@rig-01 -- 'setsid -f sleep 1000 >/dev/null 2>&1'
set_machine rig-0
gate_says "has no machine rig-0:"
expect_exit 78 on_board 1 /usr/lib/flylight/ssh-gate keys lab
expect_text "$err" "has no machine rig-0:"
set_machine ''
gate_says "sets no MACHINE"
set_machine rig-01
gate_says "works again"
expect_exit 0 on_board 1 pgrep -U lab -x sleep

step "a machine that leaves the cluster has no holder"
kill -STOP -- "-$(on_board 1 cat /run/gate.pid)"
expect_exit 0 as_user ana flyrpc destroy rig-01 --yes
sed -i /rig-01/d "$file"
expect_exit 0 flyrpc machines apply "$file" --yes
settles 1
kill -CONT -- "-$(on_board 1 cat /run/gate.pid)"
wait_for 30 "the service to end the former holder's process" has_no_process 1 lab
gate_says "has no machine rig-01:"
