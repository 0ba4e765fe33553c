/*
 * journal_restore - the newest snapshot becomes the state on a thread of its own, while the log
 * behind it is checked and libraft loads its files.
 */
#include <pthread.h>
#include <stdlib.h>

#include "node/slice/journal/journal_state.h"
#include "proto/base/check.h"

static void *restore(void *user)
{
    struct journal *j = user;
    struct journal_restoring *r = &j->restoring;

    r->status = j->config.hooks.restore(j->config.user, r->data, r->size, &r->error);
    return NULL;
}

enum fly_status journal_restore_begin(void *user, uint64_t index, uint64_t term,
                                      const uint8_t *data, size_t size, struct fly_error *error)
{
    struct journal *j = user;
    struct journal_restoring *r = &j->restoring;

    (void)term;
    (void)error;
    FLY_CHECK(r->bytes == NULL);
    r->index = index;
    r->data = data;
    r->size = size;
    r->bytes = r->scan->bytes; /* ours from now on */
    r->scan->bytes = NULL;
    r->runs = pthread_create(&r->thread, NULL, restore, j) == 0;
    if (!r->runs) {
        (void)restore(j);
    }
    return FLY_OK;
}

void journal_restore_end(struct journal *j)
{
    struct journal_restoring *r = &j->restoring;

    if (r->runs) {
        FLY_CHECK(pthread_join(r->thread, NULL) == 0);
        r->runs = false;
    }
    free(r->bytes);
    r->bytes = NULL;
}
