#!/bin/bash
# The cause of a round's failure travels from the standby's host through the primary to doctor.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
needs qemu-storage-daemon

app_hosts_up 2
mkdir "$tmp/notes"
echo 'worker: sleep 100000' >"$tmp/notes/Procfile"
expect_exit 0 fly deploy "$tmp/notes" --volume text:/data:50MB
other=1
! compgen -G "$tmp/home1/state/vms/*/vm.json" >/dev/null || other=2
copies=$tmp/home$other/state/standby
mkdir -p "$copies"
expect_exit 0 mount -t tmpfs -o size=4m tmpfs "$copies"

expect_exit 0 fly volume standby text --no-wait
advises_space() {
    run at 1 flyrpc doctor
    [[ $(tr -s '\n ' ' ' <"$out") == *"free disk space on the standby's host"* ]]
}
wait_for 60 "the advice" advises_space
umount --lazy "$copies"
