"""job_signals - starts a job in a session of its own, and signals it as various programs do."""
import os
import signal
import subprocess
import sys
import time

HANG_S = 60 * int(os.environ.get("FLY_SLOW", "1"))


def wait_for(what, condition):
    until = time.monotonic() + HANG_S
    while not condition():
        if time.monotonic() > until:
            sys.exit(f"gave up waiting for {what}")
        time.sleep(0.02)


def start(words, ignored=()):
    def set_signals():
        for number in signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGHUP, *ignored:
            signal.signal(number, signal.SIG_IGN if number in ignored else signal.SIG_DFL)

    return subprocess.Popen(words, stdin=subprocess.DEVNULL, start_new_session=True, preexec_fn=set_signals)


def ps(*words):
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout.split()


def tree(pid):
    """The process and its descendants, children first."""
    return [each for child in ps("pgrep", "-P", str(pid)) for each in tree(int(child))] + [pid]


def lives(pid):
    return [state[0] for state in ps("ps", "-o", "stat=", "-p", str(pid))] not in ([], ["Z"])


def kill(pid, number):
    try:
        os.kill(pid, number)
    except ProcessLookupError:
        pass


def await_guard(job):
    """The guard leaves the job's session once its witness runs."""
    wait_for("the guard", lambda: any(ps("ps", "-o", "sid=,comm=", "-p", str(pid)) == [str(pid), "flyguard"]
                                      for pid in tree(job.pid)))


def alone(job, number=signal.SIGTERM):
    kill(job.pid, number)


def gitlab(job, number=signal.SIGTERM):
    os.killpg(job.pid, number)


def timeout(job, number=signal.SIGTERM):
    alone(job, number)
    gitlab(job, number)


def jenkins(job, number=signal.SIGTERM, patience_s=5):
    until = time.monotonic() + patience_s
    for pid in tree(job.pid):
        kill(pid, number)
        while lives(pid) and time.monotonic() < until:
            time.sleep(0.01)


def systemd(job, number=signal.SIGTERM):
    for pid in reversed(tree(job.pid)):
        kill(pid, number)


def matching(job, pattern):
    return set(tree(job.pid)) & set(map(int, ps("pgrep", "-f", pattern)))


def pkill(job, number=signal.SIGTERM, pattern="flyrpc reserve"):
    for pid in matching(job, pattern):
        kill(pid, number)


def github(job):
    for number, patience_s in (signal.SIGINT, 7.5), (signal.SIGTERM, 2.5):
        alone(job, number)
        try:
            job.wait(patience_s * int(os.environ.get("FLY_SLOW", "1")))
            return
        except subprocess.TimeoutExpired:
            pass
    for pid in tree(job.pid):
        kill(pid, signal.SIGKILL)


if __name__ == "__main__":
    # SENDER FILE COMMAND... - cancels the command once it has made the file
    started = start(sys.argv[3:])
    wait_for(sys.argv[2], lambda: os.path.exists(sys.argv[2]))
    await_guard(started)
    processes = tree(started.pid)
    {"gitlab": gitlab, "github": github, "jenkins": jenkins}[sys.argv[1]](started)
    started.wait(HANG_S)
    wait_for("the job's processes to end", lambda: not any(map(lives, processes)))
