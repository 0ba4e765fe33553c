"""stream.py DIR SEED - plays both nodes of a group whose state directories are the disks DIR/primary and DIR/standby."""
import collections
import contextlib
import fcntl
import hashlib
import itertools
import json
import os
import random
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from fly.v1 import standby_nodes_pb2 as pb

PRIMARY, STANDBY = Path(sys.argv[1], "primary"), Path(sys.argv[1], "standby")
GROUP = "standby/0000000000000007"
VOLUMES = ("one", "two")
NONE, JOINING, LIVE, BROKEN = range(4)
RELAY_END = 5
KEY = b"%32d" % os.getpid()
MB, BLOCK = 1 << 20, 4096
Status = collections.namedtuple("Status", "id round queued changes heard_ms state disk_error end_wanted")
rng = random.Random(sys.argv[2])
ids = itertools.count(os.getpid() << 16)
pool = ThreadPoolExecutor(8)
port = socket.create_server(("127.0.0.1", 0))


class Refused(Exception):
    pass


def run(*words, **options):
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def until(condition):
    end = time.monotonic() + 90
    while not condition():
        assert time.monotonic() < end, "timed out"
        time.sleep(0.02)


def order(host, verb, key=b"", **fields):
    copy = pb.StandbyCopy(id=7, owner="ada", app="shop", volumes=VOLUMES, epoch=1, peer=2)
    message = pb.StandbyOrder(verb=f"STANDBY_VERB_{verb}", copy=copy, **fields)
    with tempfile.TemporaryFile(buffering=0) as stdin:
        stdin.write(key)
        done = subprocess.run(["flyvolume", host, message.SerializeToString().hex()], stdin=stdin,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    if done.returncode != 0:
        raise Refused(verb, done.returncode, done.stderr)
    return pb.StandbyAnswer.FromString(done.stderr)


def status(host=PRIMARY):
    return Status(*struct.unpack_from("QQQQqI??", (host / GROUP / "stream").read_bytes()))


def export(volume="one"):
    return PRIMARY / "volumes/ada" / volume / "disk"


def copy_of(volume="one"):
    return STANDBY / GROUP / "volumes" / volume / "disk"


def receiver():
    return int((STANDBY / GROUP / "receiver").read_text())


def relay():
    return int(run("pgrep", "-P", int((PRIMARY / GROUP / "tracker").read_text()), "flyvolume-relay"))


def offer():
    origin = pb.StandbyCopy.FromString((PRIMARY / GROUP / "state").read_bytes()).origin
    return order(STANDBY, "OFFER", round=pb.StandbyRound(epoch=1, primary=1, origin=origin)).round


def send_round():
    theirs = offer()
    wanted = pb.StandbyRound(id=next(ids), base_round=theirs.id, epoch=1, primary=1, cursor=theirs.cursor)
    made = order(PRIMARY, "CUT", round=wanted).round
    if made.id == 0:
        order(STANDBY, "HASH")
        shutil.copy(STANDBY / GROUP / f"out-{theirs.id:016x}", PRIMARY / GROUP / f"in-{theirs.id:016x}")
        made = order(PRIMARY, "CUT", round=wanted).round
    shutil.copy(PRIMARY / GROUP / f"out-{made.id:016x}", STANDBY / GROUP / f"in-{made.id:016x}")
    order(STANDBY, "APPLY", round=made)
    return made


def hand_sockets_over():
    """Uses the right token even for a wrong key. A caller with a wrong token always comes first."""
    token = hashlib.sha256(KEY).digest()[:8]
    name = b"\0flylight-standby-%016x" % struct.unpack_from("<Q", hashlib.sha256(token).digest())
    while True:
        with port.accept()[0] as connection, contextlib.suppress(OSError):
            connection.recv(64)
            for word, passed in (b"stranger", port), (token, connection):
                with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as door:
                    door.connect(name.ljust(108, b"\0"))
                    socket.send_fds(door, [word], [passed.fileno()])


def begin_join(first, key=KEY):
    first.base_round, first.id, first.stream = first.id, next(ids), next(ids)
    order(STANDBY, "RECEIVE", KEY, round=first)
    address = socket.inet_pton(socket.AF_INET6, "::ffff:127.0.0.1")
    return pool.submit(order, PRIMARY, "STREAM", key, round=first, address=address, port=port.getsockname()[1])


def join():
    begin_join(send_round()).result()
    assert status().state == LIVE


def end_stream(stream=None):
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as orders:
        orders.connect("relay")
        orders.send(struct.pack("IIQ64x", RELAY_END, 0, stream or status().id))
        assert orders.recv(1) == b"\1"


def write(offset, data, volume="one"):
    """Uses a process, because a child that inherits an open export waits for a flush when it closes it."""
    words = ["dd", f"of={export(volume)}", "bs=1M", f"seek={offset}", "oflag=seek_bytes", "conv=notrunc,fsync"]
    done = subprocess.run(words, input=data, stderr=subprocess.PIPE)
    if done.returncode != 0:
        raise OSError(done.stderr)


def read(path, offset, size):
    with open(path, "rb") as disk:
        return os.pread(disk.fileno(), size, offset)


def expect_equal_images():
    for volume in VOLUMES:
        run("qemu-img", "compare", "-U", "-f", "raw", "-F", "raw", export(volume), copy_of(volume))


def cut_standby_power():
    pid = receiver()
    image = run("losetup", "-nO", "BACK-FILE", run("findmnt", "-no", "SOURCE", STANDBY).strip()).strip()
    disk = os.open(STANDBY, os.O_RDONLY)
    assert os.path.ismount(STANDBY)
    fcntl.ioctl(disk, 0x8004587D, struct.pack("I", 2))  # EXT4_IOC_SHUTDOWN, without a flush
    os.close(disk)
    os.kill(pid, signal.SIGKILL)
    until(lambda: subprocess.run(["umount", STANDBY], stderr=subprocess.DEVNULL).returncode == 0)
    run("mount", "-o", "loop", image, STANDBY)


class Counter:
    """Syncs each number to the next of a ring of blocks, so that a consistent copy has consecutive numbers."""
    PLACES = [(volume, 100 * MB + i * MB) for i in range(8) for volume in VOLUMES]
    acknowledged = 0

    def count(self):
        while self.running or self.acknowledged < len(self.PLACES):
            volume, offset = self.PLACES[self.acknowledged % len(self.PLACES)]
            write(offset, b"%8d" % (self.acknowledged + 1) * (BLOCK // 8), volume)
            self.acknowledged += 1

    def __enter__(self):
        self.running = True
        self.job = pool.submit(self.count)

    def __exit__(self, failure, *_):
        self.running = False
        if failure is None:
            self.job.result(90)

    def on_standby(self):
        offer()
        numbers = sorted(int(read(copy_of(volume), offset, 8)) for volume, offset in self.PLACES)
        assert numbers[-1] - numbers[0] == len(numbers) - 1, numbers
        return numbers[-1]


counter = Counter()


def a_wrong_key_is_refused():
    assert isinstance(begin_join(send_round(), b"x" * 32).exception(), Refused)
    assert status().state == NONE and offer().stream == 0


def the_standby_joins_under_writes():
    with counter:
        first = send_round()
        write(0, rng.randbytes(12 * MB))
        begin_join(first).result()
    expect_equal_images()
    for pid in relay(), receiver():
        assert "CapEff:\t0000000000000000" in Path(f"/proc/{pid}/status").read_text()


def a_discard_frees_both_images():
    before = copy_of().stat().st_blocks
    run("fallocate", "--punch-hole", "-l", 12 * MB, export())
    assert (before - copy_of().stat().st_blocks) * 512 > 11 * MB
    with open(export(), "rb") as disk:
        assert os.lseek(disk.fileno(), 0, os.SEEK_DATA) >= 12 * MB


def growth_and_snapshots_keep_the_stream():
    write(1024 + 0x78, b"fly-thin\0")  # the label of a thin volume
    with counter:
        for size in 200 * MB, 200 * MB, 210 * MB:
            run("flyvolume", "--grow", size, cwd=export().parent)
            write(size - BLOCK, b"g" * BLOCK)
            assert copy_of().stat().st_size == export().stat().st_size == size
        run("flyvolume", "--moment", cwd=export().parent, input="take one\ncopy one\n")
    assert read(export().with_name("new"), 210 * MB - 1, 1) == b"g" and status().state == LIVE
    expect_equal_images()


def dirty_bytes():
    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.connect("qmp")
        monitor.send(b'{"execute": "qmp_capabilities"}{"execute": "query-named-block-nodes"}')
        nodes = next(filter(None, (json.loads(line).get("return") for line in monitor.makefile())))
    return sum(b["count"] for n in nodes for b in n.get("dirty-bitmaps", ()) if b["name"] == f"r{status().round:016x}")


def a_hung_standby_holds_flushes_until_the_end():
    write(0, rng.randbytes(8 * MB))
    until(lambda: dirty_bytes() == 0)
    published = status()
    until(lambda: status() != published)
    os.kill(receiver(), signal.SIGSTOP)
    before = status().queued
    held = pool.submit(write, 180 * MB, rng.randbytes(20 * MB))
    until(lambda: status().state == BROKEN)
    assert status().queued - before < 5 * MB
    end_stream(1)
    assert wait([held], 1).not_done
    end_stream()
    held.result(90)
    assert send_round().changed_bytes == 20 * MB
    expect_equal_images()


def synced_writes_survive_a_power_cut():
    for _ in range(3):
        with counter:
            join()
            time.sleep(rng.random() / 4)
            cut_standby_power()
            until(lambda: status().state == BROKEN)
            assert counter.on_standby() >= counter.acknowledged
            end_stream()


def an_interrupted_catch_up_is_consistent():
    def is_storing():
        return (STANDBY / GROUP / "round").exists()

    def is_applying():
        return pb.StandbyCopy.FromString((STANDBY / GROUP / "state").read_bytes()).applying

    for has_come in is_storing, is_applying:
        with counter:
            first = send_round()
            write(0, rng.randbytes(20 * MB), "two")
            joining = begin_join(first)
            until(lambda: has_come() or joining.done())
            cut_standby_power()
            if joining.exception() is None:
                end_stream()
        counter.on_standby()
    join()
    expect_equal_images()


@contextlib.contextmanager
def full(host):
    run("sync", "-f", host)
    subprocess.run(["fallocate", "-l", "2G", host / "filler"], stderr=subprocess.DEVNULL)
    yield
    (host / "filler").unlink()
    run("sync", "-f", host)


def a_failed_write_reaches_neither_image():
    with full(PRIMARY):
        assert isinstance(pool.submit(write, 30 * MB, rng.randbytes(30 * MB)).exception(), OSError)
    write(0, b"after")
    assert status().state == LIVE
    expect_equal_images()


def a_full_standby_breaks_the_stream():
    with full(STANDBY):
        held = pool.submit(write, 60 * MB, rng.randbytes(20 * MB))
        until(lambda: status().state == BROKEN)
        assert status(STANDBY).disk_error and not held.done()
        end_stream()
        held.result(90)
    join()
    expect_equal_images()


def an_import_leaves_the_reserve():
    run("fallocate", "-l", shutil.disk_usage(STANDBY).free - 340 * MB, STANDBY / "filler")
    held = pool.submit(write, 30 * MB, rng.randbytes(60 * MB), "two")
    until(lambda: held.done() or status().state == BROKEN)
    assert status(STANDBY).disk_error
    end_stream()
    held.result(90)
    (STANDBY / "filler").unlink()
    join()


def a_restore_waits_for_the_end():
    detaching = pool.submit(run, "flyvolume", "--detach", cwd=export().parent)
    until(lambda: status().end_wanted)
    assert status().state == LIVE and not detaching.done()
    end_stream()
    detaching.result(90)


def a_silent_primary_is_fenced():
    join()
    os.kill(relay(), signal.SIGSTOP)
    until(lambda: status(STANDBY).state == BROKEN)
    os.kill(relay(), signal.SIGCONT)
    held = pool.submit(write, 0, b"fenced")
    assert wait([held], 1).not_done
    os.kill(relay(), signal.SIGKILL)
    assert isinstance(held.exception(90), OSError)


def a_new_tracker_compares_hashes():
    until(lambda: not (PRIMARY / GROUP / "stream").exists())
    order(PRIMARY, "TRACK", until_ms=2**63 - 1, sync=True)
    join()
    expect_equal_images()
    end_stream()
    offer()
    order(PRIMARY, "RELEASE")


def main():
    for volume in VOLUMES:
        export(volume).parent.mkdir(parents=True)
        run("truncate", "-s", 150000001, export(volume))
    threading.Thread(target=hand_sockets_over, daemon=True).start()
    order(PRIMARY, "ADOPT")
    os.chdir(PRIMARY / GROUP)
    for sync in False, True:
        order(PRIMARY, "TRACK", until_ms=2**63 - 1, sync=sync)
        assert (PRIMARY / GROUP / "stream").exists() == sync
    for step in (a_wrong_key_is_refused, the_standby_joins_under_writes, a_discard_frees_both_images,
                 growth_and_snapshots_keep_the_stream, a_hung_standby_holds_flushes_until_the_end,
                 synced_writes_survive_a_power_cut, an_interrupted_catch_up_is_consistent,
                 a_failed_write_reaches_neither_image, a_full_standby_breaks_the_stream, an_import_leaves_the_reserve,
                 a_restore_waits_for_the_end, a_silent_primary_is_fenced, a_new_tracker_compares_hashes):
        print(step.__name__.replace("_", " "))
        step()


try:
    main()
except Exception:
    sys.excepthook(*sys.exc_info())
    os.kill(relay(), signal.SIGKILL)  # or a held write would keep this process alive
    os._exit(1)
