/*
 * feature - the role of every node: it stores all app records, and follows which hosts serve. An
 * edge can then route to an app, and a host can keep its replicas, while the coordinator is away.
 */
#include <stdlib.h>

#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/records/local.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/new_volumes.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/records/stored_times.h"
#include "proto/base/check.h"

enum { ABSENCE_POLL_MS = 250 };

static void create(struct front *f)
{
    const struct identity *identity = f->config.identity;
    const struct folder *folder =
        identity != NULL && identity->folder.fd > 0 ? &identity->folder : NULL;
    struct reconciler *r = calloc(1, sizeof *r);

    FLY_CHECK(r != NULL);
    r->f = f;
    r->draft = malloc(sizeof *r->draft);
    FLY_CHECK(r->draft != NULL);
    r->round = 1;
    table_open(&r->table, folder, f->config.tag);
    r->times = times_open(folder);
    *(struct reconciler **)feature_state(f, &app_records_feature) = r;
}

static void tick(struct front *f, struct owner_now now)
{
    struct reconciler *r = reconciler_of(f);

    table_save(&r->table);
    if (r->closed) {
        return;
    }
    members_turn(r, now.boot_ms);
    local_turn(r, now.boot_ms);
    new_volumes_adopt_lost(f);
    if (!f->stopping) {
        times_turn(r->times, now.boot_ms);
    }
}

static int64_t deadline(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);

    if (r->table.handed != r->table.version && r->table.file != NULL) {
        return 0;
    }
    if (!reconciler_is_active(r)) {
        return INT64_MAX;
    }
    int64_t due_ms = times_deadline(r->times);
    for (size_t i = 0; i < r->host_count && r->table.count > 0; i++) {
        if (r->hosts[i].away_since_ms != 0 &&
            r->members_ms - r->hosts[i].away_since_ms < APP_HEAL_MS + 1000) {
            due_ms = earlier_ms(due_ms, r->members_ms + ABSENCE_POLL_MS);
        }
    }
    return due_ms;
}

static void destroy(struct front *f)
{
    struct reconciler *r = reconciler_of(f);

    *(struct reconciler **)feature_state(f, &app_records_feature) = NULL;
    local_close(r);
    table_close(&r->table);
    times_close(r->times);
    free(r->hosts);
    free(r->draft);
    free(r);
}

const struct feature app_records_feature = {
    .state_size = sizeof(struct reconciler *),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .destroy = destroy,
};
