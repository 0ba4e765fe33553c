"""probe.py PHASE HOST-ADDRESS DISK-BYTES - runs in the service `main`, and prints the phase's facts as "NAME: VALUE".

Values contain no address or ID that a platform may choose freely. All probes of a phase run at the same time.
"""
import concurrent.futures
import ipaddress
import os
import pathlib
import shutil
import socket
import stat
import struct
import subprocess
import sys
import time

import peer
from peer import LAN, ask, outcome, resolve

phase, host, disk_bytes = sys.argv[1:]
probes = {}


def fact(name, function, *arguments, when="running"):
    if when == phase:
        probes[name] = (function, *arguments)


def read(path):
    return pathlib.Path(path).read_text().strip()


def until(test, seconds=60):
    end = time.monotonic() + seconds
    while not test():
        if time.monotonic() > end:
            return False
        time.sleep(0.3)
    return True


def kind(address):
    if ipaddress.ip_address(address) in ipaddress.ip_network("172.16.0.0/12"):
        return "in 172.16.0.0/12"
    return address


def on_subnet(address, service):
    subnet = f"{ask(service, 'address')}/{ask(service, 'netmask')}"
    return ipaddress.ip_address(address) in ipaddress.ip_network(subnet, strict=False)


def reaches(name, service):
    return ask(name, "host_name") == ask(service, "host_name")


def ping(target):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM, socket.IPPROTO_ICMP) as s:
        s.settimeout(1)
        peer.exchange(s, struct.pack("!BBHHH", 8, 0, 0, 0, 1), (target, 0))
        return "answered"


def datagram(target, port, size=1, connected=False):
    with peer.udp() as s:
        if connected:
            s.connect((target, port))
        message = os.urandom(size)
        return "answered" if peer.exchange(s, message, (target, port)) == message else "garbled"


def to_all(target):
    """Sends on the network of `server`. An answer from this service itself does not count."""
    own = ask("server", "caller")
    with peer.udp() as s:
        s.bind((own, 0))
        s.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        for _ in range(peer.PATIENCE):
            s.sendto(b"?", (target, peer.ECHO))
            while isinstance(got := outcome(s.recvfrom, 9), tuple):
                if got[1][0] != own:
                    return "answered"
    return "silence"


def fails(function, *arguments):
    result = outcome(function, *arguments)
    return "fails" if result in ("unknown name", "silence", "ECONNREFUSED", "EHOSTUNREACH") else result


def keepalive():
    with socket.create_connection((LAN, peer.FORGETFUL), 2 * peer.PATIENCE) as s:
        s.recv(1)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option in socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL:
            s.setsockopt(socket.IPPROTO_TCP, option, 1)
        return s.recv(1)


def bind_after_call():
    with socket.create_connection((resolve("server")[0], peer.ONLY_SERVER), peer.PATIENCE):
        socket.create_server(("", peer.ONLY_SERVER)).close()
    return "works"


def spread():
    """How many replicas a client reaches that uses every address of the name, many times"""
    return len({ask(each, "host_name") for _ in range(60) for each in resolve("web")})


def replica_names():
    return len({ask(f"probe-web-{n}", "host_name") for n in (1, 2, 3)})


def caller_name():
    return ask("server", "reverse", ask("server", "caller"))


def done(function, *arguments):
    function(*arguments)
    return "works"


def high_owner():
    pathlib.Path("/tmp/owned").touch()
    return done(os.chown, "/tmp/owned", 100000, 100000)


def set_user_id(directory):
    shutil.copy("/usr/bin/id", directory)
    os.chmod(f"{directory}/id", 0o4755)
    return subprocess.check_output([f"{directory}/id", "-u"], user=1000, text=True).strip()


def size(path):
    return os.statvfs(path).f_blocks * os.statvfs(path).f_frsize


def task_limit():
    files = [path for path in ("/sys/fs/cgroup/pids.max", "/sys/fs/cgroup/pids/pids.max") if os.path.exists(path)]
    return read(files[0]) if files else "not shown"


def status(*names):
    return " ".join(line.split()[1] for line in read("/proc/self/status").splitlines() if line.split(":")[0] in names)


def restart_pause():
    """Pauses that double from a second are never below 4 s from the third on, however fast the machine is."""
    def pauses():
        times = [float(word) for word in read("/shared/runs").split()]
        return [start - end for end, start in zip(times[1::2], times[2::2])][2:]
    until(lambda: len(pauses()) >= 3 or any(pause < 4 for pause in pauses()), 300)
    return "stays short" if min(pauses()) < 4 else "grows"


def all_answer():
    names = "main", "server", "hidden", "doomed"
    return all(outcome(peer.connect, name, peer.ASK) == "connects" for name in names) and outcome(spread) == 3


fact("interfaces on one network", ask, "server", "interfaces")
fact("interfaces on two networks", peer.interfaces)
fact("interfaces on an internal network", ask, "hidden", "interfaces")
fact("MTU of eth0", read, "/sys/class/net/eth0/mtu")
fact("address of eth0", lambda: kind(peer.address()))
fact("address of a service's name", lambda: kind(resolve("server")[0]))
fact("a service's name is on the caller's subnet", lambda: on_subnet(resolve("server")[0], "doomed"))
fact("a service's name has the address of its eth0", lambda: resolve("server") == [ask("server", "address")])
fact("a service's own name has the address of its eth0",
     lambda: ask("server", "resolve", "server") == [ask("server", "address")])
fact("the own host name has the address of eth0",
     lambda: ask("doomed", "resolve", ask("doomed", "host_name")) == [ask("doomed", "address")])
fact("a name has the same address in all services", lambda: resolve("server") == ask("doomed", "resolve", "server"))
fact("an address can be passed on", lambda: ask("doomed", "relay", ask("server", "address"), "host_name"))
fact("a server sees the caller's address",
     lambda: ask("doomed", "relay", "server", "caller") == ask("doomed", "address"))
fact("a caller is on the server's subnet", lambda: on_subnet(ask("server", "caller"), "server"))
fact("a service that calls its own name sees its own address",
     lambda: ask("server", "relay", "server", "caller") == ask("server", "address"))
fact("the LAN sees the host's address", lambda: ask(LAN, "caller") == host)

for name in "chosen", "nickname", "SERVER", "server.probe_front", "probe-server-1", "probe-server-1.probe_front":
    fact(f"the name {name}", reaches, name, "server")
fact("a generated host name in another service", lambda: reaches(ask("doomed", "host_name"), "doomed"))
fact("addresses of a name with three replicas", lambda: len(resolve("web")))
fact("replicas that a name reaches", spread)
fact("replicas that numbered names reach", replica_names)
fact("the name of a fourth replica", resolve, "probe-web-4")
fact("reverse name of a caller", caller_name)
fact("a caller's reverse name leads back", lambda: ask("server", "caller") in ask("server", "resolve", caller_name()))
fact("reverse name of a service's address", lambda: peer.reverse(resolve("server")[0]))
fact("an unknown name", resolve, "nothing")
fact("a public name", lambda: resolve("outside.example")[0])
fact("a public name with `dns`", ask, "doomed", "resolve", "outside.example")
fact("a service's name with `dns`", lambda: ask("doomed", "relay", "server", "host_name"))
fact("localhost as IPv4", lambda: resolve("localhost")[0])
fact("localhost as IPv6", lambda: socket.getaddrinfo("localhost", 1, socket.AF_INET6)[0][4][0])
fact("host-gateway reaches a published port", ask, "host.docker.internal", "host_name")
fact("the host's address reaches a published port", ask, host, "host_name")

fact("a name on another network", ask, "server", "resolve", "hidden")
fact("an address on another network",
     lambda: ask("server", "connect", ask("hidden", "address"), peer.ASK) == "connects")
fact("the LAN from an internal network", lambda: ask("hidden", "connect", LAN, peer.ASK) == "connects")
fact("a public name on an internal network", ask, "hidden", "resolve", "outside.example")
fact("a service on no network", resolve, "alone")
fact("own listener on localhost", peer.connect, "127.0.0.1", peer.ON_LOCALHOST)
fact("another service's listener on localhost", peer.connect, "server", peer.ON_LOCALHOST)
fact("another service's listener on its eth0", peer.connect, "server", peer.ON_INTERFACE)
fact("listening on a port after calling it", bind_after_call)

for title, target in ("a service", "server"), ("the LAN", LAN):
    fact(f"closed TCP port of {title}", peer.connect, target, peer.CLOSED)
    fact(f"closed UDP port of {title}", datagram, target, peer.CLOSED, 1, True)
    fact(f"UDP of 60,000 bytes to {title}", datagram, target, peer.ECHO, 60000)
    fact(f"ping to {title}", ping, target)
fact("ping to the host", ping, host)
fact("UDP answer from another port", datagram, "server", peer.ECHO_ELSEWHERE)
fact("UDP answer from another port, by address",
     lambda: datagram(ask("server", "address"), peer.ECHO_ELSEWHERE))
fact("multicast", to_all, peer.GROUP)
fact("broadcast", to_all, "255.255.255.255")
fact("keepalive to a server that has forgotten the connection", keepalive)

fact("standard input", ask, "server", "standard_input")
fact("standard input with `init`", ask, "doomed", "standard_input")
fact("user at a shared socket", ask, "doomed", "user_at_socket")
fact("/.dockerenv", os.path.exists, "/.dockerenv")
fact("capabilities", status, "CapEff")
fact("an owner above 65535", high_owner)
fact("mknod", done, os.mknod, "/tmp/null", stat.S_IFCHR | 0o666, os.makedev(1, 3))
fact("user of a set-user-ID program in the layer", set_user_id, "/tmp")
fact("user of a set-user-ID program on a volume", set_user_id, "/shared")
fact("a volume has noatime", lambda: bool(os.statvfs("/shared").f_flag & os.ST_NOATIME))
fact("the layer is as large as the host's disk", lambda: size("/") == int(disk_bytes))
fact("limit of tasks", task_limit)
fact("/dev/shm has 64 MiB", lambda: size("/dev/shm") == 64 << 20)

fact("name of a stopped service", lambda: bool(resolve("doomed")), when="stopped")
fact("TCP to a stopped service", fails, peer.connect, "doomed", peer.ASK, when="stopped")
fact("ping to a stopped service", fails, ping, "doomed", when="stopped")
fact("a mounted file after an edit", read, "/mounted.txt", when="stopped")

fact("a mounted file after an edit and a deploy", read, "/mounted.txt", when="redeployed")
fact("a stopped service after a deploy", lambda: until(all_answer), when="redeployed")
fact("layer of a one-shot service at its second run",
     lambda: until(lambda: len(read("/shared/layers").split()) > 1) and read("/shared/layers").split()[1],
     when="redeployed")
fact("pause before restarting a worker that runs for 11 s", restart_pause, when="stopped")

if phase == "running":
    if not until(all_answer, 120):
        sys.exit("the services do not answer")
    ask("server", "log", 20000)
with concurrent.futures.ThreadPoolExecutor(len(probes)) as pool:
    for name, value in zip(probes, pool.map(lambda probe: outcome(*probe), probes.values())):
        print(f"{name}: {value}")
