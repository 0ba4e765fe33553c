"""twins.py SLICE ADDRESS SLICE ADDRESS

Takes the tags of two hosts' slices, each with the address of its newest VM. Prints how many VM numbers each host must
skip so that their next VMs have the same address, that address, and the address of the second host's VM after that.
The formula is that of proto/model/ports/subnet.c.
"""
import ipaddress
import itertools
import sys

FIRST, COUNT = int(ipaddress.ip_address("172.23.32.0")), 57331


def stride(tag):
    mixed = int(tag, 16) * 0x9E3779B97F4A7C15 % 2**64
    return 1 + (mixed >> 16 & 0xFFFFFF) % (COUNT - 1)


def main():
    hosts = [(stride(tag), int(ipaddress.ip_address(at)) - FIRST) for tag, at in (sys.argv[1:3], sys.argv[3:5])]
    skips = [{}, {}]
    for skip in itertools.count():
        for own, (step, newest) in enumerate(hosts):
            index = (newest + step * (skip + 1)) % COUNT
            skips[own][index] = skip
            if index in skips[1 - own]:
                addresses = (ipaddress.ip_address(FIRST + (index + i * hosts[1][0]) % COUNT) for i in (0, 1))
                print(skips[0][index], skips[1][index], *addresses)
                return


main()
