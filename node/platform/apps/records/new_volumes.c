#include "node/platform/apps/records/new_volumes.h"

#include <string.h>

#include "node/ledger/ledger_sync.h"
#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/storage/volume_lookup.h"

/* An unfinished import has only a directory, in which a VM would create an empty volume. */
static bool is_listed(const Fly__V1__VolumesReply *told, const char *name)
{
    for (size_t i = 0; i < told->n_volumes; i++) {
        if (strcmp(told->volumes[i]->name, name) == 0 && told->volumes[i]->size_bytes != 0) {
            return true;
        }
    }
    return false;
}

static const Fly__V1__App *find_user(const struct front *f, const struct volume_key *key)
{
    const struct app_table *table = &reconciler_of(f)->table;

    for (size_t i = 0; i < table->count; i++) {
        const Fly__V1__App *app = table->entries[i]->app;
        if (strcmp(app->owner, key->owner) == 0 && volume_guard_live_user(app, key->name) != NULL) {
            return app;
        }
    }
    return NULL;
}

static void refuse_loss(const struct front *f, struct rpc_call *call, const struct volume_key *key,
                        struct volume_place place)
{
    const Fly__V1__App *app = find_user(f, key);
    char host[FLY_NAME_SIZE];
    struct app_refusal why;

    (void)volume_lookup_host(f, place.record, host);
    if (place.verdict == VOLUME_IS_UNLISTED) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again in a moment",
                        "host %s has not said yet what became of its volume '%s'", host, key->name);
    } else if (place.verdict == VOLUME_HAS_VANISHED) {
        front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "volume '%s' has vanished from the host %s: mount its disk, restore a "
                        "backup, or replace it with `flyrpc volume import`",
                        key->name, host);
    } else if (app != NULL) {
        (void)volume_guard_refuse_loss(app, key->name, &why);
        front_turn_away(call, why.status, why.reason, false, why.hint, "%s", why.text);
    } else {
        front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL,
                        "volume '%s' was lost with its host %s: if it has a backup, run `flyrpc "
                        "backup restore --volume %s`, or start empty after `flyrpc volume remove "
                        "%s`",
                        key->name, host, key->name, key->name);
    }
}

/* `is_pinned`: an app's record keeps the volume on its host, whether or not that answers. */
static bool may_mount(const struct volume_lookup *l, struct rpc_call *call, const char *owner,
                      const char *name, bool is_pinned)
{
    const struct volume_key key = volume_key_of(owner, name);

    if (is_listed(l->told, name)) {
        return true;
    }
    if (!is_pinned && volume_lookup_refuses_absence(l, call, &key)) {
        return false;
    }
    const struct volume_place place = volume_table_find(&l->table, &key);
    if (place.verdict == VOLUME_IS_NEW || place.verdict == VOLUME_IS_AWAY) {
        return true;
    }
    refuse_loss(l->front, call, &key, place);
    return false;
}

bool new_volumes_allow_launch(struct front *f, struct rpc_call *call, const Fly__V1__Workload *w,
                              const Fly__V1__VolumesReply *told)
{
    struct volume_lookup lookup;

    volume_lookup_begin(&lookup, f, told);
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (!may_mount(&lookup, call, w->owner, w->volumes[i]->name, false)) {
            return false;
        }
    }
    return true;
}

bool new_volumes_allow_deploy(struct front *f, struct rpc_call *call, const char *owner,
                              const Fly__V1__App *app, const Fly__V1__AppRollout *rollout,
                              const Fly__V1__VolumesReply *told)
{
    struct volume_lookup lookup;

    volume_lookup_begin(&lookup, f, told);
    for (size_t i = 0; i < rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = rollout->release->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            const bool is_pinned = volume_guard_live_user(app, p->volumes[k]) != NULL;
            if (!may_mount(&lookup, call, owner, p->volumes[k], is_pinned)) {
                return false;
            }
        }
    }
    return true;
}

/* `release` may be NULL. */
static void adopt_release(struct front *f, const char *owner, const Fly__V1__AppRelease *release)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (p->n_volumes == 0 || p->slice == 0 || !volume_lookup_is_removed(f, p->slice)) {
            continue;
        }
        for (size_t k = 0; k < p->n_volumes; k++) {
            const struct volume_key key = volume_key_of(owner, p->volumes[k]);
            volume_table_adopt(front_ledger(f), p->slice, &key);
        }
    }
}

void new_volumes_adopt_lost(struct front *f)
{
    struct reconciler *r = reconciler_of(f);
    const uint64_t versions = r->table.version + r->members_version +
                              ledger_kind_version(front_ledger(f), LEDGER_PEER_GONE) + 1;

    if (r->adopted == versions) {
        return;
    }
    r->adopted = versions;
    for (size_t i = 0; i < r->table.count; i++) {
        const Fly__V1__App *app = r->table.entries[i]->app;
        adopt_release(f, app->owner, app->current);
        adopt_release(f, app->owner, app->trashed != NULL ? app->trashed->release : NULL);
    }
}
