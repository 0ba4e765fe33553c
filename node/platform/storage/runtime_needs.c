#include "node/platform/storage/runtime_needs.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/agent/programs.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/placement.h"

enum {
    LOOK_MS = 2000,
    STAGED_MS = 3600000, /* a staged workload has this long to appear in its app's record */
    STAGED_MAX = 4096,
};

struct runtime_need {
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
    char digest[FLY_LABELS_SIZE];
    uint32_t runtimes;
    int64_t noted_ms;
};

struct runtime_needs {
    const struct front *front;
    runtime_needs_in_use *in_use;
    struct runtime_need *list; /* oldest first */
    size_t count;
    uint32_t missing;
    int64_t look_ms; /* when `missing` is observed again */
};

struct runtime_needs *runtime_needs_create(const struct front *f, runtime_needs_in_use *in_use)
{
    struct runtime_needs *needs = calloc(1, sizeof *needs);

    FLY_CHECK(needs != NULL);
    needs->front = f;
    needs->in_use = in_use;
    return needs;
}

void runtime_needs_destroy(struct runtime_needs *needs)
{
    if (needs != NULL) {
        free(needs->list);
        free(needs);
    }
}

static bool is_of(const struct runtime_need *need, const char *owner, const char *app)
{
    return strcmp(need->app, app) == 0 && strcmp(need->owner, owner) == 0;
}

void runtime_needs_note(struct runtime_needs *needs, const struct release_result *stored)
{
    const Fly__V1__Workload *w = stored->workload;
    struct runtime_need added = {.runtimes = stored->runtimes, .noted_ms = fly_clock_boot_ms()};
    size_t kept = 0;

    if (added.runtimes == 0) {
        return;
    }
    (void)fly_copy_string(added.owner, sizeof added.owner, w->owner);
    (void)fly_copy_string(added.app, sizeof added.app, w->release->app);
    (void)fly_copy_string(added.digest, sizeof added.digest, w->release->digest);
    for (size_t i = 0; i < needs->count; i++) {
        const struct runtime_need *need = &needs->list[i];
        const bool is_same =
            is_of(need, added.owner, added.app) && strcmp(need->digest, added.digest) == 0;
        const bool is_recent =
            added.noted_ms - need->noted_ms < STAGED_MS && needs->count - i < STAGED_MAX;
        if (!is_same &&
            (is_recent || needs->in_use(needs->front, need->owner, need->app, need->digest))) {
            memmove(&needs->list[kept++], need, sizeof *need);
        }
    }
    needs->list = reallocarray(needs->list, kept + 1, sizeof added);
    FLY_CHECK(needs->list != NULL);
    needs->list[kept] = added;
    needs->count = kept + 1;
}

const char *runtime_needs_next_owner(const struct runtime_needs *needs, const char *name,
                                     size_t *cursor)
{
    while (*cursor < needs->count) {
        const struct runtime_need *need = &needs->list[(*cursor)++];
        if (strcmp(need->app, name) == 0) {
            return need->owner;
        }
    }
    return NULL;
}

void runtime_needs_report(const struct runtime_needs *needs, struct pool *pool,
                          Fly__V1__AppReport *report)
{
    size_t count = 0;

    for (size_t i = 0; i < needs->count; i++) {
        if (is_of(&needs->list[i], report->owner, report->name)) {
            count++;
        }
    }
    report->runtimes = (Fly__V1__AppRuntimes **)pool_take(pool, count, sizeof(void *));
    for (size_t i = 0; report->n_runtimes < count; i++) {
        const struct runtime_need *need = &needs->list[i];
        if (is_of(need, report->owner, report->name)) {
            Fly__V1__AppRuntimes *one = pool_message(pool, &fly__v1__app_runtimes__descriptor);
            one->digest = pool_text(pool, need->digest);
            one->programs = (char **)pool_take(pool, RUNTIMES_COUNT, sizeof(char *));
            one->n_programs = runtimes_list(need->runtimes, one->programs);
            report->runtimes[report->n_runtimes++] = one;
        }
    }
}

void runtime_needs_report_host(struct runtime_needs *needs, struct pool *pool,
                               Fly__V1__AppHostReport *host)
{
    const int64_t now_ms = fly_clock_boot_ms();

    if (now_ms >= needs->look_ms) {
        needs->missing = programs_missing_runtimes();
        needs->look_ms = now_ms + LOOK_MS;
    }
    host->missing_runtimes = (char **)pool_take(pool, RUNTIMES_COUNT, sizeof(char *));
    host->n_missing_runtimes = runtimes_list(needs->missing, host->missing_runtimes);
}
