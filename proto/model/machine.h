/*
 * machine - how a machine stands for who wants to launch there, in one word for everybody: the
 * edge, the client and the dashboard say the same. Pure.
 */
#ifndef FLY_WIRE_MACHINE_H
#define FLY_WIRE_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

/* "unreachable": its slice's owner cannot be asked, and what else is said of it was true when the
 * owner was last heard; "cordoned": takes no new VMs; "full": no memory is free; "free". The first
 * that is so. Cores do not count, because a VM that shares the CPU needs no free core. */
const char *machine_state(bool reachable, bool cordoned, uint64_t memory_free_bytes);

#endif
