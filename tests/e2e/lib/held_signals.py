"""held_signals NODE-PID - checks that a held command gets each signal once, whoever sends it."""
import json
import os
import signal
import subprocess
import sys
import time

import job_signals as jobs

# It logs each signal until SIGUSR2 comes. The client passes signals on in order, so a duplicate would come earlier.
COUNTER = """
import os, signal, sys
taken = [signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2]
signal.pthread_sigmask(signal.SIG_BLOCK, taken)
if sys.argv[1:]:
    os.setpgid(0, 0)
log = open("log", "w", buffering=1)
while (number := signal.sigwait(taken)) != signal.SIGUSR2:
    print(signal.Signals(number).name, file=log)
"""
SLOW_CLEAN_UP = """
import signal, time
signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    open("log", "w").close()
    time.sleep(1000)
finally:
    time.sleep(2.5)
    print("cleaned", file=open("log", "w"))
"""


def log():
    with open("log", encoding="utf-8") as file:
        return file.read().split()


def hold(*command, ignored=(), options=("--lease", "10m")):
    if os.path.exists("log"):
        os.remove("log")
    started = jobs.start(["flyrpc", "reserve", *options, "--", *command], ignored)
    jobs.wait_for("the command", lambda: os.path.exists("log"))
    jobs.await_guard(started)
    return started


def expect_end(client, code):
    assert client.wait(jobs.HANG_S) == code, client.returncode
    assert json.loads(subprocess.check_output(["flyrpc", "list", "--json"])) == [], "the machine is still reserved"


def expect_log(client, names):
    jobs.wait_for("the signals", lambda: len(log()) >= len(names))
    time.sleep(0.1)  # a pending signal with a lower number would pass one that the client has just got
    jobs.alone(client, signal.SIGUSR2)
    expect_end(client, 0)
    assert log() == names, log()


def hasty_jenkins(client, number):
    jobs.jenkins(client, number, patience_s=0.5)


for leaves in [], ["leaves the group"]:
    for send in jobs.alone, jobs.gitlab, jobs.timeout, hasty_jenkins, jobs.systemd, jobs.pkill:
        if leaves and send is jobs.timeout:
            continue
        print(send.__name__, *leaves, flush=True)
        job = hold("python3", "-c", COUNTER, *leaves)
        send(job, signal.SIGTERM)
        expect_log(job, ["SIGTERM"])

with open("counter.py", "w", encoding="utf-8") as script:
    script.write(COUNTER)
with open("wrapper.sh", "w", encoding="utf-8") as script:
    script.write("exec python3 counter.py\n")
for pattern, words in [("counter.py", ["python3", "counter.py"]), ("counter.py", ["python3", "counter.py", "leaves"]),
                       ("counter.py", ["env", "A=1", "python3", "counter.py"]), ("wrapper.sh", ["sh", "wrapper.sh"])]:
    print("pkill -f", pattern, "for", *words, flush=True)
    job = hold(*words)
    jobs.wait_for("the twin", lambda: jobs.matching(job, "^flyguard: [^ ]*python3 counter.py"))
    jobs.pkill(job, pattern=pattern)
    expect_log(job, ["SIGTERM"])

with open("slow.py", "w", encoding="utf-8") as script:
    script.write(SLOW_CLEAN_UP)
with open("job.sh", "w", encoding="utf-8") as script:
    script.write("python3 slow.py; true\n")
for pattern, words in ("slow.py", ["-c", "python3 slow.py; true"]), ("job.sh", ["job.sh"]):
    print("the child of a shell finishes its clean-up after pkill -f", pattern, flush=True)
    job = hold("sh", *words)
    jobs.wait_for("the twin", lambda: jobs.matching(job, "^flyguard: sh "))
    jobs.pkill(job, pattern=pattern)
    expect_end(job, -signal.SIGTERM)
    assert log() == ["cleaned"], log()

print("SIGTERM comes first also after destroy --force", flush=True)
job = hold("python3", "counter.py", options=["--name", "forced", "--lease", "20s"])
subprocess.run(["flyrpc", "destroy", "--force", "--yes", "forced"], check=True)
expect_end(job, 75)
assert log() == ["SIGTERM"], log()

print("a command that has handled SIGINT gets SIGTERM when its time ends", flush=True)
job = hold("python3", "counter.py", options=["--ttl", "10s"])
jobs.gitlab(job, signal.SIGINT)
assert job.wait(jobs.HANG_S) == 124, job.returncode
assert log() == ["SIGINT", "SIGTERM"], log()

print("so does the child of a command that has died of SIGHUP", flush=True)
job = hold("sh", "-c", "python3 counter.py & exec sleep 1000", options=["--lease", "20s"])
jobs.gitlab(job, signal.SIGHUP)
job.wait(jobs.HANG_S)
assert log() == ["SIGHUP", "SIGTERM"], log()

print("several signals of one sender", flush=True)
job = hold("python3", "-c", COUNTER)
SERIES = [(jobs.gitlab, signal.SIGINT), (jobs.gitlab, signal.SIGINT), (jobs.alone, signal.SIGINT),
          (jobs.alone, signal.SIGHUP), (jobs.gitlab, signal.SIGHUP), (jobs.gitlab, signal.SIGUSR1)]
for send, sent in SERIES:
    send(job, sent)
    time.sleep(1)  # beyond the time in which a second signal counts as an echo
expect_log(job, [sent.name for _, sent in SERIES])

print("ignored signals stay ignored", flush=True)
IGNORED = signal.SIGHUP, signal.SIGINT, signal.SIGPIPE, signal.SIGTERM, signal.SIGCHLD
STATUS = "grep SigIgn /proc/self/status >log"
jobs.start(["env", "--", "bash", "-c", "exec " + STATUS], IGNORED).wait()
direct = log()
assert jobs.start(["bash", "-c", "exec flyrpc reserve -- " + STATUS], IGNORED).wait() == 0
assert log() == direct, (log(), direct)
job = hold("sh", "-c", ": >log; exec sleep 1000", ignored=[signal.SIGINT])
jobs.gitlab(job, signal.SIGINT)
jobs.alone(job, signal.SIGTERM)
expect_end(job, -signal.SIGTERM)

print("a child that outlives the cancelled command finishes its clean-up", flush=True)
job = hold("sh", "-c", 'python3 -c "$0"; true', SLOW_CLEAN_UP)
jobs.gitlab(job)
expect_end(job, -signal.SIGTERM)
assert log() == ["cleaned"]

print("a first signal lets the release finish", flush=True)
node = int(sys.argv[1])
job = hold("sh", "-c", ": >log; while [ -e log ]; do sleep 0.05; done; exit 3")
os.kill(node, signal.SIGSTOP)
os.remove("log")
jobs.wait_for("the guard's end", lambda: jobs.tree(job.pid) == [job.pid])
jobs.timeout(job)
time.sleep(1)
assert job.poll() is None, "the client has given up"
os.kill(node, signal.SIGCONT)
expect_end(job, 3)

print("a second signal gives it up", flush=True)
job = hold("sh", "-c", ": >log; while [ -e log ]; do sleep 0.05; done; exit 3")
os.kill(node, signal.SIGSTOP)
os.remove("log")
jobs.wait_for("the guard's end", lambda: jobs.tree(job.pid) == [job.pid])
jobs.alone(job)
time.sleep(1)
jobs.alone(job)
assert job.wait(15) == 3
os.kill(node, signal.SIGCONT)
