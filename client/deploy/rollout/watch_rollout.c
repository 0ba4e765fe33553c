#include "client/deploy/rollout/watch_rollout.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_outage.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/deploy/follow/branch.h"
#include "client/deploy/rollout/failure.h"
#include "client/deploy/rollout/report.h"
#include "client/deploy/rollout/signals.h"
#include "client/lib/logs.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

enum {
    FIRST_PROGRESS_MS = 3000,
    PROGRESS_MS = 10000,
    TERMINAL_PROGRESS_MS = 1000,
    SETTLE_MS = 10000, /* for hosts to report, once no replica is stopping */
    FAILED_MS = 3000,  /* before this, "failed" may describe the time before the change */
    LOG_MS = 2000,
    LOG_POLL_MS = 250,
};

struct watch {
    struct deploy_target *t;
    uint64_t generation; /* with `revision`: an edge that shows less has not caught up */
    uint64_t revision;
    uint32_t number; /* of the release that is rolled out */
    struct app_view view;
    int64_t since_ms;
    int64_t progress_ms;             /* when to print progress next */
    char command_vm[VMID_TEXT_SIZE]; /* runs the release command; "": it has not been seen */
    uint64_t log_offset;
    int64_t log_ms; /* when to read its log next */
    bool log_ended;
    bool command_ended;
    bool said_stops_first;
    bool said_in_place;
    bool said_writer;
    bool extended;
    bool leaves_writer; /* the command ends when the rollout is extended for a writing start */

    uint32_t healthy;   /* how many healthy replicas to wait for after the change … */
    int64_t timeout_ms; /* … and for how long */
    int64_t until_ms;
    bool recovers; /* the rollout has failed, so lost replicas are not awaited */
};

/* --- progress --- */

static struct watch new_watch(struct deploy_target *t, const Fly__V1__App *app, uint32_t number)
{
    const int64_t now_ms = fly_clock_boot_ms();

    return (struct watch){.t = t,
                          .generation = app->generation,
                          .revision = app->revision,
                          .number = number,
                          .since_ms = now_ms,
                          .progress_ms = now_ms + FIRST_PROGRESS_MS};
}

static bool is_stale(const struct watch *w, const Fly__V1__App *app)
{
    return app->generation < w->generation ||
           (app->generation == w->generation && app->revision < w->revision);
}

static void show_progress(struct watch *w, const char *text)
{
    const int64_t now_ms = fly_clock_boot_ms();

    if (now_ms >= w->progress_ms && text[0] != '\0') {
        char elapsed[32];
        (void)snprintf(elapsed, sizeof elapsed, " (%lld s)",
                       (long long)(now_ms - w->since_ms) / 1000);
        command_notice(w->t->command,
                       (struct progress_notice){.level = NOTICE_LEVEL(STEP),
                                                .code = "roll_out",
                                                .subject = w->t->name,
                                                .suffix = elapsed},
                       "%s", text);
        w->progress_ms = now_ms + (isatty(STDERR_FILENO) == 1 ? TERMINAL_PROGRESS_MS : PROGRESS_MS);
    }
}

/* Passes on what the release command prints. A line is "TIME out TEXT" or "TIME err TEXT". */
static void put_command_line(void *user, const char *line, size_t size)
{
    const struct watch *w = user;
    const char *from = line + strcspn(line, " ");
    const bool out = strncmp(from, " out ", strlen(" out ")) == 0;

    if (out || strncmp(from, " err ", strlen(" err ")) == 0) {
        FILE *file = out && !w->t->command->json ? stdout : stderr;
        const char *text = from + strlen(" out ");
        notice_end_step();
        command_put_log_line(file, text, size - (size_t)(text - line));
        (void)fflush(file);
    }
}

static bool wants_more(void *user)
{
    (void)user;
    return true;
}

static void read_command_log(struct watch *w)
{
    struct logs logs = {.session = &w->t->command->session,
                        .vm = w->command_vm,
                        .since = w->log_offset,
                        .timeout_ms = LOG_MS,
                        .put = put_command_line,
                        .more = wants_more,
                        .user = w};
    struct failure failure = {0};

    (void)logs_read(&logs, &failure);
    failure_fini(&failure);
    w->log_offset = logs.since;
    w->log_ms = fly_clock_boot_ms() + LOG_POLL_MS;
}

static void follow_command(struct watch *w, const Fly__V1__AppStatus *status, bool over)
{
    const struct deploy_process *command = &w->t->release_command;
    bool exited = false;

    for (size_t i = 0; command->program != NULL && i < status->n_replicas; i++) {
        const Fly__V1__AppReplica *r = status->replicas[i];
        if (r->vm != NULL && r->release == w->number && strcmp(r->digest, command->digest) == 0) {
            (void)fly_copy_string(w->command_vm, sizeof w->command_vm, r->vm->id);
            exited = deploy_report_has_exited(r->vm);
        }
    }
    w->command_ended = w->command_ended || exited;
    if (w->command_vm[0] != '\0' && !w->log_ended &&
        (over || exited || fly_clock_boot_ms() >= w->log_ms)) {
        read_command_log(w);
        w->log_ended = over;
    }
}

/* --- until the rollout ends --- */

/* The DEPLOYED or FAILED event of the rollout. NULL: it goes on, or another change replaced it.
 * Release numbers start again after a failed first deploy, so the oldest event counts. */
static const Fly__V1__AppEvent *find_outcome(const struct watch *w, const Fly__V1__App *app)
{
    for (size_t i = app->n_history; i > 0; i--) {
        const Fly__V1__AppEvent *event = app->history[i - 1];
        if (event->revision < w->revision) {
            continue;
        }
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED) {
            break;
        }
        if (event->release == w->number &&
            (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED ||
             event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED)) {
            return event;
        }
    }
    return NULL;
}

static bool was_superseded(const Fly__V1__App *app, uint64_t id)
{
    for (size_t i = 0; i < app->n_superseded; i++) {
        if (app->superseded[i]->change == id) {
            return true;
        }
    }
    return false;
}

static bool goes_on(const struct watch *w, const Fly__V1__App *app)
{
    return app->rollout != NULL && app->rollout->release != NULL &&
           app->rollout->release->number == w->number && app->generation == w->generation &&
           find_outcome(w, app) == NULL;
}

static bool rollout_has_ended(void *user, const Fly__V1__AppStatus *status)
{
    struct watch *w = user;
    const Fly__V1__AppRollout *rollout = status->app->rollout;

    if (is_stale(w, status->app)) {
        return false;
    }
    const bool ended = !goes_on(w, status->app);
    if (!ended && rollout->in_place && !w->said_in_place) {
        command_say(
            w->t->command,
            "the cluster has no spare capacity, so old replicas stop one at a time to make room");
        w->said_in_place = true;
    }
    if (!ended && rollout->stops_first && !w->said_stops_first) {
        command_say(w->t->command, "the host has no capacity to run the release command beside the "
                                   "app, so the app stops first");
        w->said_stops_first = true;
    }
    const bool starts = !ended && rollout->phase == FLY__V1__APP_PHASE__APP_PHASE_START;
    w->command_ended = w->command_ended || starts;
    w->extended = !ended && rollout->extended;
    follow_command(w, status, ended || starts);
    if (ended || (w->leaves_writer && rollout->extended && rollout->writer[0] != '\0')) {
        return true;
    }
    if (rollout->failure != FLY__V1__APP_FAILURE__APP_FAILURE_NONE && !w->said_writer) {
        deploy_report_awaited(w->t, rollout);
        w->said_writer = true;
    }
    deploy_failure_say_crashes(w->t, status);
    show_progress(w, status->cause);
    return false;
}

static int wait_with_progress(struct watch *w, const struct app_wait *wait)
{
    const int code = app_wait(w->t->command, w->t->owner, w->t->name, wait, &w->view);

    notice_end_step();
    return code;
}

static int wait_for_end(struct watch *w)
{
    return wait_with_progress(w, &(struct app_wait){.done = rollout_has_ended, .user = w});
}

/* The rollout may end before the change arrives, so the caller reads the outcome. */
static int cancel(struct watch *w)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    w->leaves_writer = false;
    request.name = (char *)(uintptr_t)w->t->name;
    request.owner = w->t->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_CANCEL;
    request.any_revision = true;
    request.number = w->number;
    const enum fly_status status = app_try_change(w->t->command, &request, &reply, &failure);
    if (failure_cause(&failure) == CAUSE(NEEDS_UPGRADE) ||
        (status != FLY_OK && status != FLY_NOT_FOUND && status != FLY_FAILED_PRECONDITION)) {
        code = app_fail(w->t->command, &failure);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code == EXIT_DONE ? wait_for_end(w) : code;
}

/* --- until the hosts have settled --- */

static bool has_settled(void *user, const Fly__V1__AppStatus *status)
{
    struct watch *w = user;
    const int64_t now_ms = fly_clock_boot_ms();
    const char *stopping = app_find_stopping(status);
    char text[64];

    if (is_stale(w, status->app)) {
        return now_ms >= w->until_ms;
    }
    if (status->app->rollout != NULL || (status->app->stopped && !w->t->stays_stopped)) {
        return true; /* a later change has taken over */
    }
    if (status->settled && (status->healthy >= w->healthy || status->healthy >= status->desired ||
                            (strcmp(status->state, "failed") == 0 &&
                             now_ms >= w->until_ms - w->timeout_ms + FAILED_MS))) {
        return true;
    }
    if (app_outage_blocks_start(status) || (w->recovers && app_outage_has_settled(status))) {
        return true;
    }
    if (stopping != NULL) { /* its stop timeout limits this wait */
        w->until_ms = now_ms + w->timeout_ms;
        (void)snprintf(text, sizeof text, "waiting for replica %s to stop", stopping);
    }
    show_progress(w, stopping != NULL ? text : status->cause);
    return now_ms >= w->until_ms;
}

static int settle(struct watch *w, uint32_t healthy, int64_t timeout_ms)
{
    const struct app_wait wait = {.done = has_settled, .user = w};

    w->healthy = healthy;
    w->timeout_ms = timeout_ms;
    w->until_ms = fly_clock_boot_ms() + timeout_ms;
    return wait_with_progress(w, &wait);
}

/* Waits for the previous release, and says what runs. */
static void report_recovery(struct watch *w)
{
    struct deploy_target *t = w->t;
    const bool json = t->command->json;

    w->recovers = true;
    t->command->json = false; /* the failure of the rollout is the result */
    if (settle(w, t->view.status->healthy, app_start_limit_ms(t->view.app)) == EXIT_DONE &&
        !t->is_worker) {
        deploy_report_state(t, w->view.status);
    }
    t->command->json = json;
}

static int finish_deployed(struct watch *w, const Fly__V1__AppEvent *event)
{
    struct deploy_target *t = w->t;

    deploy_report_warning(t, event);
    const bool json = t->command->json;
    t->command->json = false; /* the release is live, whatever happens to this wait */
    const int code = settle(w, 0, SETTLE_MS);
    t->command->json = json;
    if (code != EXIT_DONE) {
        command_say(t->command, "release %u is live, and the cluster stops the old replicas",
                    w->number);
    }
    if (code == EXIT_INTERRUPTED) {
        return code;
    }
    deploy_report_done(t, w->view.status, w->number);
    return EXIT_DONE;
}

static int finish_failed(struct watch *w, const Fly__V1__AppEvent *event, bool interrupted)
{
    struct deploy_target *t = w->t;
    int code = EXIT_INTERRUPTED;

    t->is_worker = !interrupted && t->worker_after_ms != 0 &&
                   event->failure == FLY__V1__APP_FAILURE__APP_FAILURE_TIMEOUT &&
                   event->cause != CAUSE(VOLUME_MISSING);
    if (interrupted) {
        command_say(t->command, "the rollout of release %u was cancelled", w->number);
    } else {
        code = t->is_worker ? EXIT_ERROR : deploy_failure_report(t, event, w->log_offset > 0);
    }
    deploy_report_warning(t, event);
    deploy_failure_warn(t, event, w->command_vm[0] != '\0' && !w->command_ended);
    deploy_failure_confirm(t, event);
    report_recovery(w);
    return session_interrupted() ? EXIT_INTERRUPTED : code;
}

static int finish(struct watch *w, uint64_t id, bool interrupted)
{
    const struct deploy_target *t = w->t;
    const Fly__V1__AppEvent *event =
        was_superseded(w->view.app, id) ? NULL : find_outcome(w, w->view.app);

    if (event == NULL && !was_superseded(w->view.app, id) && goes_on(w, w->view.app)) {
        return deploy_report_extended(w->t, w->view.app->rollout);
    }
    if (event == NULL && !app_has_release(w->view.app)) {
        return command_fail_text(t->command, "the app was destroyed during the rollout");
    }
    if (event == NULL) {
        return deploy_refuse(t->command, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                             "another command superseded release %u: see `flyrpc history`, and run "
                             "this command again",
                             w->number);
    }
    if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED) {
        return finish_failed(w, event, interrupted);
    }
    if (interrupted) {
        char hint[RPC_TEXT_SIZE];
        (void)snprintf(hint, sizeof hint, ": `flyrpc rollback %s` undoes it", t->name);
        command_notice(t->command,
                       (struct progress_notice){.level = NOTICE_LEVEL(INFO),
                                                .code = "already_live",
                                                .subject = t->name,
                                                .suffix = hint,
                                                .action = ACTION_VIEW_RELEASES},
                       "release %u was already live", w->number);
    }
    return finish_deployed(w, event);
}

int deploy_watch_rollout(struct deploy_target *t, uint64_t id)
{
    struct watch w = new_watch(t, t->view.app, t->of.number);
    const bool json = t->command->json;

    w.revision++; /* by this change */
    w.leaves_writer = getenv(BRANCH_DEPLOY_VARIABLE) == NULL;
    deploy_watch_deliver_signals();
    if (t->detaches && t->worker_after_ms == 0 && deploy_watch_caught_signal() == 0) {
        deploy_report_detached(t, w.number);
        return EXIT_DONE;
    }
    int code = wait_for_end(&w);
    /* To cancel a failed or extended rollout would stop the start that it waits for. */
    const bool cancels = code == EXIT_INTERRUPTED && deploy_watch_caught_signal() == SIGINT &&
                         !w.said_writer && !w.extended;
    if (cancels) {
        (void)session_resume();
        command_say(t->command, "interrupted: cancelling the rollout; interrupt again to quit now");
        t->command->json = false;
        code = cancel(&w) == EXIT_DONE ? EXIT_DONE : EXIT_INTERRUPTED;
        t->command->json = json;
    }
    if (code == EXIT_DONE) {
        code = finish(&w, id, cancels);
    } else {
        char hint[RPC_TEXT_SIZE];
        (void)snprintf(hint, sizeof hint,
                       ": `flyrpc ps %s` shows it, and `flyrpc rollback %s` cancels it", t->name,
                       t->name);
        command_notice(t->command,
                       (struct progress_notice){.level = NOTICE_LEVEL(INFO),
                                                .code = "rollout_continues",
                                                .subject = t->name,
                                                .suffix = hint,
                                                .action = ACTION_VIEW_APP},
                       "the cluster continues the rollout of release %u", w.number);
        code = code == EXIT_NO_EDGE || code == EXIT_DEADLINE ? EXIT_TRY_AGAIN : code;
    }
    if (deploy_watch_caught_signal() == 0) {
        deploy_watch_restore_signals();
    }
    app_view_fini(&w.view);
    return code;
}

int deploy_watch_cancel(struct deploy_target *t, bool reports, bool *cancelled)
{
    const Fly__V1__AppRelease *release = t->view.app->rollout->release;
    struct watch w = new_watch(t, t->view.app, release != NULL ? release->number : 0);
    int code = cancel(&w);
    const Fly__V1__AppEvent *event = code == EXIT_DONE ? find_outcome(&w, w.view.app) : NULL;

    *cancelled = event != NULL && event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED;
    if (*cancelled) {
        command_say(t->command, "the rollout of release %u was cancelled", w.number);
        deploy_report_warning(t, event);
    }
    if (*cancelled && reports && t->detaches) {
        deploy_report_detached(t, t->live != NULL ? t->live->number : 0);
    } else if (*cancelled && reports) {
        code = settle(&w, UINT32_MAX, app_start_limit_ms(t->view.app));
        if (code == EXIT_DONE && w.view.status->healthy < w.view.status->desired &&
            w.view.app->rollout == NULL) {
            code = deploy_report_shortfall(t, w.view.status);
        } else if (code == EXIT_DONE) {
            deploy_report_done(t, w.view.status, t->live != NULL ? t->live->number : 0);
        }
    }
    app_view_fini(&w.view);
    return code;
}
