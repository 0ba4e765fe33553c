/* store - this edge's detached waiters, in memory and in the file `detached`. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/detached/waiter.h"
#include "node/placement/front_key.h"
#include "node/server/pool.h"
#include "node/statedir/record_file.h"
#include "proto/base/check.h"

/* The payload is a packed StoredWaiters. */
static const struct record_format format = {
    .name = "detached", .magic = "", .event = "detached.not_read"};

static void note_change(struct front *f, struct waiter *w)
{
    struct detached_state *s = detached_state(f);

    w->version = s->version + 1;
    s->has_changed = s->has_news = true;
    s->due_ms = 0;
}

void waiter_disconnect(struct waiter *w)
{
    rpc_client_close(w->client);
    w->client = NULL;
    w->is_calling = false;
    rpc_reply_fini(&w->reply);
}

static void waiter_destroy(struct waiter *w)
{
    waiter_disconnect(w);
    message_free(w->pb);
    sodium_memzero(w->token, sizeof w->token);
    free(w);
}

void waiter_remove(struct front *f, struct waiter *w)
{
    struct detached_state *s = detached_state(f);
    size_t kept = 0;

    for (size_t i = 0; i < s->count; i++) {
        if (s->all[i] != w) {
            s->all[kept++] = s->all[i];
        }
    }
    s->count = kept;
    note_change(f, w);
    waiter_destroy(w);
}

static bool make_room(struct front *f)
{
    struct detached_state *s = detached_state(f);

    for (size_t i = 0; i < s->count && s->count == DETACHED_KEPT_MAX; i++) {
        if (!waiter_waits(s->all[i])) {
            waiter_remove(f, s->all[i]);
        }
    }
    return s->count < DETACHED_KEPT_MAX;
}

struct waiter *waiter_add(struct front *f, const Fly__V1__DetachedWaiter *pb, const char *token)
{
    struct detached_state *s = detached_state(f);
    struct fly_key key;

    if (pb == NULL || pb->demand == NULL || pb->demand->launch == NULL ||
        pb->demand->detached == NULL || !front_key_parse(pb->demand->launch->key, &key) ||
        !make_room(f)) {
        return NULL;
    }
    struct waiter *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->pb = message_copy(&pb->base);
    w->pb->position = 0;
    w->key = key;
    w->step = waiter_waits(w) ? STEP_PROBE : STEP_DONE;
    (void)fly_copy_string(w->token, sizeof w->token, token);
    s->all[s->count++] = w;
    note_change(f, w);
    return w;
}

struct waiter *waiter_find(const struct front *f, const char *subject, const struct fly_key *key)
{
    const struct detached_state *s = detached_state(f);

    for (size_t i = 0; i < s->count; i++) {
        if (memcmp(s->all[i]->key.bytes, key->bytes, sizeof key->bytes) == 0 &&
            strcmp(s->all[i]->pb->subject, subject) == 0) {
            return s->all[i];
        }
    }
    return NULL;
}

void waiter_update(struct front *f, struct waiter *w, const Fly__V1__DetachedWaiter *pb)
{
    Fly__V1__DetachedWaiter *copy = message_copy(&pb->base);

    message_free(w->pb);
    w->pb = copy;
    note_change(f, w);
}

bool waiter_is_stored(const struct front *f, const struct waiter *w)
{
    const struct late_file *file = detached_state(f)->file;

    return w->version == 0 || (file != NULL && late_file_durable(file) >= w->version);
}

Fly__V1__StoredWaiter waiter_to_stored(struct waiter *w)
{
    Fly__V1__StoredWaiter stored = FLY__V1__STORED_WAITER__INIT;

    stored.waiter = w->pb;
    if (waiter_waits(w)) {
        stored.token = w->token;
        stored.ticket = w->ticket;
    }
    return stored;
}

struct waiter *waiter_from_stored(struct front *f, const Fly__V1__StoredWaiter *stored)
{
    struct waiter *w = waiter_add(f, stored->waiter, stored->token);

    if (w != NULL) {
        (void)fly_copy_string(w->ticket, sizeof w->ticket, stored->ticket);
        w->is_accepted = true;
        /* A new line awaits the returning waiters only for a moment. */
        w->step = waiter_waits(w) ? STEP_WAIT : STEP_DONE;
    }
    return w;
}

void waiters_save(struct front *f)
{
    struct detached_state *s = detached_state(f);
    Fly__V1__StoredWaiters record = FLY__V1__STORED_WAITERS__INIT;
    struct pool pool = {0};

    if (!s->has_changed) {
        return;
    }
    record.waiters = (Fly__V1__StoredWaiter **)pool_take(&pool, s->count + 1, sizeof(void *));
    for (size_t i = 0; i < s->count; i++) {
        Fly__V1__StoredWaiter *stored = pool_take(&pool, 1, sizeof *stored);
        *stored = waiter_to_stored(s->all[i]);
        record.waiters[record.n_waiters++] = stored;
    }
    record.of_others = s->others;
    record.n_of_others = s->other_count;
    if (s->file == NULL) {
        s->file = late_file_create(&f->config.identity->folder, format.name);
    }
    record_file_put_message(s->file, &format, &record.base, ++s->version);
    s->has_changed = false;
    pool_free(&pool);
}

void others_add(struct front *f, const Fly__V1__EdgeWaiters *edge)
{
    struct detached_state *s = detached_state(f);

    if (edge->n_waiters > 0 && s->other_count < DETACHED_EDGES_MAX) {
        s->others[s->other_count++] = message_copy(&edge->base);
    }
}

void waiters_load(struct front *f)
{
    Fly__V1__StoredWaiters *record = record_file_read_message(&f->config.identity->folder, &format,
                                                              &fly__v1__stored_waiters__descriptor);

    for (size_t i = 0; record != NULL && i < record->n_waiters; i++) {
        struct waiter *w = waiter_from_stored(f, record->waiters[i]);
        if (w != NULL) {
            w->version = 0;
        }
    }
    for (size_t i = 0; record != NULL && i < record->n_of_others; i++) {
        others_add(f, record->of_others[i]);
    }
    detached_state(f)->has_changed = false;
    message_free(record);
}

void waiters_close(struct front *f)
{
    struct detached_state *s = detached_state(f);

    waiters_save(f);
    late_file_destroy(s->file);
    while (s->count > 0) {
        waiter_destroy(s->all[--s->count]);
    }
    while (s->other_count > 0) {
        message_free(s->others[--s->other_count]);
    }
}
