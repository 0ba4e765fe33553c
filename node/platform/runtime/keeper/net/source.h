/*
 * source - the address from which a program sees an outside caller connect. It is never a loopback
 * address, because many servers trust those. See decision 0031. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_SOURCE_H
#define FLY_NODE_RUNTIME_KEEPER_NET_SOURCE_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "proto/base/sockets.h"

/* For callers whose own address cannot be shown. Private, and outside the VM's own subnet. */
#define SOURCE_GATEWAY_V4 "10.0.3.2"
#define SOURCE_GATEWAY_V6 "fd66:6c79::2"

/* Ports are not compared. */
bool source_same_host(const union ip_address *a, const union ip_address *b);
union ip_address source_loopback(int family, uint16_t port);

/* These three return AF_UNSPEC if there is no address, or if it would look local in a VM. */
union ip_address source_shown(const union ip_address *peer);
/* The peer of the socket `caller`. */
union ip_address source_of(int caller);
union ip_address source_parse(const char *text);

/* `source` without its port, or the gateway address if `source` has another family. */
union ip_address source_in_family(int family, const union ip_address *source);
/* Binds `fd` to a result of source_in_family(). False: errno. */
bool source_bind(int fd, const union ip_address *source);

#endif
