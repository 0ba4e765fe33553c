#!/bin/bash
# flyinit signals a child whose shell has exited, while the main process still waits for that child's output, as pnpm
# does. No process gets the signal twice.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs_root

cd "$tmp" || exit
cat >launcher.py <<'PYTHON'
import os, signal, subprocess
shell = subprocess.Popen("python3 -u worker.py; true", shell=True, stdout=subprocess.PIPE, text=True)
signal.signal(signal.SIGTERM, lambda *_: (print("launcher"), shell.terminate()))
shell.stdout.readline()
os.kill(1, signal.SIGTERM)
print(shell.stdout.read())
PYTHON
cat >worker.py <<'PYTHON'
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print("ready")
for seconds in 20, 0.3:
    if signal.sigtimedwait([signal.SIGTERM], seconds):
        print("worker")
PYTHON
expect_exit 0 env FLY_STOP_MAIN=1 unshare --pid --fork --mount-proc sh -c 'exec flyinit python3 launcher.py 3>/dev/null 4>&-'
expect_equal "$(xargs <"$out")" "launcher worker" "the processes that got a signal"
