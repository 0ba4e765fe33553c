#include "node/loop/front.h"

#include <sodium.h>
#include <stdlib.h>

#include "node/loop/features.h"
#include "node/server/front_timers.h"
#include "node/server/handler.h"
#include "node/server/open_calls.h"
#include "node/server/steps.h"
#include "proto/base/check.h"

static size_t feature_count(const struct front *f)
{
    size_t count = 0;

    while (f->features[count] != NULL) {
        count++;
    }
    return count;
}

/* --- what became of the calls to owners --- */

static void on_answer(void *user, const struct owner_answer *answer, struct owner_now now)
{
    struct front *f = user;
    const enum cookie_kind kind = cookie_decode(answer->cookie).kind;

    for (size_t i = 0; f->features[i] != NULL; i++) {
        if (f->features[i]->answer != NULL) {
            f->features[i]->answer(f, kind, answer, now);
        }
    }
}

static void on_unanswered(struct front *f, uint64_t cookie, bool sent, struct owner_now now)
{
    const enum cookie_kind kind = cookie_decode(cookie).kind;

    for (size_t i = 0; f->features[i] != NULL; i++) {
        if (f->features[i]->unanswered != NULL) {
            f->features[i]->unanswered(f, kind, cookie, sent, now);
        }
    }
}

static void on_not_sent(void *user, uint64_t cookie, struct owner_now now)
{
    on_unanswered(user, cookie, false, now);
}

static void on_lost(void *user, uint64_t cookie, struct owner_now now)
{
    on_unanswered(user, cookie, true, now);
}

/* --- its life --- */

struct front *front_create(const struct front_config *config)
{
    struct front *f = calloc(1, sizeof *f);
    const struct router_hooks hooks = {
        .answer = on_answer, .not_sent = on_not_sent, .lost = on_lost};
    uint64_t seed = 0;

    FLY_CHECK(f != NULL);
    f->config = *config;
    f->steps = steps_create();
    randombytes_buf(&seed, sizeof seed);
    fly_rng_seed(&f->rng, seed);
    router_listen(config->router, &hooks, f);
    fly_list_init(&f->timers);
    f->directs = front_slots_make(COOKIE_DESTROY, FRONT_DIRECTS_MAX);
    f->served = front_slots_make(COOKIE_SERVED, FRONT_SERVED_MAX);
    f->open_calls = open_calls_create();

    f->features = node_features;
    f->states = (void **)calloc(feature_count(f) + 1, sizeof *f->states);
    FLY_CHECK(f->states != NULL);
    for (size_t i = 0; f->features[i] != NULL; i++) {
        f->states[i] = calloc(1, f->features[i]->state_size + 1);
        FLY_CHECK(f->states[i] != NULL);
    }
    for (size_t i = 0; f->features[i] != NULL; i++) {
        if (f->features[i]->create != NULL) {
            f->features[i]->create(f);
        }
    }
    return f;
}

void front_destroy(struct front *f)
{
    if (f == NULL) {
        return;
    }
    for (size_t i = feature_count(f); i-- > 0;) {
        if (f->features[i]->close != NULL) {
            f->features[i]->close(f);
        }
    }
    front_timers_flush(f);
    FLY_CHECK(front_idle(f));
    open_calls_destroy(f->open_calls);
    for (size_t i = feature_count(f); i-- > 0;) {
        if (f->features[i]->destroy != NULL) {
            f->features[i]->destroy(f);
        }
    }
    for (size_t i = 0; f->features[i] != NULL; i++) {
        sodium_memzero(f->states[i], f->features[i]->state_size);
        free(f->states[i]);
    }
    free((void *)f->states);
    steps_destroy(f->steps);
    free(f->directs.slots);
    free(f->served.slots);
    sodium_memzero(f, sizeof *f);
    free(f);
}

void front_attach(struct front *f, struct host *host)
{
    f->host = host;
    router_attach(f->config.router, f->config.tag, host);
}

bool front_idle(const struct front *f)
{
    for (size_t i = 0; f->features[i] != NULL; i++) {
        if (f->features[i]->idle != NULL && !f->features[i]->idle(f)) {
            return false;
        }
    }
    return true;
}

int64_t front_deadline(const struct front *f)
{
    int64_t due_ms = INT64_MAX;

    for (size_t i = 0; f->features[i] != NULL; i++) {
        if (f->features[i]->deadline != NULL) {
            due_ms = earlier_ms(due_ms, f->features[i]->deadline(f));
        }
    }
    return due_ms;
}

void front_tick(struct front *f, struct owner_now now)
{
    for (size_t i = 0; f->features[i] != NULL; i++) {
        if (f->features[i]->tick != NULL) {
            f->features[i]->tick(f, now);
        }
    }
}

void front_listens(struct front *f, const char *url)
{
    f->own_url = url;
}

void front_open(struct front *f)
{
    f->open = true;
}

void front_stop(struct front *f)
{
    f->stopping = true;
    open_calls_close(f->open_calls);
    for (size_t i = 0; f->features[i] != NULL; i++) {
        if (f->features[i]->stop != NULL) {
            f->features[i]->stop(f);
        }
    }
}

void front_abandon(struct front *f, struct owner_now now)
{
    open_calls_close(f->open_calls);
    for (size_t i = feature_count(f); i-- > 0;) {
        if (f->features[i]->abandon != NULL) {
            f->features[i]->abandon(f, now);
        }
    }
}
