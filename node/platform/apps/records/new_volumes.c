#include "node/platform/apps/records/new_volumes.h"

#include <stdio.h>
#include <string.h>

#include "node/ledger/ledger_sync.h"
#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/storage/storage.h"
#include "node/slice/publish.h"

static bool is_listed(const Fly__V1__VolumesReply *told, const char *name)
{
    for (size_t i = 0; i < told->n_volumes; i++) {
        if (strcmp(told->volumes[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Any VM could otherwise create the volume, which its app would then take for its own. */
static bool is_not_lost(struct front *f, struct rpc_call *call, const char *owner, const char *name)
{
    const struct reconciler *r = reconciler_of(f);
    struct app_refusal why;

    for (size_t i = 0; i < r->table.count; i++) {
        const Fly__V1__App *app = r->table.entries[i]->app;
        const Fly__V1__AppProcess *p =
            strcmp(app->owner, owner) == 0 ? volume_guard_live_user(app, name) : NULL;
        if (p != NULL && p->slice != 0 && members_is_forgotten(r, p->slice)) {
            (void)volume_guard_refuse_loss(app, name, &why);
            front_turn_away(call, why.status, why.reason, false, why.hint, "%s", why.text);
            return false;
        }
    }
    return true;
}

static bool all_hosts_answered(const struct front *f, struct rpc_call *call, const char *name,
                               const Fly__V1__VolumesReply *told)
{
    uint32_t slices[STREAMS_MAX];
    char host[FLY_NAME_SIZE];
    char hint[REFUSAL_TEXT_SIZE];
    const bool is_silent = told->n_unreachable > 0;

    if (!is_silent && front_volumes_unasked(f, slices) == 0) {
        return true;
    }
    (void)snprintf(hint, sizeof hint,
                   "start or remove the host; for a new, empty volume, run `tar -c -T /dev/null | "
                   "flyrpc volume import %s%s`",
                   name, is_silent ? " --machine NAME" : "");
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, hint,
                    "host %s is %s and may have volume '%s'",
                    is_silent ? told->unreachable[0] : front_host_name(f, slices[0], host),
                    is_silent ? "unreachable" : "not running", name);
    return false;
}

static bool has_lost_a_host(struct front *f)
{
    const struct seen *seen = f->config.seen;

    for (uint32_t i = 0; seen != NULL && i < seen_count(seen); i++) {
        const uint32_t slice = seen_at(seen, i)->tag;
        if (members_is_forgotten(reconciler_of(f), slice) &&
            !publish_never_hosted(front_ledger(f), slice)) {
            return true;
        }
    }
    return false;
}

/* For a volume that may have had data, while no record says on which host. */
static bool no_host_took_it(struct front *f, struct rpc_call *call, const char *name)
{
    if (!has_lost_a_host(f)) {
        return true;
    }
    front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                    NULL,
                    "no host has volume '%s', which may have been lost with its host: restore it, "
                    "or start empty with `tar -c -T /dev/null | flyrpc volume import %s`",
                    name, name);
    return false;
}

bool new_volumes_allow_launch(struct front *f, struct rpc_call *call, const Fly__V1__Workload *w,
                              const Fly__V1__VolumesReply *told)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *v = w->volumes[i];
        /* A one-off command mounts an app's volumes, of which the app's record knows. */
        const bool is_of_app = v->shared || v->concurrent;
        if (!is_listed(told, v->name) && !(is_not_lost(f, call, w->owner, v->name) &&
                                           all_hosts_answered(f, call, v->name, told) &&
                                           (is_of_app || no_host_took_it(f, call, v->name)))) {
            return false;
        }
    }
    return true;
}

/* A release that returns had data in its volumes. */
static bool may_return_without(struct front *f, struct rpc_call *call,
                               const Fly__V1__AppRollout *rollout, const char *name)
{
    return (rollout->purpose != FLY__V1__APP_PURPOSE__APP_PURPOSE_ROLLBACK &&
            rollout->purpose != FLY__V1__APP_PURPOSE__APP_PURPOSE_TRASH_RESTORE) ||
           no_host_took_it(f, call, name);
}

bool new_volumes_allow_deploy(struct front *f, struct rpc_call *call, const char *owner,
                              const Fly__V1__App *app, const Fly__V1__AppRollout *rollout,
                              const Fly__V1__VolumesReply *told)
{
    for (size_t i = 0; i < rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = rollout->release->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            const char *name = p->volumes[k];
            if (is_listed(told, name)) {
                continue;
            }
            /* The record keeps a mounted volume on its host, whether or not that answers. */
            const bool is_added = volume_guard_live_user(app, name) == NULL;
            if (!is_not_lost(f, call, owner, name) ||
                (is_added && !(all_hosts_answered(f, call, name, told) &&
                               may_return_without(f, call, rollout, name)))) {
                return false;
            }
        }
    }
    return true;
}
