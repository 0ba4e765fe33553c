#include "node/server/steps.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

struct steps {
    pthread_mutex_t lock;
    uint64_t count; /* in all */
    struct step_taken taken[STEPS_MAX];
    uint64_t about_count;
    struct about {
        uint64_t vm;
        uint8_t trace_id[16];
    } about[STEPS_MAX];
};

struct steps *steps_create(void)
{
    struct steps *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL && pthread_mutex_init(&s->lock, NULL) == 0);
    return s;
}

void steps_destroy(struct steps *s)
{
    if (s != NULL) {
        (void)pthread_mutex_destroy(&s->lock);
        free(s);
    }
}

void steps_put(struct steps *s, const struct step_taken *step)
{
    if (!frame_trace_present(&step->trace)) {
        return;
    }
    FLY_CHECK(pthread_mutex_lock(&s->lock) == 0);
    s->taken[s->count++ % STEPS_MAX] = *step;
    FLY_CHECK(pthread_mutex_unlock(&s->lock) == 0);
}

size_t steps_find(struct steps *s, const uint8_t trace_id[static 16], struct step_taken *out)
{
    size_t found = 0;

    FLY_CHECK(pthread_mutex_lock(&s->lock) == 0);
    uint64_t from = s->count > STEPS_MAX ? s->count - STEPS_MAX : 0;
    for (uint64_t i = from; i < s->count && found < STEPS_FOUND_MAX; i++) {
        const struct step_taken *step = &s->taken[i % STEPS_MAX];
        if (memcmp(step->trace.trace_id, trace_id, sizeof step->trace.trace_id) == 0) {
            out[found++] = *step;
        }
    }
    FLY_CHECK(pthread_mutex_unlock(&s->lock) == 0);
    return found;
}

void steps_put_vm(struct steps *s, const struct frame_trace *trace, uint64_t vm)
{
    if (frame_trace_present(trace)) {
        struct about *about = &s->about[s->about_count++ % STEPS_MAX];
        about->vm = vm;
        memcpy(about->trace_id, trace->trace_id, sizeof about->trace_id);
    }
}

size_t steps_find_vm(const struct steps *s, uint64_t vm, uint8_t (*out)[16])
{
    const uint64_t from = s->about_count > STEPS_MAX ? s->about_count - STEPS_MAX : 0;
    size_t found = 0;

    for (uint64_t i = s->about_count; i > from && found < STEPS_TRACES_MAX; i--) {
        const struct about *about = &s->about[(i - 1) % STEPS_MAX];
        if (about->vm == vm) {
            memcpy(out[found++], about->trace_id, sizeof about->trace_id);
        }
    }
    return found;
}
