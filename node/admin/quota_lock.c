#include "node/admin/quota_lock.h"

#include <string.h>

#include "node/admin/feature_state.h"
#include "node/admin/front_uses.h"
#include "proto/base/check.h"

/* The subject's first lock, or first one that is alone; NULL: there is none. */
static const struct quota_lock *find(const struct front *f, const char *subject, bool only_alone)
{
    const struct fly_list *all = &admin_state(f)->quota_locks;

    for (struct fly_list *at = all->next; at != all; at = at->next) {
        const struct quota_lock *lock = FLY_CONTAINER(at, struct quota_lock, link);
        if ((lock->is_alone || !only_alone) && strcmp(lock->subject, subject) == 0) {
            return lock;
        }
    }
    return NULL;
}

void quota_lock_queue(struct front *f, struct quota_lock *lock, const char *subject, bool books)
{
    lock->subject = subject;
    lock->is_alone =
        books || front_uses_may_have_bookings(f, subject) || find(f, subject, true) != NULL;
    fly_list_append(&admin_state(f)->quota_locks, &lock->link);
}

bool quota_lock_is_granted(const struct front *f, const struct quota_lock *lock)
{
    return !lock->is_alone || find(f, lock->subject, false) == lock;
}

void quota_lock_end(struct quota_lock *lock)
{
    if (lock->subject != NULL) {
        fly_list_drop(&lock->link);
        lock->subject = NULL;
    }
}
