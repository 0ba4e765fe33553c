/*
 * h2 - one connection to a gRPC server, for calls of one message each way. HTTP/2 is nghttp2's.
 *
 * Shell; all on the loop's thread.
 */
#ifndef FLY_ETCD_H2_H
#define FLY_ETCD_H2_H

#include <stdint.h>
#include <uv.h>

#include "node/etcd/h2_tls.h"
#include "proto/base/bytes.h"

struct h2;

enum { H2_HOST_SIZE = 256, H2_REPLY_MAX = 8 << 20 };

struct h2_address {
    char host[H2_HOST_SIZE];
    char port[8];
};

struct h2_hooks {
    /* Calls may be made. */
    void (*opened)(void *user);
    /* The end of a call, with the server's status. May make calls, and close. */
    void (*answered)(void *user, uint64_t id, enum fly_status status, const char *text,
                     struct fly_bytes reply);
    /* Nothing more comes; calls without an answer have none. Memory is freed after it. */
    void (*closed)(void *user, const struct fly_error *why);
};

/* Begins to connect. `tls`: NULL for none. */
struct h2 *h2_open(uv_loop_t *loop, const struct h2_address *address, struct h2_tls_context *tls,
                   const struct h2_hooks *hooks, void *user);
/* Over a stream socket that is connected: taken over. */
struct h2 *h2_adopt(uv_loop_t *loop, int fd, const struct h2_hooks *hooks, void *user);
/* closed() follows from the loop, once. */
void h2_close(struct h2 *h, const char *why);
/* It takes calls: opened() was called, and nothing ended it since. */
bool h2_takes(const struct h2 *h);
/* `request` is borrowed until the answer or the end. Only then. */
void h2_call(struct h2 *h, const char *path, struct fly_bytes request, uint64_t id);
/* Bytes that arrived ever: whether the server lives. */
uint64_t h2_received(const struct h2 *h);

#endif
