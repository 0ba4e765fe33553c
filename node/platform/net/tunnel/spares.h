/*
 * spares - idle connections to keepers, for the next clients of a published port.
 *
 * A new connection to a keeper takes a round trip through the agent. A busy port therefore reuses
 * those of its previous clients. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_TUNNEL_SPARES_H
#define FLY_NODE_NET_TUNNEL_SPARES_H

#include <stddef.h>
#include <stdint.h>

enum { SPARES_MAX = 64, SPARE_MS = 250 };

/* All zero at first. */
struct spares {
    size_t count;
    struct {
        uint64_t vm;
        int64_t until_ms;
        int fd;
    } oldest_first[SPARES_MAX];
};

/* Keeps a duplicate of `fd`, if there is room. */
void spares_keep(struct spares *s, uint64_t vm, int fd, int64_t now_ms);
/* The caller takes the connection over; -1: there is none. */
int spares_take(struct spares *s, uint64_t vm);
void spares_expire(struct spares *s, int64_t now_ms);
int64_t spares_deadline(const struct spares *s);

#endif
