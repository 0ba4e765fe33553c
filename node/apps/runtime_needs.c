#include "node/apps/runtime_needs.h"

#include <stdlib.h>
#include <string.h>

#include "node/apps/apps.h"
#include "node/apps/core/decide/host.h"
#include "node/apps/feature_state.h"
#include "node/runtime/agent/programs.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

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
    struct runtime_need *list; /* oldest first */
    size_t count;
    uint32_t missing;
    int64_t look_ms; /* when `missing` is observed again */
};

void runtime_needs_create(struct front *f)
{
    apps_state(f)->runtime_needs = calloc(1, sizeof(struct runtime_needs));
    FLY_CHECK(apps_state(f)->runtime_needs != NULL);
}

void runtime_needs_destroy(struct front *f)
{
    if (apps_state(f)->runtime_needs != NULL) {
        free(apps_state(f)->runtime_needs->list);
        free(apps_state(f)->runtime_needs);
    }
}

static bool is_of(const struct runtime_need *need, const char *owner, const char *app)
{
    return strcmp(need->app, app) == 0 && strcmp(need->owner, owner) == 0;
}

static bool is_in_record(const struct front *f, const struct runtime_need *need)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const Fly__V1__App *app = apps_find(f, need->owner, need->app);
    const size_t count = app != NULL ? app_all_processes(app, all) : 0;

    for (size_t i = 0; i < count; i++) {
        if (strcmp(all[i]->digest, need->digest) == 0) {
            return true;
        }
    }
    return false;
}

void runtime_needs_note(struct front *f, const struct release_result *stored)
{
    struct runtime_needs *needs = apps_state(f)->runtime_needs;
    const Fly__V1__Workload *w = stored->workload;
    struct runtime_need added = {.runtimes = stored->runtimes, .noted_ms = fly_clock_boot_ms()};
    size_t kept = 0;

    if (stored->runtimes == 0) {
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
        if (!is_same && (is_recent || is_in_record(f, need))) {
            memmove(&needs->list[kept++], need, sizeof *need);
        }
    }
    needs->list = reallocarray(needs->list, kept + 1, sizeof added);
    FLY_CHECK(needs->list != NULL);
    needs->list[kept] = added;
    needs->count = kept + 1;
}

const char *runtime_needs_next_owner(const struct front *f, const char *name, size_t *cursor)
{
    const struct runtime_needs *needs = apps_state(f)->runtime_needs;

    while (*cursor < needs->count) {
        const struct runtime_need *need = &needs->list[(*cursor)++];
        if (strcmp(need->app, name) == 0) {
            return need->owner;
        }
    }
    return NULL;
}

void runtime_needs_report(const struct front *f, struct pool *pool, Fly__V1__AppReport *report)
{
    const struct runtime_needs *needs = apps_state(f)->runtime_needs;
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

void runtime_needs_report_host(const struct front *f, struct pool *pool,
                               Fly__V1__AppHostReport *host)
{
    struct runtime_needs *needs = apps_state(f)->runtime_needs;
    const int64_t now_ms = fly_clock_boot_ms();

    if (now_ms >= needs->look_ms) {
        needs->missing = programs_missing_runtimes();
        needs->look_ms = now_ms + LOOK_MS;
    }
    host->missing_runtimes = (char **)pool_take(pool, RUNTIMES_COUNT, sizeof(char *));
    host->n_missing_runtimes = runtimes_list(needs->missing, host->missing_runtimes);
}
