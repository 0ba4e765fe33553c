#include "node/platform/apps/core/decide/change.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/access/ledger.h"
#include "node/platform/apps/core/access/name_hold.h"
#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/decide/change_parts.h"
#include "node/platform/apps/core/decide/change_protect.h"
#include "node/platform/apps/core/decide/change_standby.h"
#include "node/platform/apps/core/decide/end_time.h"
#include "node/platform/apps/core/decide/rollout.h"
#include "node/platform/apps/core/services/stop_order.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "proto/model/app/app_life.h"
#include "proto/model/cause.h"

static Fly__V1__AppEvent *note(const struct change *c, Fly__V1__AppEventKind kind, const char *text)
{
    return draft_event(c->d, kind, c->v->wall_ms, c->caller->subject, "%s", text);
}

static bool cancel(const struct change *c)
{
    char cause[APP_TEXT_SIZE];

    if (c->d->app.rollout == NULL || (c->q->number != 0 && c->q->number != c->d->next.pb.number)) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                          "the rollout has already ended");
    }
    (void)snprintf(cause, sizeof cause, "%s cancelled the rollout", c->caller->subject);
    rollout_fail(c->d, c->v, FLY__V1__APP_FAILURE__APP_FAILURE_CANCELLED, "", cause);
    return true;
}

/* A host whose trash would drop what the app leaves; NULL: there is none. Any host that stores the
 * release can keep the app, but only a replica's own host can keep the files that it has written.
 */
static const struct app_host *find_full_trash(const struct change *c)
{
    const Fly__V1__App *app = &c->d->app;
    const struct app_host *full = NULL;
    bool is_kept = false;

    for (size_t i = 0; i < c->v->host_count; i++) {
        const struct app_host *host = &c->v->hosts[i];
        const bool runs = app_slots(app, NULL, host->slice, SLOTS_RUNNING) > 0;
        if (host->up == NULL || !(runs || app_is_keeper(app, host->slice))) {
            continue;
        }
        if (host->up->trash_is_full && runs) {
            return host;
        }
        full = host->up->trash_is_full ? host : full;
        is_kept = is_kept || !host->up->trash_is_full;
    }
    return is_kept ? NULL : full;
}

static bool destroy(const struct change *c)
{
    Fly__V1__App *app = &c->d->app;
    const bool existed = app_has_release(app);
    const bool fills_trash = existed || app_is_pending(app);
    const bool keeps_name = app_holds_name(app) && !c->q->purge;
    const struct app_host *full = fills_trash && !c->q->purge ? find_full_trash(c) : NULL;

    if (full != NULL) {
        (void)app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                         "free disk space there, or delete the app permanently with --purge",
                         "%s was not destroyed: host %s has too little disk space to keep it in "
                         "its trash",
                         app->name, full->name);
        c->refusal->cause = CAUSE(NO_SPACE);
        return false;
    }
    if (existed) {
        app->ending = app->current != NULL ? app->current : app->rollout->release;
    }
    draft_set_current(c->d, NULL);
    draft_set_rollout(c->d, NULL);
    stop_order_begin(c->d, c->v);
    standbys_end(c->d);
    app->generation++;
    app->destroyed_ms = app_end_time_ms(app, c->v->wall_ms);
    if (fills_trash) {
        name_hold_add(c->d, keeps_name ? app->destroyed_ms : 0);
    }
    app->last_number = 0;
    app->stopped = app->unmanaged = app->public_ports = app->created = false;
    app->follow = NULL;
    app->preset = NULL;
    app->build_log.len = 0;
    app->first_limits = NULL;
    app->n_restarts = app->n_snapshots = 0;
    app->n_slots = app->n_keepers = app->n_discarded = app->n_collaborators = 0;
    (void)note(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED, "destroyed the app");
    return true;
}

static bool free_name(const struct change *c)
{
    name_hold_remove(c->d, c->q->trashed_ms);
    return true;
}

static bool collaborators(const struct change *c)
{
    Fly__V1__App *app = &c->d->app;
    char text[APP_TEXT_SIZE] = "changed the collaborators:";

    if (!app_holds_name(app) && !change_may_number(c, app->last_number + 1)) {
        return false; /* with a collaborator, the app would hold its name */
    }
    app->unmanaged = app->unmanaged && app_has_release(app);
    for (size_t i = 0; i < c->q->n_remove; i++) {
        for (size_t k = app->n_collaborators; k-- > 0;) {
            if (strcmp(app->collaborators[k], c->q->remove[i]) == 0) {
                app->n_collaborators--;
                memmove(&app->collaborators[k], &app->collaborators[k + 1],
                        (app->n_collaborators - k) * sizeof(void *));
            }
        }
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), " -%s", c->q->remove[i]);
    }
    for (size_t i = 0; i < c->q->n_add; i++) {
        if (app_has_collaborator(app, c->q->add[i])) {
            continue;
        }
        if (app->n_collaborators == APP_COLLABORATORS_MAX) {
            return app_refuse(c->refusal, FLY_INVALID_ARGUMENT,
                              FLY__V1__REASON__REASON_INVALID_SPEC, NULL,
                              "an app is limited to %d collaborators", APP_COLLABORATORS_MAX);
        }
        app->collaborators[app->n_collaborators++] = c->q->add[i];
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), " +%s", c->q->add[i]);
    }
    for (size_t i = 0; i < c->q->n_remove && app->follow != NULL; i++) {
        app->follow = strcmp(app->follow->by, c->q->remove[i]) == 0 ? NULL : app->follow;
    }
    (void)note(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, text);
    return true;
}

static bool is_follow_progress(const Fly__V1__ChangeAppRequest *q)
{
    return q->change == FLY__V1__APP_CHANGE__APP_CHANGE_FOLLOW && q->follow != NULL &&
           q->follow->since_ms != 0;
}

bool app_change_is_step(const Fly__V1__ChangeAppRequest *q)
{
    return is_follow_progress(q) || q->change == FLY__V1__APP_CHANGE__APP_CHANGE_SUMMARY ||
           q->change == FLY__V1__APP_CHANGE__APP_CHANGE_REPORT_FAILURE ||
           q->change == FLY__V1__APP_CHANGE__APP_CHANGE_CONFIRM_FAILURE ||
           q->change == FLY__V1__APP_CHANGE__APP_CHANGE_FREE_NAME;
}

static bool follow(const struct change *c)
{
    struct app_draft *d = c->d;
    const Fly__V1__AppFollow *old = d->app.follow;
    const Fly__V1__AppFollow *given = c->q->follow;
    char text[APP_TEXT_SIZE];

    if (given == NULL) {
        d->app.follow = NULL;
        (void)note(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, "stopped following a branch");
        return true;
    }
    if (!is_follow_progress(c->q)) {
        /* following another branch keeps the webhook's secret */
        const uint64_t salt = old != NULL ? old->hook_salt : c->q->id;
        d->follow = *given;
        d->follow.hook_salt = salt;
        d->follow.by = (char *)(uintptr_t)c->caller->subject;
        d->follow.token = (char *)(uintptr_t)c->caller->token;
        d->follow.region = (char *)(uintptr_t)c->caller->region;
        d->follow.since_ms = c->v->wall_ms;
        (void)snprintf(text, sizeof text, "began to follow %s%s",
                       given->branch[0] != '\0' ? "the branch " : "the default branch",
                       given->branch);
        (void)note(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, text);
    } else if (old != NULL && old->since_ms == given->since_ms &&
               strcmp(old->by, c->caller->subject) == 0) {
        d->follow = *old;
        d->follow.commit = given->commit;
        d->follow.waiting_commit = given->waiting_commit;
        d->follow.failure = given->failure;
        d->changed = true;
    } else {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                          "%s no longer follows that branch", d->app.name);
    }
    d->follow.failure_kind = given->failure_kind;
    d->app.follow = &d->follow;
    return true;
}

static bool rotate_hook(const struct change *c)
{
    struct app_draft *d = c->d;

    if (d->app.follow == NULL) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                          "%s follows no branch", d->app.name);
    }
    const Fly__V1__AppFollow old = *d->app.follow;
    d->follow = old;
    d->follow.hook_salt = c->q->id;
    d->app.follow = &d->follow;
    (void)note(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, "rotated the webhook's secret");
    return true;
}

static bool report_failure(const struct change *c)
{
    Fly__V1__AppEvent *event =
        draft_event(c->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED, c->v->wall_ms,
                    c->caller->subject, "a deploy failed: %s", c->q->failure);

    event->unwatched = true;
    return true;
}

/* Release numbers start again after a failed first deploy, so the newest event counts. */
static bool confirm_failure(const struct change *c)
{
    struct app_draft *d = c->d;

    for (size_t i = 0; i < d->app.n_history && d->event_count < DRAFT_EVENTS_MAX; i++) {
        const Fly__V1__AppEvent *event = d->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED &&
            event->release == c->q->number && strcmp(event->by, c->caller->subject) == 0) {
            Fly__V1__AppEvent *confirmed = &d->events[d->event_count++];
            *confirmed = *event;
            confirmed->unwatched = false;
            d->history[i] = confirmed;
            d->changed = true;
            return true;
        }
    }
    return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                      "the history of %s has no failure of release %u by %s", d->app.name,
                      c->q->number, c->caller->subject);
}

static const struct rule {
    bool (*apply)(const struct change *c);
    bool owner_only;      /* and admins */
    bool waits;           /* for a rollout to end */
    bool works_on_absent; /* the app need not exist */
} rules[] = {
    [FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY] = {change_deploy, false, true, true},
    [FLY__V1__APP_CHANGE__APP_CHANGE_CANCEL] = {cancel, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_SCALE] = {change_scale, false, true, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_STOP] = {change_stop, false, true, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_START] = {change_start, false, true, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY] = {destroy, true, false, true},
    [FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS] = {collaborators, true, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_MOVE] = {change_move, false, true, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_FOLLOW] = {follow, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_STANDBY] = {change_standby, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_SUMMARY] = {change_summary, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_PROTECT] = {change_protect, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_RESTART] = {change_restart, false, true, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_RESTORE] = {change_restoring, false, true, true},
    [FLY__V1__APP_CHANGE__APP_CHANGE_PUBLIC] = {change_public, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_ROTATE_HOOK] = {rotate_hook, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_FREE_NAME] = {free_name, true, false, true},
    [FLY__V1__APP_CHANGE__APP_CHANGE_PRESET] = {change_preset, false, true, true},
    [FLY__V1__APP_CHANGE__APP_CHANGE_CREATE] = {change_create, true, false, true},
    [FLY__V1__APP_CHANGE__APP_CHANGE_REPORT_FAILURE] = {report_failure, false, false, false},
    [FLY__V1__APP_CHANGE__APP_CHANGE_CONFIRM_FAILURE] = {confirm_failure, false, false, true},
};

static bool permits(const struct change *c, const struct rule *rule)
{
    const Fly__V1__App *app = &c->d->app;
    const struct app_caller *caller = c->caller;
    const Fly__V1__Reason reason = FLY__V1__REASON__REASON_SCOPE_MISSING;

    if (!caller->admin && strcmp(caller->subject, app->owner) != 0 &&
        (rule->owner_only || !app_holds_name(app) || !app_has_collaborator(app, caller->subject))) {
        return app_refuse(c->refusal, FLY_PERMISSION_DENIED, reason,
                          rule->owner_only ? "ask the app's owner or an admin"
                                           : "the owner can add you with `flyrpc apps share`",
                          "the app %s belongs to %s, but the token belongs to %s", app->name,
                          app->owner, caller->subject);
    }
    for (size_t i = 0; caller->region[0] != '\0' && i < c->v->replica_count; i++) {
        const char *region = c->v->replicas[i]->vm->region;
        if (strcmp(region, caller->region) != 0) {
            return app_refuse(c->refusal, FLY_PERMISSION_DENIED, reason, NULL,
                              "this token is valid only for region %s, not for %s", caller->region,
                              region);
        }
    }
    if (caller->region[0] == '\0' || app->current == NULL) {
        return true;
    }
    /* only a deploy narrows the app's regions, so scaling could place a replica elsewhere */
    const bool within =
        c->q->change == FLY__V1__APP_CHANGE__APP_CHANGE_SCALE
            ? strcmp(app->current->region, caller->region) == 0
            : place_region_rank(app->current->region, caller->region) != PLACE_NO_REGION;
    return within || app_refuse(c->refusal, FLY_PERMISSION_DENIED, reason, NULL,
                                "this token is valid only for region %s, not for %s",
                                caller->region, app->current->region);
}

/* Without a record, replicas on an unreachable host may be the whole app. */
static bool sees_all_replicas(const struct change *c)
{
    for (size_t i = 0; i < c->v->host_count && app_is_unmanaged(&c->d->app); i++) {
        const struct app_host *host = &c->v->hosts[i];
        if ((host->report != NULL && host->report->busy) ||
            (host->up == NULL && !host->forgotten &&
             app_slots(&c->d->app, NULL, host->slice, SLOTS_ACTIVE) > 0)) {
            return app_refuse(
                c->refusal, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                "try again; `flyrpc members` shows why",
                "host %s is unreachable, and may have replicas that the record lacks", host->name);
        }
    }
    return true;
}

static bool is_ready_for(const struct change *c, const struct rule *rule)
{
    const Fly__V1__App *app = &c->d->app;

    if (!c->q->any_revision && c->q->revision != app->revision) {
        return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                          "read the app again", "%s was changed meanwhile", app->name);
    }
    if (rule->waits && app->rollout != NULL) {
        return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                          "wait for the rollout, or cancel it with `flyrpc rollback`",
                          "%s is deploying release %u of %s", app->rollout->by,
                          app->rollout->release->number, app->name);
    }
    if (app_is_pending(app) && !rule->works_on_absent) {
        return c->q->change == FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS ||
               app_refuse(c->refusal, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND,
                          "deploy it with `flyrpc deploy`", "%s has no release yet", app->name);
    }
    return rule->works_on_absent || app_has_release(app) ||
           app_refuse(c->refusal, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND,
                      "list apps with `flyrpc apps`, or start one with `flyrpc deploy`",
                      "no such app: %s", app->name);
}

/* A request without limits must not erase those of an earlier attempt. */
static bool keep_first_limits(const struct change *c)
{
    Fly__V1__AppAccessLimits *limits = c->q->first_limits;
    Fly__V1__App *app = &c->d->app;

    if (c->q->change != FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY &&
        c->q->change != FLY__V1__APP_CHANGE__APP_CHANGE_PRESET &&
        (c->q->change != FLY__V1__APP_CHANGE__APP_CHANGE_CREATE || c->q->restore == NULL)) {
        return true;
    }
    if (limits != NULL &&
        fly__v1__app_access_limits__get_packed_size(limits) > APP_FIRST_LIMITS_MAX) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "first_limits is too large");
    }
    app->first_limits = app->current != NULL ? NULL : limits != NULL ? limits : app->first_limits;
    return true;
}

bool app_change(struct app_draft *d, const struct app_view *v, const Fly__V1__ChangeAppRequest *q,
                const struct app_caller *caller, struct app_planned *planned,
                struct app_refusal *refusal)
{
    const struct change c = {d, v, q, caller, planned, refusal};
    const struct rule *rule = &rules[q->change];
    const struct entrance_actor actor = {caller->subject, caller->admin};

    planned->count = 0;
    /* The reply has the record, so the id of another user's change must not admit a stranger. */
    if (!q->dry_run && app_has_change(&d->app, q->id)) {
        return caller->admin || strcmp(caller->subject, d->app.owner) == 0 ||
               app_has_collaborator(&d->app, caller->subject) || permits(&c, rule);
    }
    if (!permits(&c, rule) || (!rule->owner_only && !sees_all_replicas(&c))) {
        return false;
    }
    if (app_is_unmanaged(&d->app)) {
        adopt_now(d, v);
    }
    ledger_update(d, v);
    const bool existed = app_has_release(&d->app);
    if (!is_ready_for(&c, rule) || !change_spares_restore(&c) || !change_spares_standbys(&c) ||
        !change_public_is_valid(&c) || !entrance_rule_for_request(actor, &d->app, q, refusal) ||
        !change_public(&c) || !keep_first_limits(&c) || !rule->apply(&c)) {
        return false;
    }
    ledger_record(d, v, actor, q, existed);
    change_resume_protection(&c);
    if (app_change_is_step(q)) {
        draft_sign_step(d, v->step_id);
    } else {
        draft_sign_change(d, q->id, v->step_id);
    }
    return true;
}
