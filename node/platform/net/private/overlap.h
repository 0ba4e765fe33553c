/*
 * overlap - finds what the host itself has inside the private network's subnet. Routed replicas
 * cannot reach such machines. Shell.
 */
#ifndef FLY_NODE_NET_PRIVATE_OVERLAP_H
#define FLY_NODE_NET_PRIVATE_OVERLAP_H

#include <stddef.h>

/* The first such route or address, as ADDRESS/BITS; "": there is none. */
void overlap_find(char *out, size_t size);

#endif
