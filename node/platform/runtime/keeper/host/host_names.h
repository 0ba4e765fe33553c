/* host_names - a container's own lines in /etc/hosts, and the host's name servers. Shell. */
#ifndef FLY_NODE_RUNTIME_KEEPER_HOST_HOST_NAMES_H
#define FLY_NODE_RUNTIME_KEEPER_HOST_HOST_NAMES_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Frees `hosts`, and returns it with the container's hostname and extra hosts. The caller frees. */
char *host_names_extend(const struct vm *vm, char *hosts);
/* The text of the host's /etc/resolv.conf, for a VM on the host's network. The caller frees. */
char *host_names_resolver(void);

#endif
