/*
 * dev_null - keeps the host's /dev/null away from VMs. An OCI runtime makes the container's user
 * the owner of its standard input, output and error, whatever files they are. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_DEV_NULL_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_DEV_NULL_H

#include <stdbool.h>

/* An empty standard input that a VM may own. -1: errno. */
int dev_null_substitute(void);
/* Gives /dev/null back to root if a VM's user owns it, as keepers before 0.13.0 caused. Returns
 * whether it did so. */
bool dev_null_repair(void);

#endif
