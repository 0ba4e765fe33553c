/*
 * link_names - how the names of a VM's links look inside it: each has an address of 127.0.2.0/24 of
 * its own, which /etc/hosts tells. Pure.
 */
#ifndef FLY_KEEPER_LINK_NAMES_H
#define FLY_KEEPER_LINK_NAMES_H

#include <stdint.h>

#include "node/keeper/base/vm.h"

#define LINK_NETWORK UINT32_C(0x7f000200) /* as ntohl has it */

enum { LINK_HOSTS_SIZE = 128 + (VM_LINKS_MAX + 1) * 80 };

/* The text of /etc/hosts. A link to the VM's own name has it. */
void link_hosts(const struct vm *vm, char out[static LINK_HOSTS_SIZE]);
/* Which link a connection to `address` (as ntohl has it) and this port means; -1: none. */
int link_find(const struct vm *vm, uint32_t address, uint16_t port);

#endif
