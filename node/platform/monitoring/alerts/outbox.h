/*
 * outbox - moves the notices of a book into the table of alerts as fast as the webhook takes them.
 *
 * The table is small and replicated, so the book is the queue. Notices enter in the order in which
 * the table forgets them. A node that takes over can therefore tell those that were delivered.
 */
#ifndef FLY_NODE_MONITORING_ALERTS_OUTBOX_H
#define FLY_NODE_MONITORING_ALERTS_OUTBOX_H

#include "node/notices/core/book.h"
#include "node/platform/monitoring/core/alerts.h"

enum {
    OUTBOX_DUE_MAX = ALERTS_MAX / 2, /* undelivered notices in the table; the rest is for alerts */
    OUTBOX_FRESH_MS = 3600000,       /* a node that takes over leaves out older ones */
};

/* All zero: this node has not posted notices until now. */
struct outbox {
    bool has_begun;
    uint64_t next;           /* of the book */
    struct posting *waiting; /* the next one comes last */
    size_t count;
};

/* Takes the notices from `since_ms` on. Returns whether the table has changed. */
bool outbox_feed(struct outbox *o, const struct notice_book *book, struct alerts *table,
                 int64_t since_ms, int64_t now_ms);
/* Another node has the duty, or nobody has. */
void outbox_clear(struct outbox *o);

#endif
