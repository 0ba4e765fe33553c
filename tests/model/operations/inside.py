"""Reaches into a replica: the options of exec, copies out of it, and a forwarded port. None changes the app."""
import re
import signal
import subprocess

from driver import PATIENCE_S, Result
from failure import Violation
from observer import answer_at, program
from turn import operation


def pick_replica(t):
    app = t.pick_app()
    t.explicit = True
    return app, t.pick("service", filter(app.runs, app.services))


@operation(weight=0)
def exec_with_options(t):
    """The observer then finds that the variable has not stayed."""
    app, service = pick_replica(t)
    code = r'print "$ENV{ONCE} $< ", readlink "/proc/self/cwd"'
    t.send(["exec", "-e", f"ONCE={t.fresh('exec')}", "-w", "/usr", "-u", "1234", f"{app.name}/{service}", "--",
            program(app.name)[0], "-e", code], allowed=t.may_change() and app.name != "site")  # -u needs an image
    if not t.refused and not t.result.text.endswith(f"{t.fresh('exec')} 1234 /usr"):
        raise Violation("exec ignores an option")


@operation(weight=0)
def copy_out(t):
    app, service = pick_replica(t)
    path, copy = t.pick("path", app.mounts(service)), t.cluster.directory / t.fresh("copied")
    t.send(["cp", f"{app.name}/{service}:{path}", copy.name], allowed=t.may_change())
    found = {str(file.relative_to(copy)): file.read_text() for file in copy.rglob("*") if file.is_file()}
    if found != ({} if t.refused else t.model.volumes[app.mounts(service)[path]].files):
        raise Violation("cp copies other files than the volume has", str(found))


@operation(weight=0)
def forward_port(t):
    app, service = pick_replica(t)
    words = ["proxy", f"{app.name}/{service}", "0:8080"]
    t.log(f"{t.user}$ flyrpc {' '.join(words)}")
    process = t.driver.spawn(t.user, words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    line = process.stdout.readline()
    port = re.search(r"forwarding 127\.0\.0\.1:(\d+)", line)
    answer = port and answer_at("127.0.0.1", int(port[1]))
    if port:
        process.send_signal(signal.SIGINT)
    line += process.communicate(timeout=PATIENCE_S)[0]
    t.result = Result(0 if port else process.returncode, None, line)
    t.expect(t.may_change())
    if port and answer != f"{app.name}/{service * app.is_project}":
        raise Violation("a forwarded port does not lead to its service", str(answer))
