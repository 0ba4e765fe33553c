#include "node/auth/shared_gate.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

struct shared_gate {
    pthread_t creator;
    uint64_t book_version; /* of the source */
    pthread_mutex_t lock;  /* guards the rest */
    bool follows;
    struct token_book *book; /* only revocations */
    struct gate gate;
};

struct shared_gate *shared_gate_create(const struct gate_config *config)
{
    struct shared_gate *g = calloc(1, sizeof *g);
    void *memory = calloc(1, token_book_size());
    struct gate_config own = *config;
    uint8_t key[16];

    FLY_CHECK(g != NULL && memory != NULL && pthread_mutex_init(&g->lock, NULL) == 0);
    randombytes_buf(key, sizeof key);
    g->creator = pthread_self();
    g->book = token_book_init(memory, key);
    own.book = g->book;
    gate_init(&g->gate, &own);
    return g;
}

void shared_gate_destroy(struct shared_gate *g)
{
    if (g != NULL) {
        (void)pthread_mutex_destroy(&g->lock);
        free(g->book);
        free(g);
    }
}

static bool same_issuers(const struct gate_config *a, const struct gate_config *b)
{
    return a->issuer_count == b->issuer_count &&
           memcmp(a->issuers, b->issuers, a->issuer_count * sizeof a->issuers[0]) == 0;
}

void shared_gate_follow(struct shared_gate *g, const struct gate *source)
{
    const struct gate_config *from = &source->config;
    const bool new_keys = !same_issuers(&g->gate.config, from);

    if (g->follows && !new_keys && g->book_version == token_book_version(from->book)) {
        return;
    }
    g->book_version = token_book_version(from->book);
    (void)pthread_mutex_lock(&g->lock);
    if (new_keys) {
        gate_set_issuers(&g->gate, from->issuers, from->issuer_count);
    }
    token_book_expire(g->book, INT64_MAX); /* only the source decides what is forgotten */
    for (size_t i = 0; i < token_book_count(from->book); i++) {
        const struct token_note *note = token_book_at(from->book, i);
        if (note->revoked_ms != 0) {
            (void)token_book_merge(g->book, note, NULL);
        }
    }
    g->follows = true;
    (void)pthread_mutex_unlock(&g->lock);
}

enum fly_status shared_gate_admit(struct shared_gate *g, int64_t wall_ms, const char *text,
                                  size_t size, struct gate_peer *out, struct gate_refusal *refusal)
{
    (void)pthread_mutex_lock(&g->lock);
    const enum fly_status status =
        g->follows || pthread_equal(g->creator, pthread_self())
            ? gate_admit(&g->gate, wall_ms, text, size, out, refusal)
            : fly_error_set(&refusal->error, FLY_RESOURCE_EXHAUSTED, "the node is starting");
    (void)pthread_mutex_unlock(&g->lock);
    return status;
}

enum fly_status shared_gate_revoked(struct shared_gate *g, const struct gate_peer *peer,
                                    struct gate_refusal *refusal)
{
    (void)pthread_mutex_lock(&g->lock);
    const enum fly_status status = gate_revoked(&g->gate, peer, refusal);
    (void)pthread_mutex_unlock(&g->lock);
    return status;
}
