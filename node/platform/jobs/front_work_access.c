/*
 * front_work_access - who may change a cron schedule or an app's queue: the owner, an admin, or
 * a collaborator of the app. The destroy policy says who may cancel any other job.
 */
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/jobs/front_work_parts.h"
#include "node/server/version_gate.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"

bool work_app_owner(const char *queue, char owner[static WORK_NAME_SIZE])
{
    static const char *const prefixes[] = {APP_CRON_QUEUE, APP_RUN_QUEUE};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(prefixes); i++) {
        if (strncmp(queue, prefixes[i], strlen(prefixes[i])) == 0) {
            (void)fly_copy_string(owner, WORK_NAME_SIZE, queue + strlen(prefixes[i]));
            owner[strcspn(owner, ".")] = '\0';
            return true;
        }
    }
    return false;
}

static bool acts_for(struct rpc_call *call, const struct gate_peer *user, const char *owner,
                     const char *what)
{
    if (strcmp(user->subject, owner) == 0 || (user->scopes & TOKEN_SCOPE_ADMIN) != 0) {
        return true;
    }
    front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                    "use the owner's token, or a token with the scope admin",
                    "this %s belongs to %s, and the token belongs to %s", what, owner,
                    user->subject);
    return false;
}

bool work_may_use_queue(const struct front_work *w, struct rpc_call *call,
                        const struct gate_peer *user, const char *queue)
{
    char owner[WORK_NAME_SIZE];

    if (!work_app_owner(queue, owner)) {
        return true;
    }
    const Fly__V1__App *app = apps_find(w->front, owner, strrchr(queue, '.') + 1);
    return (app != NULL && apps_may_change(app, user)) ||
           acts_for(call, user, owner, "app's queue");
}

/* False: refused here, because the nodes would undo the change. */
static bool may_edit_plans(const struct front_work *w, struct rpc_call *call, const char *queue)
{
    const Fly__V1__App *app = work_app_of(w->front, queue);

    if (!schedules_managed(app)) {
        return true;
    }
    front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                    "edit the app's [cron] table and deploy the app",
                    "the schedules of app %s are part of its release", app->name);
    return false;
}

/* Whether another user's command for the same schedule is not committed yet. */
static bool plan_contended(const struct front_work *w, const struct work_command *c)
{
    for (uint32_t i = 0; i < w->fresh; i++) {
        const struct work_slot *slot = &w->slots[i];
        if (slot->call != NULL && slot->slice != 0 &&
            slot->kind == FLY__V1__WORK_KIND__WORK_KIND_PLAN && strcmp(slot->who, c->who) != 0) {
            const Fly__V1__WorkRequest *q = work_request_of(slot->call);
            if (strcmp(q->queue, c->queue) == 0 && strcmp(q->plan, c->plan) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool may_plan(const struct front_work *w, struct rpc_call *call, const struct work *work,
                     const struct gate_peer *user, struct work_command *c)
{
    const uint32_t slot = work_find_keyed(work, user->subject, work_request_of(call));

    if (!work_app_owner(c->queue, c->who) && slot != UINT32_MAX) {
        const struct work_job *plan = work_job_at(work, slot);
        (void)work_read_who(work, plan->data, plan->data_size, c->who);
    }
    if (c->who[0] == '\0') { /* the queue's name has an app's prefix but no user */
        (void)fly_copy_string(c->who, sizeof c->who, user->subject);
    }
    if (plan_contended(w, c)) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_JOURNAL, true,
                        "try again in a moment", "another user is creating this cron schedule");
        return false;
    }
    return acts_for(call, user, c->who, "cron schedule");
}

bool work_authorize(const struct front_work *w, struct rpc_call *call, const struct work *work,
                    const struct gate_peer *user, struct work_command *c)
{
    const Fly__V1__WorkRequest *q = work_request_of(call);
    char owner[WORK_NAME_SIZE];
    uint64_t id = 0;

    if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_GET) {
        return true;
    }
    if (!work_may_use_queue(w, call, user, q->queue)) {
        return false;
    }
    if (work_routed_by_name(q)) {
        return c->type != WORK_PLAN ||
               (may_edit_plans(w, call, q->queue) && may_plan(w, call, work, user, c));
    }
    const struct work_job *job = work_job_at(work, work_find(work, c->number));
    if (job->number == 0) { /* an uncommitted job may get this number, and its owner is unknown */
        work_refuse(call, WORK_NOT_FOUND, vmid_parse(q->id, &id) ? id : 0);
        return false;
    }
    const bool cancels = c->type == WORK_CANCEL;
    if (cancels && front_allows(w->front, CHANGE_JOB_CANCELLERS)) {
        c->type = WORK_CANCEL_BY;
        (void)fly_copy_string(c->who, sizeof c->who, user->subject);
    }
    const char *queue = work_queue_at(work, job->queue)->name;
    if (work_app_owner(queue, owner)) {
        return work_may_use_queue(w, call, user, queue) &&
               (job->place != WORK_PLANNED || may_edit_plans(w, call, queue));
    }
    if (job->place != WORK_PLANNED && !(cancels && front_only_owners_destroy(w->front))) {
        return true;
    }
    (void)work_read_who(work, job->data, job->data_size, owner);
    return acts_for(call, user, owner, job->place == WORK_PLANNED ? "cron schedule" : "job");
}
