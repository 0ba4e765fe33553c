/*
 * transport_nng_stream - one established connection over a libnng stream.
 */
#ifndef FLY_PROTO_NNG_TRANSPORT_NNG_STREAM_H
#define FLY_PROTO_NNG_TRANSPORT_NNG_STREAM_H

#include <nng/nng.h>

#include "proto/rpc/transport_internal.h"

/* Takes the stream over, also on failure (NULL: out of memory). `tls` may be NULL. */
struct transport *transport_nng_make(nng_stream *stream, const struct transport_config *config,
                                     const struct transport_address *peer,
                                     const struct tls_context *tls);

#endif
