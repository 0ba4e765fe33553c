"""held_terminal - checks that a held command behaves in a terminal as if the shell had started it."""
import os
import pty
import re
import select
import shutil
import sys
import tempfile
import termios

HANG_S = 120 * int(os.environ.get("FLY_SLOW", "1"))
PROMPT = "ready> "
COUNTER = """
import signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
print("count", "ing", sep="", flush=True)
signal.sigwait([signal.SIGINT])
sys.exit(20 + (signal.sigtimedwait([signal.SIGINT], 1) is not None))
"""
FIFO = os.path.join(tempfile.mkdtemp(), "senders")
SENDERS = f"""
import signal, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
time.sleep(0.5)  # for the guard to start its witness
print("listen", "ing", sep="", flush=True)
senders = [signal.sigwaitinfo([signal.SIGHUP]).si_pid]
while info := signal.sigtimedwait([signal.SIGHUP], 1):
    senders.append(info.si_pid)
print(*senders, file=open({FIFO!r}, "w"), flush=True)
"""
os.mkfifo(FIFO)


class Shell:
    def __init__(self):
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.execvpe("bash", ["bash", "--norc", "--noediting", "-i"],
                       os.environ | {"PS1": PROMPT, "TERM": "dumb", "HISTFILE": "", "COUNTER": COUNTER,
                                     "SENDERS": SENDERS})
        self.unread = ""
        self.expect(PROMPT)

    def type(self, text):
        os.write(self.fd, text.encode())

    def expect(self, pattern):
        while not (match := re.search(pattern, self.unread)):
            if not select.select([self.fd], [], [], HANG_S)[0]:
                sys.exit(f"no {pattern!r} in {self.unread!r}")
            self.unread += os.read(self.fd, 4096).decode()
        self.unread = self.unread[match.end():]
        return match

    def expect_code(self, code):
        self.expect(PROMPT)
        self.type("echo code=$?\n")
        actual = int(self.expect(r"code=(\d+)\r\n" + PROMPT)[1])
        assert actual == code, f"exit code {actual}, expected {code}"


shell = Shell()
READER = "sh -c 'echo read$((1))ng; read -r line; echo got $line; exit 7'"

print("input, Ctrl-Z and fg")
shell.type(f"flyrpc reserve -- {READER}\n")
shell.expect("read1ng")
for _ in range(2):
    shell.type("\x1a")
    shell.expect("suspended")
    shell.expect_code(148)
    shell.type("fg\n")
    shell.expect("exit 7'\r\n")
    while os.tcgetpgrp(shell.fd) == shell.pid:
        select.select([], [], [], 0.05)
    select.select([], [], [], 0.5)  # SIGCONT follows the change of the foreground group
shell.type("this\n")
shell.expect("got this")
shell.expect_code(7)

print("a read in the background stops the job")
shell.type(f"flyrpc reserve -- {READER} & wait $!\n")
shell.expect_code(148)
shell.type("fg\nthat\n")
shell.expect("got that")
shell.expect_code(7)

print("Ctrl-C arrives once")
shell.type('flyrpc reserve -- python3 -c "$COUNTER"\n')
shell.expect("counting")
shell.type("\x03")
shell.expect_code(20)

print("Ctrl-C ends the shell's loop")
shell.type("for i in 1 2; do flyrpc reserve -- sh -c 'echo wait$((1))ng; exec sleep 1000'; done\n")
shell.expect("wait1ng")
shell.type("\x03")
shell.expect_code(130)

print("a shell as the command has job control")
shell.type("PS1=inner\\>\\  flyrpc reserve -- bash --norc --noediting -i\n")
shell.expect("inner> ")
shell.type("sh -c 'echo wait$((1))ng; exec sleep 1000'\n")
shell.expect("wait1ng")
shell.type("\x03")
shell.expect("inner> ")
shell.type("exit 3\n")
shell.expect_code(3)

print("a script gets its terminal back from a shell that was killed")
modes = termios.tcgetattr(shell.fd)
shell.type("sh -c 'flyrpc reserve --ttl 3s --lease 12s -- bash --norc -ic \"stty raw -echo; read -r x\"; "
           "echo back $?; read -r line; echo got $line'\n")
shell.expect("back 124")
assert termios.tcgetattr(shell.fd) == modes, "the terminal has kept the command's modes"
shell.type("more\n")
shell.expect("got more")
shell.expect_code(0)

print("a closed terminal brings no hangup from flyrpc")
closing = Shell()
closing.type('flyrpc reserve -- python3 -c "$SENDERS"\n')
closing.expect("listening\r\n")  # unbuffered, a later write of the line would fail
os.close(closing.fd)
os.waitpid(closing.pid, 0)
with open(FIFO, encoding="utf-8") as fifo:
    senders = set(map(int, fifo.read().split()))
shutil.rmtree(os.path.dirname(FIFO))
assert senders and senders <= {0, closing.pid}, senders

print("a hangup")
shell.type("flyrpc reserve --wait-for-room 1m -- sh -c 'echo wait$((1))ng; exec sleep 1000'\n")
shell.expect("wait1ng")
os.close(shell.fd)
os.waitpid(shell.pid, 0)
