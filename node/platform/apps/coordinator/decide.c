#include "node/platform/apps/coordinator/decide.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/host/schedules.h"
#include "node/platform/apps/records/app_names.h"
#include "node/platform/apps/records/apps.h"
#include "proto/model/app/app_life.h"

void decide_name_taken(const struct reconciler *r, const char *name, const char *owner,
                       char out[static APP_TEXT_SIZE])
{
    const struct app_table *t = &r->table;
    const struct names *names = r->f->config.platform->names;
    const char *other = ingress_other(r->f->config.platform->ingress, name, owner);
    struct index_cursor cursor = names_find(names, name);

    (void)snprintf(out, APP_TEXT_SIZE, "%s", other != NULL ? other : "");
    /* A VM that serves nothing under the name does not keep an app in the trash. */
    const bool is_kept = other == NULL && app_name_is_kept(apps_find(r->f, owner, name));
    for (const struct named_vm *vm; !is_kept && (vm = names_next(names, name, &cursor)) != NULL;) {
        const struct app_entry *entry = table_find(t, name, vm->subject);
        /* the last replicas of a destroyed app do not hold its name, unless they still serve */
        if (strcmp(vm->subject, owner) != 0 &&
            (entry == NULL || entry->app->unmanaged || other != NULL)) {
            (void)snprintf(out, APP_TEXT_SIZE, "a VM of the user %s", vm->subject);
        }
    }
    const char *keeper = app_name_keeper(r->f, name, owner);
    if (keeper != NULL) {
        (void)snprintf(out, APP_TEXT_SIZE, APP_NAME_KEPT_FORMAT, keeper);
    }
    /* After 0.16.0 or a restore, several users may have values under one name. The first who
     * creates or deploys the app gets the name. */
    const Fly__V1__App *own = apps_find(r->f, owner, name);
    const bool has_claim = is_kept || app_holds_name(own);
    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        const bool prevails = app_is_listed(own) ? app_has_release(app) : app_is_listed(app);
        if ((has_claim ? prevails : app_holds_name(app)) && strcmp(app->owner, owner) != 0) {
            (void)snprintf(out, APP_TEXT_SIZE, "an app of the user %s", app->owner);
        }
    }
}

static bool removes_replicas(const Fly__V1__App *app, const Fly__V1__ChangeAppRequest *q)
{
    for (size_t i = 0; app->current != NULL && i < q->n_counts; i++) {
        const Fly__V1__AppProcess *p = q->counts[i]->process[0] != '\0'
                                           ? app_process_named(app->current, q->counts[i]->process)
                                           : app->current->processes[0];
        if (p != NULL && q->counts[i]->count < p->count) {
            return true;
        }
    }
    return q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY && app->n_slots > 0;
}

/* A volume of `p` that no process of `release` has; NULL: there is none. */
static const char *added_volume(const Fly__V1__AppProcess *p, const Fly__V1__AppRelease *release)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        bool known = false;
        for (size_t k = 0; release != NULL && k < release->n_processes; k++) {
            const Fly__V1__AppProcess *old = release->processes[k];
            known = known || app_names_include(old->volumes, old->n_volumes, p->volumes[i]);
        }
        if (!known) {
            return p->volumes[i];
        }
    }
    return NULL;
}

/* Apps.Stage trusts the record's volumes, so a collaborator must not extend them. */
static bool may_deploy(const Fly__V1__App *app, const struct decision *decision,
                       struct app_refusal *why)
{
    const Fly__V1__AppRollout *rollout = decision->request->rollout;
    const bool guest = (decision->user->scopes & TOKEN_SCOPE_ADMIN) == 0 &&
                       strcmp(decision->user->subject, app->owner) != 0 &&
                       app_has_collaborator(app, decision->user->subject);
    struct fly_error error;

    for (size_t i = 0; guest && i <= rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p =
            i < rollout->release->n_processes ? rollout->release->processes[i] : rollout->command;
        const char *name = p != NULL ? added_volume(p, app->current) : NULL;
        if (name != NULL) {
            return app_refuse(why, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                              "ask the app's owner or an admin to deploy it once",
                              "a collaborator cannot add the volume %s to %s", name, app->name);
        }
    }
    return schedules_check(app->owner, app->name, rollout->release, &error) == FLY_OK ||
           app_refuse(why, error.status, FLY__V1__REASON__REASON_INVALID_SPEC, NULL, "%s",
                      error.text);
}

static bool may_change(const Fly__V1__App *app, const struct decision *decision,
                       struct app_refusal *why)
{
    const Fly__V1__ChangeAppRequest *q = decision->request;

    if (!q->dry_run && app_has_change(app, q->id)) {
        return true;
    }
    if (removes_replicas(app, q) && (decision->user->scopes & TOKEN_SCOPE_DESTROY) == 0) {
        return app_refuse(why, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, NULL,
                          "token lacks scope destroy, which is needed to remove the old replicas");
    }
    return q->change != FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY || may_deploy(app, decision, why);
}

/* It follows app_change, so that only a permitted caller learns about the owner's other apps. */
static bool spares_volumes(const struct app_draft *d, const struct app_view *view,
                           const struct decision *decision, struct app_refusal *why)
{
    const Fly__V1__ChangeAppRequest *q = decision->request;

    return q->change != FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY || !d->changed ||
           (volume_guard_losses(view, &d->app, q, why) &&
            volume_guard_sharing(&decision->records, &d->app, q, why));
}

static Fly__V1__AppHost *host_message(const Fly__V1__App *app, const struct app_host *host,
                                      const struct app_planned *planned, struct pool *pool)
{
    const Fly__V1__AppRelease *release = app_target(app);
    Fly__V1__AppHost *one = pool_message(pool, &fly__v1__app_host__descriptor);

    one->slice = host->slice;
    one->machine = host->up->machine;
    one->region = host->up->region;
    for (size_t i = 0; i < planned->count; i++) {
        one->planned = one->planned || planned->slices[i] == host->slice;
    }
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        one->required = one->required || release->processes[i]->slice == host->slice;
    }
    return one;
}

enum { STAGING_RANKS = 5 };

static int staging_rank(const Fly__V1__App *app, const Fly__V1__AppHost *host)
{
    const bool in_region =
        app_target(app) == NULL ||
        place_region_rank(app_target(app)->region, host->region) != PLACE_NO_REGION;

    return host->required  ? 0
           : host->planned ? 1
           : !in_region    ? 4
                           : 3 - app_is_keeper(app, host->slice);
}

static Fly__V1__ChangeAppReply *make_reply(const Fly__V1__App *app, const struct app_view *v,
                                           const struct app_planned *planned)
{
    Fly__V1__ChangeAppReply reply = FLY__V1__CHANGE_APP_REPLY__INIT;
    struct pool pool = {0};

    reply.app = (Fly__V1__App *)(uintptr_t)app;
    reply.hosts = pool_take(&pool, v->host_count, sizeof(void *));
    reply.unreachable = pool_take(&pool, v->host_count, sizeof(void *));
    for (int rank = 0; rank < STAGING_RANKS; rank++) {
        for (size_t i = 0; i < v->host_count; i++) {
            const struct app_host *host = &v->hosts[i];
            Fly__V1__AppHost *one =
                host->up != NULL ? host_message(app, host, planned, &pool) : NULL;
            if (one != NULL && staging_rank(app, one) == rank) {
                reply.hosts[reply.n_hosts++] = one;
            } else if (one == NULL && rank == 0 && !host->forgotten) {
                reply.unreachable[reply.n_unreachable++] = pool_text(&pool, host->name);
            }
        }
    }
    Fly__V1__ChangeAppReply *copy = message_copy(&reply.base);
    pool_free(&pool);
    return copy;
}

Fly__V1__ChangeAppReply *decide(struct reconciler *r, const struct app_view *view,
                                const struct decision *decision, struct refusal *refusal)
{
    static struct app_planned planned; /* the loop's thread only */
    static char name_taken[APP_TEXT_SIZE];
    const Fly__V1__App *app = &r->draft->app;
    const struct gate_peer *user = decision->user;
    const struct app_caller caller = {
        .subject = user->subject,
        .token = user->id,
        .region = user->region,
        .admin = (user->scopes & TOKEN_SCOPE_ADMIN) != 0,
        .name_taken = name_taken,
        .quota = {decision->quota.vms, decision->quota.millicores, decision->quota.memory_bytes},
        .used = {decision->used.vms, decision->used.millicores, decision->used.memory_bytes}};
    struct app_refusal why;

    decide_name_taken(r, app->name, app->owner, name_taken);
    if (may_change(app, decision, &why) &&
        r->standby->may_change(r->f, app, decision->request, &why) &&
        app_change(r->draft, view, decision->request, &caller, &planned, &why) &&
        spares_volumes(r->draft, view, decision, &why)) {
        return make_reply(app, view, &planned);
    }
    refusal_set(refusal, why.status, why.reason, why.retryable, why.hint, "%s", why.text);
    refusal->advice = why.advice;
    refusal->cause = why.cause;
    return NULL;
}
