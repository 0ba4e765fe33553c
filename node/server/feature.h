/*
 * feature - one part of a node: its RPC methods, its state, and its work in each tick of the loop.
 *
 * node/loop/features.c lists the cluster's features, and node/platform/hooks.c those of the app
 * platform. The node calls each hook of all features in that order, except that `abandon`, `close`
 * and `destroy` run in reverse. Every member is optional. All hooks run on the loop's thread.
 */
#ifndef FLY_NODE_SERVER_FEATURE_H
#define FLY_NODE_SERVER_FEATURE_H

#include "node/server/method.h"
#include "node/slice/cookie.h"

#define FEATURE_METHODS(...) ((const struct front_method *const[]){__VA_ARGS__, NULL})

/* For a list of features in the form FEATURES(ROW). */
#define FEATURE_DECLARE(name) extern const struct feature name;
#define FEATURE_ADDRESS(name) &(name),

struct feature {
    const struct front_method *const *methods; /* FEATURE_METHODS(table, ...) */
    /* The node allocates zeroed state before the first `create`, and wipes and frees the state
     * after the last `destroy`. */
    size_t state_size;
    void (*create)(struct front *f);
    void (*tick)(struct front *f, struct owner_now now);
    /* When the feature needs its next tick, on the boot clock; INT64_MAX: never. */
    int64_t (*deadline)(const struct front *f);
    /* A slice's owner has answered a call. Every feature sees every answer, and picks by `kind`. */
    void (*answer)(struct front *f, enum cookie_kind kind, const struct owner_answer *answer,
                   struct owner_now now);
    /* Such a call gets no answer. `sent`: the call may have reached the owner. */
    void (*unanswered)(struct front *f, enum cookie_kind kind, uint64_t cookie, bool sent,
                       struct owner_now now);

    /* A shutdown has four steps. First the node refuses new calls, and `stop` ends open streams. */
    void (*stop)(struct front *f);
    /* The node then waits, for a limited time, until no feature holds a call. */
    bool (*idle)(const struct front *f);
    /* Answers the calls that are left. */
    void (*abandon)(struct front *f, struct owner_now now);
    /* Begins no further work. The node then runs all pending timers, and calls `destroy`. */
    void (*close)(struct front *f);
    void (*destroy)(struct front *f);
};

/* The feature must be in the node's list. */
void *feature_state(const struct front *f, const struct feature *feature);

static inline int64_t earlier_ms(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

#endif
