/*
 * transport_nng - outgoing RPC connections over libnng's TCP streams.
 *
 * The frames, the TLS session (OpenSSL) and HELLO are those of a socket connection, so the server
 * cannot tell the difference. libnng connects, reads and writes on its own threads. There is no
 * listener: that of libnng 1.5.2 can stop for good (decision 11).
 */
#ifndef FLY_PROTO_NNG_TRANSPORT_NNG_H
#define FLY_PROTO_NNG_TRANSPORT_NNG_H

struct transport_dialer;

/* For rpc_channel_config.dialer, with a tcp:// or tls+tcp:// url. libnng hides its descriptor, so
 * unacknowledged_ms is enforced with a PING and also ends connections to a stopped process. */
extern const struct transport_dialer transport_nng_dialer;

#endif
