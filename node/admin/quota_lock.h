/*
 * quota_lock - orders a user's launches and extensions at one edge, so that no two of them count
 * the same room in a quota. A lock lasts from the count until the owners have answered.
 *
 * An extension needs room only beside a booking, so the locks of a user without any overlap.
 */
#ifndef FLY_NODE_ADMIN_QUOTA_LOCK_H
#define FLY_NODE_ADMIN_QUOTA_LOCK_H

#include "node/server/handler.h"
#include "proto/base/list.h"

enum { QUOTA_LOCK_LOOK_MS = 2 };

struct quota_lock {
    struct fly_list link;
    const char *subject; /* NULL: it is not queued */
    bool is_alone;       /* the user may have a booking when it is granted */
};

/* `subject` must last until the lock ends. `books`: its holder makes a booking. O(locks). */
void quota_lock_queue(struct front *f, struct quota_lock *lock, const char *subject, bool books);
bool quota_lock_is_granted(const struct front *f, const struct quota_lock *lock);
/* Also for a lock that is not granted, or is not queued. */
void quota_lock_end(struct quota_lock *lock);

#endif
