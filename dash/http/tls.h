/*
 * tls - https before the server: a socket that speaks TLS becomes one that says the same in plain
 * text.
 *
 * So that what reads requests, and libwebsockets behind it, have one kind of connection. Each takes
 * DASH_TLS_DESCRIPTORS. On the loop's thread. Shell.
 */
#ifndef FLY_DASH_TLS_H
#define FLY_DASH_TLS_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/status.h"

struct tls;

/* Certificates and a key in PEM, whatever text stands around them; the first certificate is the
 * server's own. INVALID_ARGUMENT: they are none, or no pair. */
enum fly_status tls_create(struct tls **out, uv_loop_t *loop, const char *cert_pem,
                           const char *key_pem, struct fly_error *error);
/* Takes the socket over. -1: it was closed, there are no descriptors. */
int tls_open(struct tls *tls, int fd);
/* Ends the connection for which tls_open has returned `fd`, without waiting for the client. The
 * caller still closes `fd`. False: bytes are on their way, and the connection stays. */
bool tls_close_if_quiet(struct tls *tls, int fd);
/* Connections, with those that the server has ended and the client has not. */
uint32_t tls_count(const struct tls *tls);
/* Once a second: who has had all and does not hang up is left. */
void tls_tick(struct tls *tls);
/* Closes all; frees when the loop has turned once more. NULL is fine. */
void tls_destroy(struct tls *tls);

#endif
