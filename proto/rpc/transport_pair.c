#include "proto/rpc/transport_pair.h"

#include <pthread.h>
#include <stdlib.h>

#include "proto/base/check.h"

struct transport_side {
    struct pair *pair;
    struct transport *transport;
};

struct pair {
    pthread_mutex_t lock;
    unsigned references;
    struct transport_side sides[2];
};

void transport_pair_create(struct transport_side **first, struct transport_side **second)
{
    struct pair *pair = malloc(sizeof *pair);

    FLY_CHECK(pair != NULL);
    *pair = (struct pair){.references = 2, .sides = {{.pair = pair}, {.pair = pair}}};
    (void)pthread_mutex_init(&pair->lock, NULL);
    *first = &pair->sides[0];
    *second = &pair->sides[1];
}

void transport_side_bind(struct transport_side *side, struct transport *transport)
{
    (void)pthread_mutex_lock(&side->pair->lock);
    side->transport = transport;
    (void)pthread_mutex_unlock(&side->pair->lock);
}

void transport_side_release(struct transport_side *side)
{
    if (side == NULL) {
        return;
    }
    struct pair *pair = side->pair;
    (void)pthread_mutex_lock(&pair->lock);
    side->transport = NULL;
    bool last = --pair->references == 0;
    (void)pthread_mutex_unlock(&pair->lock);
    if (last) {
        (void)pthread_mutex_destroy(&pair->lock);
        free(pair);
    }
}

struct transport *transport_side_claim_other(struct transport_side *side,
                                             bool (*claim)(struct transport *other,
                                                           struct transport *own))
{
    struct pair *pair = side->pair;

    (void)pthread_mutex_lock(&pair->lock);
    struct transport *other = pair->sides[side == &pair->sides[0] ? 1 : 0].transport;
    bool claimed = other != NULL && claim(other, side->transport);
    (void)pthread_mutex_unlock(&pair->lock);
    return claimed ? other : NULL;
}
