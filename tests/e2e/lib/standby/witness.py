"""witness.py DIR - watches the loop devices of the hosts below DIR, until DIR/enough exists.

DIR/writes gets a line with the host's number for each sample in which a host wrote. DIR/overlap is
created if two hosts wrote in one sample, or took turns faster than any move can.
"""
import glob
import os
import re
import sys
import time

TURN_S = 0.3
directory = sys.argv[1]
sectors = {}
last_write = {}
last_host = None


def writers():
    for device in glob.glob("/sys/block/loop*"):
        try:
            with open(f"{device}/loop/backing_file") as name, open(f"{device}/stat") as stat:
                image, written = name.read(), int(stat.read().split()[6])
        except OSError:
            sectors.pop(device, None)
            continue
        host = re.match(re.escape(directory) + r"/home(\d)/state/(volumes|standby)/", image)
        before = sectors.get(device)
        sectors[device] = (image, written)
        if host and before is not None and before[0] == image and before[1] != written:
            yield host[1]


with open(f"{directory}/writes", "a", buffering=1) as log:
    while not os.path.exists(f"{directory}/enough"):
        began = time.monotonic()
        time.sleep(0.03)
        hosts = set(writers())
        now = time.monotonic()
        for host in hosts:
            together = len(hosts) > 1 and now - began < TURN_S / 3
            if together or (host != last_host and now - last_write.get(host, 0) < TURN_S):
                with open(f"{directory}/overlap", "a") as overlap:
                    print(time.strftime("%T"), sorted(hosts | {last_host or host}), file=overlap)
            print(host, file=log)
            last_write[host] = now
            last_host = host
