/*
 * steer - in a VM's network, TCP connections and UDP datagrams to any port of the private network's
 * addresses (link_names.h) arrive at two sockets of the keeper.
 *
 * An ordinary listener for each port would not do: a program in the VM that listens on this port on
 * all addresses would find it taken. The kernel asks a program of ours (BPF, since Linux 5.9)
 * before it looks for who listens. Source: docs.kernel.org/bpf/prog_sk_lookup.html. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_STEER_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_STEER_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/net/datagram.h"

/* `space`: the VM's network namespace, in which both sockets were bound. Returns a descriptor;
 * steering ends when it is closed. -1: errno. */
int steer_begin(int space, int listener, int udp);

/* Receives from the UDP socket, which has IP_RECVORIGDSTADDR set. `to` is the address that the
 * program sent to. False: nothing is waiting. */
bool steer_receive(int udp, uint8_t buffer[static DATAGRAM_MAX], struct datagram *out,
                   struct sockaddr_in *to);
/* Sends a datagram to its peer in the VM, through an IPPROTO_RAW socket. A UDP socket could not be
 * bound to `from` while the program uses the same port. */
void steer_reply(int raw, const struct sockaddr_in *from, const struct datagram *datagram);

#endif
