/*
 * transport_nng - outgoing RPC connections over libnng's TCP streams.
 *
 * The frames, the TLS session (OpenSSL) and HELLO are those of a socket connection, so the server
 * cannot tell the difference. libnng connects, reads and writes on its own threads. There is no
 * listener: that of libnng 1.5.2 can stop for good (decision 11).
 */
#ifndef FLY_PROTO_NNG_TRANSPORT_NNG_H
#define FLY_PROTO_NNG_TRANSPORT_NNG_H

#include <stdbool.h>

#include "proto/base/status.h"

struct transport_dialer;

/* The status of a dial that failed inside libnng, where a plain socket may still succeed. For
 * example, libnng's resolver rejects ::1 on a host whose other addresses are all IPv4. */
#define TRANSPORT_NNG_CANNOT_DIAL FLY_UNIMPLEMENTED

/* For rpc_channel_config.dialer, with a tcp:// or tls+tcp:// url. libnng hides its descriptor, so
 * unacknowledged_ms is enforced with a PING and also ends connections to a stopped process. */
extern const struct transport_dialer transport_nng_dialer;

/* libnng starts its threads at its first use, and crashes or hangs if it cannot start them all. A
 * program that may run under a low limit of processes or memory asks this before it dials. */
bool transport_nng_threads_available(void);

#endif
