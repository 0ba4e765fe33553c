/*
 * steer - in a VM's network, TCP connections to any port of a /24 come to one listener.
 *
 * An ordinary listener for each port would not do: a program in the VM that listens on this port on
 * all addresses would find it taken. The kernel asks a program of ours (BPF, since Linux 5.9)
 * before it looks for who listens. Source: docs.kernel.org/bpf/prog_sk_lookup.html. Shell.
 */
#ifndef FLY_KEEPER_STEER_H
#define FLY_KEEPER_STEER_H

#include <stdint.h>

/* `network`: the /24, as ntohl has it; `space`: the VM's network namespace, in which `listener` was
 * made. A descriptor: it goes on until that is closed. -1: errno. */
int steer_begin(int space, int listener, uint32_t network);

#endif
