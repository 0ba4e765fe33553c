/*
 * watch - reads the app until the hosts have carried an accepted change out. The cluster continues
 * without its client, so the watch only decides what the user is told, and when.
 */
#include <string.h>

#include "client/lib/app_output/app_state.h"
#include "client/lib/change/parts.h"
#include "proto/base/append.h"
#include "proto/model/app/databases.h"

enum {
    STEADY_MS = 1000,   /* a worker that crashes at once is healthy for a moment */
    BEGIN_MS = 3000,    /* for the hosts to act; until then, a state may predate the change */
    POLL_FIRST_MS = 10, /* plus a fiftieth of the time waited */
    POLL_MAX_MS = 100,
    FIRST_PROGRESS_MS = 3000,
    PROGRESS_MS = 10000,
};

/* --- judging a status --- */

static bool is_kind(const struct app_change *c, Fly__V1__AppChange change)
{
    return c->request->change == change;
}

static bool starts_replicas(const struct app_change *c)
{
    return is_kind(c, APP_CHANGE(START)) || is_kind(c, APP_CHANGE(RESTART)) ||
           is_kind(c, APP_CHANGE(SCALE));
}

/* A new count, or the deploy of an unchanged app, gives a replica that has failed time to recover.
 */
static bool is_plain_start(const struct app_change *c)
{
    return starts_replicas(c) && !is_kind(c, APP_CHANGE(SCALE)) && c->request->any_revision;
}

static bool changes_only_record(const struct app_change *c)
{
    return is_kind(c, APP_CHANGE(COLLABORATORS)) || is_kind(c, APP_CHANGE(PROTECT)) ||
           is_kind(c, APP_CHANGE(CREATE));
}

static bool is_stopped(const Fly__V1__App *app, const char *service)
{
    for (size_t i = 0; service != NULL && app->current != NULL && i < app->current->n_processes;
         i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (p->stopped && strcmp(p->name, service) == 0) {
            return true;
        }
    }
    return app->stopped != 0;
}

static bool has_failed(const struct app_change *c, const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; is_plain_start(c) && i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && app_state_of_replica(vm) == REPLICA_FAILED) {
            return true;
        }
    }
    return strcmp(status->state, "failed") == 0 &&
           (is_plain_start(c) || c->now_ms - c->at->accepted_ms >= BEGIN_MS);
}

static enum app_change_outcome done_if(bool is_done)
{
    return is_done ? APP_OUTCOME_DONE : APP_OUTCOME_LATE;
}

static enum app_change_outcome judge_start(struct app_change *c, const Fly__V1__AppStatus *status)
{
    struct change_target *t = c->at;

    if (c->options.detaches) {
        return done_if(status->desired == 0 || strcmp(status->state, "stopped") != 0);
    }
    if (!app_has_release(status->app) || is_stopped(status->app, c->options.service) ||
        (status->app->rollout != NULL && !c->request->any_revision)) {
        return APP_OUTCOME_SUPERSEDED;
    }
    if (status->healthy < status->desired) {
        t->healthy_ms = 0;
        return app_outage_blocks_start(status)            ? APP_OUTCOME_HOST_AWAY
               : status->settled && has_failed(c, status) ? APP_OUTCOME_UNHEALTHY
                                                          : APP_OUTCOME_LATE;
    }
    t->healthy_ms = t->healthy_ms != 0 ? t->healthy_ms : c->now_ms;
    const bool is_steady = c->now_ms - t->healthy_ms >= STEADY_MS;
    if (is_plain_start(c)) {
        return done_if(status->settled && is_steady && status->app->n_restarts == 0);
    }
    /* Another replica of the release, or a database's own check, shows that the health lasts. */
    const bool is_proven = t->known.before->healthy > 0 || databases_kind(status->app) != NULL;
    return done_if(status->settled && (is_steady || is_proven || status->desired == 0));
}

/* APP_OUTCOME_LATE: the change is not complete yet. */
static enum app_change_outcome judge(struct app_change *c, const Fly__V1__AppStatus *status)
{
    const Fly__V1__App *app = status->app;
    const Fly__V1__App *accepted = c->at->known.accepted;

    if (app->generation < accepted->generation ||
        (app->generation == accepted->generation && app->revision < accepted->revision)) {
        return APP_OUTCOME_LATE; /* the edge has not caught up */
    }
    if (starts_replicas(c)) {
        return judge_start(c, status);
    }
    if (c->options.detaches || changes_only_record(c)) {
        return APP_OUTCOME_DONE;
    }
    if (is_kind(c, APP_CHANGE(STOP))) {
        return !is_stopped(app, c->options.service)
                   ? APP_OUTCOME_SUPERSEDED
                   : done_if(status->settled && strcmp(status->state, "stopping") != 0);
    }
    /* A destroyed app that has a release was deployed again meanwhile. */
    return done_if(status->settled || (is_kind(c, APP_CHANGE(DESTROY)) && app_has_release(app)));
}

/* --- the end of the watch --- */

static void warn_of_database_users(struct app_change *c, const Fly__V1__AppStatus *status)
{
    char users[RPC_TEXT_SIZE] = "";
    size_t used = 0;

    for (size_t i = 0; i < status->n_database_users; i++) {
        fly_text_append(users, sizeof users, &used, "%s%s", i > 0 ? ", " : "",
                        status->database_users[i]);
    }
    if (used > 0) {
        change_say(c, NOTICE_LEVEL(WARNING), "database_stops", c->at->name,
                   APP_DATABASE_STOPS_FORMAT, c->at->name, users);
    }
}

static void conclude(struct app_change *c)
{
    const struct change_target *t = c->at;
    const bool destroys = is_kind(c, APP_CHANGE(DESTROY));
    const bool stops = is_kind(c, APP_CHANGE(STOP));
    /* The status of a destroyed app names no host. */
    const Fly__V1__AppStatus *status = destroys ? t->known.before : t->known.after;

    if (stops || (is_kind(c, APP_CHANGE(SCALE)) && status->desired == 0)) {
        warn_of_database_users(c, status);
    }
    for (size_t i = 0; i < status->n_unreachable; i++) {
        change_say(c, NOTICE_LEVEL(NOTE), "host_unreachable", status->unreachable[i],
                   "host %s is unreachable%s", status->unreachable[i],
                   destroys || stops ? ": its replicas may run until the host is back"
                                     : ", and applies the change later");
    }
    if (starts_replicas(c) && t->verdict != APP_OUTCOME_SUPERSEDED) {
        const Fly__V1__AppStatus own = app_service_status(status, c->options.service);
        if (own.healthy < own.desired && app_outage_holds_missing(&own)) {
            change_end(c, APP_OUTCOME_HOST_AWAY);
            return;
        }
    }
    if (t->verdict != APP_OUTCOME_DONE && !c->options.detaches) {
        change_end(c, t->verdict);
    } else {
        change_enter(c, destroys                                ? PHASE_AFTER_DESTROY
                        : is_kind(c, APP_CHANGE(COLLABORATORS)) ? PHASE_AFTER_SHARING
                                                                : PHASE_TARGET_DONE);
    }
}

/* --- replicas that the status no longer lists (app_departures.h) --- */

static change_stage read_status, confirm_departures, warn_of_departures;

static void poll_again(struct app_change *c)
{
    const int64_t pause_ms = POLL_FIRST_MS + (c->now_ms - c->at->accepted_ms) / 50;

    change_pause(c, pause_ms < POLL_MAX_MS ? pause_ms : POLL_MAX_MS, read_status);
}

static void on_last_answer(struct app_change *c)
{
    char warning[RPC_TEXT_SIZE];

    if (!app_departures_take(&c->at->departures, c->call.vm.vm, c->failure.status, &c->reply)) {
        app_departures_give_up(&c->at->departures, c->call.vm.vm, warning);
        change_say(c, NOTICE_LEVEL(NOTE), "replica_may_run", c->at->name, "%s", warning);
    }
    change_go(c, warn_of_departures);
}

static void warn_of_departures(struct app_change *c)
{
    const char *id =
        app_departures_next(&c->at->departures, c->at->known.after, APP_DEPARTURES_ALL);

    if (id != NULL) {
        change_ask_about_vm(c, id, on_last_answer);
    } else {
        change_go(c, conclude);
    }
}

static void on_departure(struct app_change *c)
{
    struct change_target *t = c->at;

    if (app_departures_take(&t->departures, c->call.vm.vm, c->failure.status, &c->reply)) {
        change_go(c, confirm_departures);
    } else if (c->now_ms >= t->until_ms || c->now_ms - t->silent_ms >= APP_SILENT_MS) {
        change_go(c, warn_of_departures);
    } else {
        poll_again(c);
    }
}

static void confirm_departures(struct app_change *c)
{
    const char *id = app_departures_next(&c->at->departures, c->at->known.after, c->now_ms);

    if (id != NULL) {
        change_ask_about_vm(c, id, on_departure);
    } else {
        change_go(c, warn_of_departures);
    }
}

/* --- polling --- */

/* Each replica that restarts after another one gets the whole time. */
static int64_t start_limit_ms(const Fly__V1__App *app)
{
    int64_t rounds = 1;

    for (size_t i = 0; i < app->n_restarts; i++) {
        rounds += app->restarts[i]->after[0] != '\0';
    }
    return rounds * app_start_limit_ms(app);
}

static void renew_deadline(struct app_change *c)
{
    const struct app_change_options *o = &c->options;
    const bool adds = o->adds_start_limit || (o->timeout_ms == 0 && starts_replicas(c));
    const int64_t limit_ms =
        o->detaches ? BEGIN_MS : o->timeout_ms + (adds ? start_limit_ms(c->at->known.accepted) : 0);

    c->at->until_ms = limit_ms != 0 ? c->now_ms + limit_ms : INT64_MAX;
}

static void note_progress(struct app_change *c, const Fly__V1__AppStatus *status)
{
    const char *stopping = app_find_stopping(status);

    if (stopping != NULL && starts_replicas(c) && !is_plain_start(c) && !c->options.detaches) {
        renew_deadline(c); /* the replica's stop timeout limits this wait */
    }
    if (c->now_ms < c->at->progress_ms) {
        return;
    }
    if (stopping != NULL) {
        change_say(c, NOTICE_LEVEL(STEP), "stop_replica", stopping,
                   "waiting for replica %s to stop", stopping);
    } else if (status->healthy < status->desired) {
        change_say(c, NOTICE_LEVEL(STEP), "wait_for_replicas", c->at->name,
                   "%u of %u replicas are healthy%s%s", status->healthy, status->desired,
                   status->cause[0] != '\0' ? ": " : "", status->cause);
    } else {
        return;
    }
    c->at->progress_ms = c->now_ms + PROGRESS_MS;
}

static void note_awaited_run(struct app_change *c, const Fly__V1__AppStatus *status)
{
    char text[RPC_TEXT_SIZE];

    if (!c->at->said_run && app_describe_awaited_run(status, text)) {
        c->at->said_run = true;
        change_say(c, NOTICE_LEVEL(INFO), "wait_for_run", c->at->name, "%s", text);
    }
}

static void on_failed_read(struct app_change *c)
{
    if (c->options.repeats_reads && c->now_ms < c->at->until_ms) {
        poll_again(c);
    } else if (is_kind(c, APP_CHANGE(COLLABORATORS))) {
        change_enter(c, PHASE_AFTER_SHARING);
    } else {
        change_end(c, APP_OUTCOME_UNOBSERVED);
    }
}

static void on_status(struct app_change *c)
{
    struct change_target *t = c->at;
    const Fly__V1__AppStatus *status = change_got(c);

    if (status == NULL) {
        on_failed_read(c);
        return;
    }
    rpc_reply_fini(&t->after);
    rpc_reply_move(&t->after, &c->reply);
    t->known.after = status;
    app_departures_see(&t->departures, status, c->now_ms);
    const Fly__V1__AppStatus own = app_service_status(status, c->options.service);
    note_awaited_run(c, &own);
    t->verdict = judge(c, &own);
    if (t->verdict != APP_OUTCOME_LATE) {
        t->silent_ms = t->silent_ms != 0 ? t->silent_ms : c->now_ms;
        change_go(c, confirm_departures);
        return;
    }
    t->silent_ms = 0;
    note_progress(c, &own);
    if (c->now_ms >= t->until_ms) {
        change_go(c, conclude);
    } else {
        poll_again(c);
    }
}

static void read_status(struct app_change *c)
{
    change_get(c, c->at->name, 0, on_status);
}

void change_watch(struct app_change *c)
{
    c->at->accepted_ms = c->now_ms;
    c->at->progress_ms = c->now_ms + FIRST_PROGRESS_MS;
    renew_deadline(c);
    change_go(c, read_status);
}
