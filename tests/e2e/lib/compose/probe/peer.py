"""The other end of the probes.

    peer.py serve   in each service: runs the functions marked `remote` for whoever calls `ask`
    peer.py lan     on the LAN: the same, two name servers, and a server that forgets its connections
    peer.py ask HOST FUNCTION
"""
import errno
import fcntl
import json
import os
import socket
import stat
import struct
import sys
import termios
import threading
import time

LAN = "10.74.0.2"
OTHER_NAME_SERVER = "10.74.0.53"
ASK, CLOSED, ON_LOCALHOST, ON_INTERFACE, ECHO, ECHO_ELSEWHERE, FORGETFUL, ONLY_SERVER = range(7000, 7008)
GROUP = "239.1.2.3"
PATIENCE = 10  # seconds without an answer that count as silence
functions = {}


def remote(function):
    functions[function.__name__] = function
    return function


def outcome(function, *arguments):
    """The function's result, or the name of its error"""
    try:
        return function(*arguments)
    except (socket.gaierror, socket.herror):
        return "unknown name"
    except TimeoutError:
        return "silence"
    except OSError as error:
        return errno.errorcode[error.errno]


def ask(host, name, *arguments):
    with socket.create_connection((host, ASK), PATIENCE) as s:
        s.settimeout(120)
        s.sendall(json.dumps([name, *arguments]).encode() + b"\n")
        return json.loads(s.makefile().readline())


def udp():
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.settimeout(1)
    return s


def exchange(s, message, address):
    """Repeats a datagram until an answer comes"""
    for _ in range(PATIENCE):
        s.sendto(message, address)
        try:
            return s.recv(65536)
        except TimeoutError:
            pass
    raise TimeoutError


def interface_address(name, request=0x8915):  # SIOCGIFADDR
    with udp() as s:
        return socket.inet_ntoa(fcntl.ioctl(s, request, struct.pack("40s", name.encode()))[20:24])


@remote
def address():
    return interface_address("eth0")


@remote
def netmask():
    return interface_address("eth0", 0x891B)  # SIOCGIFNETMASK


@remote
def interfaces():
    def is_up(name):
        with udp() as s:
            return fcntl.ioctl(s, 0x8913, struct.pack("40s", name.encode()))[16] & 1  # SIOCGIFFLAGS
    return " ".join(sorted(name for _, name in socket.if_nameindex() if is_up(name)))


@remote
def host_name():
    return socket.gethostname()


@remote
def resolve(name):
    return sorted(socket.gethostbyname_ex(name)[2])


@remote
def reverse(of):
    return socket.gethostbyaddr(of)[0]


@remote
def connect(host, port):
    socket.create_connection((host, port), PATIENCE).close()
    return "connects"


@remote
def relay(host, name, *arguments):
    return ask(host, name, *arguments)


@remote
def standard_input():
    return "/dev/null" if stat.S_ISCHR(os.fstat(0).st_mode) and os.fstat(0).st_rdev == os.makedev(1, 3) else "other"


@remote
def user_at_socket():
    with socket.socket(socket.AF_UNIX) as s:
        s.connect("/shared/socket")
        return s.recv(99).decode()


@remote
def log(size):
    print("#" * size, flush=True)


def background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def accept_all(listener, handle):
    def one(s):
        with s:
            outcome(handle, s)
    while True:
        background(one, listener.accept()[0])


def answer(s):
    line = s.makefile().readline()
    if line:
        name, *arguments = json.loads(line)
        result = s.getpeername()[0] if name == "caller" else outcome(functions[name], *arguments)
        s.sendall(json.dumps(result).encode() + b"\n")


def tell_user(s):
    s.sendall(b"%d" % struct.unpack("iII", s.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1])


def forget(s):
    """Closes without a packet, like a machine that has restarted, once the greeting is acknowledged"""
    s.sendall(b"!")
    while fcntl.ioctl(s, termios.TIOCOUTQ, bytes(4)) != bytes(4):
        time.sleep(0.05)
    s.setsockopt(socket.IPPROTO_TCP, 19, 1)  # TCP_REPAIR


def answer_datagrams(where, reply, elsewhere=False):
    def loop():
        while True:
            message, sender = s.recvfrom(65536)
            outcome(out.sendto, reply(message), sender)
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.bind(where)
    out = udp() if elsewhere else s
    background(loop)
    return s


def name_server(known):
    """Knows only the address of outside.example"""
    def reply(query):
        question = query[12:query.index(0, 12) + 5]
        exists = question.lower().startswith(b"\7outside\7example\0")
        found = exists and question[-4:-2] == b"\0\1"
        record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(known)
        return query[:2] + struct.pack("!5H", 0x8180 if exists else 0x8183, 1, found, 0, 0) + question + record * found
    return reply


def serve():
    background(accept_all, socket.create_server(("127.0.0.1", ON_LOCALHOST)), answer)
    background(accept_all, socket.create_server((address(), ON_INTERFACE)), answer)
    answer_datagrams(("", ECHO_ELSEWHERE), bytes, elsewhere=True)
    echo = answer_datagrams(("", ECHO), bytes)
    if host_name() == "chosen":
        membership = socket.inet_aton(GROUP) + socket.inet_aton(address())
        echo.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
        background(accept_all, socket.create_server(("", ONLY_SERVER)), answer)
        os.umask(0)
        os.chmod("/shared", 0o777)
        if os.path.exists("/shared/socket"):
            os.remove("/shared/socket")
        background(accept_all, socket.create_server("/shared/socket", family=socket.AF_UNIX), tell_user)


def lan():
    answer_datagrams((LAN, 53), name_server("192.0.2.1"))
    answer_datagrams((OTHER_NAME_SERVER, 53), name_server("192.0.2.2"))
    answer_datagrams((LAN, ECHO), bytes)
    background(accept_all, socket.create_server((LAN, FORGETFUL)), forget)


if __name__ == "__main__":
    if sys.argv[1] == "ask":
        print(ask(sys.argv[2], sys.argv[3]))
    else:
        {"serve": serve, "lan": lan}[sys.argv[1]]()
        accept_all(socket.create_server(("", ASK)), answer)
