/* origin - the network address by which limits tell callers apart. This header is not installed. */
#ifndef FLY_RPC_ORIGIN_H
#define FLY_RPC_ORIGIN_H

#include <stdint.h>

/* A number for the address in a text of transport_remote; 0: a socket of this machine. A caller may
 * have many ports, and in IPv6 a whole /56, so those do not count. */
uint64_t rpc_origin_of(const char *remote);

#endif
