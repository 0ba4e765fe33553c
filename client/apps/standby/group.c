#include "client/apps/standby/group.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_calls.h"
#include "client/apps/app_outage.h"
#include "client/cli/say.h"
#include "client/lib/output/progress.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/standby.rpc.h"
#include "proto/base/clock.h"

enum {
    POLL_MS = 100,
    RETRY_MS = 1000,
    CALL_MS = 30000,
    STUCK_MS = 20000, /* a failure that lasts this long ends the wait, but not the change */
};

void group_view_fini(struct group_view *view)
{
    rpc_reply_fini(&view->reply);
    view->group = NULL;
}

/* An admin or a collaborator also sees other users' volumes of that name. */
static const Fly__V1__VolumeGroup *choose(struct group_view *view,
                                          const Fly__V1__ListStandbysReply *list)
{
    const Fly__V1__VolumeGroup *found = NULL;

    for (size_t i = 0; i < list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = list->groups[i];
        if (found != NULL && strcmp(found->owner, g->owner) != 0) {
            (void)snprintf(
                view->why, sizeof view->why,
                "both %.63s and %.63s have a volume of that name: select one with --subject",
                found->owner, g->owner);
            return NULL;
        }
        found = found == NULL || g->standby_machine[0] != '\0' ? g : found;
    }
    if (found == NULL) {
        (void)snprintf(
            view->why, sizeof view->why,
            "no app has this volume, and only an app's volumes can move or have a standby: "
            "see `flyrpc volume list`");
    }
    return found;
}

int group_read(struct group_view *view)
{
    Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    struct command *command = view->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.volume = (char *)(uintptr_t)view->volume;
    request.owner = (char *)(uintptr_t)view->owner;
    if (command->timeout_given_ms == 0) { /* a copy may outlast the default limit on all calls */
        const struct session_limits limits = command->session.limits;
        session_limit(&command->session, limits.time_ms, limits.bytes);
    }
    if (session_call_again(&command->session, &rpc_standby_list, &request.base,
                           view->group != NULL ? CALL_MS : command->timeout_ms, &reply,
                           &failure) != FLY_OK) {
        command_explain_old(command, &failure);
        code = command_fail(command, &failure);
    } else {
        group_view_fini(view);
        rpc_reply_move(&view->reply, &reply);
        const Fly__V1__ListStandbysReply *list =
            (const Fly__V1__ListStandbysReply *)view->reply.message;
        view->vanished = list->n_groups == 0;
        view->group = choose(view, list);
        code = view->group != NULL ? EXIT_DONE : EXIT_ERROR;
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

/* Of the last entry that names the volume, preferring one with a standby. */
static uint64_t epoch_in(const Fly__V1__ChangeAppReply *reply, const char *volume)
{
    uint64_t epoch = 0;

    for (size_t i = 0; reply->app != NULL && i < reply->app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = reply->app->standbys[i];
        for (size_t k = 0; k < entry->n_volumes; k++) {
            if (strcmp(entry->volumes[k], volume) == 0 && entry->standby != 0) {
                return entry->epoch;
            }
            epoch = strcmp(entry->volumes[k], volume) == 0 ? entry->epoch : epoch;
        }
    }
    return epoch;
}

static void note_remaining(struct group_view *view, const Fly__V1__App *app)
{
    view->remaining[0] = '\0';
    for (size_t i = 0; app != NULL && i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        for (size_t k = 0; entry->standby != 0 && k < view->group->n_volumes; k++) {
            if (strcmp(entry->volumes[0], view->group->volumes[k]) == 0) {
                (void)fly_copy_string(view->remaining, sizeof view->remaining, entry->volumes[0]);
            }
        }
    }
}

void group_say_snapshots(const struct group_view *view)
{
    const Fly__V1__VolumeGroup *g = view->group;
    struct command *command = view->command;
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.subject = g->owner;
    const enum fly_status status = session_call_again(
        &command->session, &rpc_edge_volumes, &request.base, command->timeout_ms, &reply, &failure);
    const Fly__V1__VolumesReply *list = (const Fly__V1__VolumesReply *)reply.message;
    for (size_t i = 0; status == FLY_OK && i < list->n_volumes; i++) {
        const Fly__V1__HostVolume *v = list->volumes[i];
        for (size_t k = 0; v->slice == g->slice && v->n_snapshots > 0 && k < g->n_volumes; k++) {
            if (strcmp(v->name, g->volumes[k]) == 0) {
                command_say(command,
                            "the snapshots of volume '%.63s' stay on %.63s: `flyrpc volume list` "
                            "says how to use them",
                            v->name, g->machine);
            }
        }
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
}

int group_change(struct group_view *view, Fly__V1__StandbyChange *change)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    int code = EXIT_DONE;

    change->volume = (char *)(uintptr_t)view->volume;
    request.name = view->group->app;
    request.owner = view->group->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_STANDBY;
    request.any_revision = true;
    request.standby = change;
    for (bool busy = true, said = false; busy && code == EXIT_DONE; said = true) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        const bool refused = app_try_change(view->command, &request, &reply, &failure) != FLY_OK;
        busy = refused && app_is_busy(&failure);
        if (busy) {
            if (!said) {
                command_step(view->command, "wait_for_standby", NULL, "waiting: %s",
                             failure.message);
            }
            code = session_pause(RETRY_MS) ? EXIT_DONE : EXIT_INTERRUPTED;
        } else if (refused && view->shows_refusal) {
            code = app_fail(view->command, &failure);
        } else if (refused) {
            (void)snprintf(view->why, sizeof view->why, "%s", failure.message);
            code = EXIT_ERROR;
        } else {
            const Fly__V1__ChangeAppReply *told = (const Fly__V1__ChangeAppReply *)reply.message;
            view->accepted_epoch = epoch_in(told, view->volume);
            note_remaining(view, told->app);
            view->paused = told->app != NULL && told->app->protection != NULL &&
                           told->app->protection->paused &&
                           (change->no_failover ||
                            change->action == FLY__V1__STANDBY_ACTION__STANDBY_ACTION_OFF);
        }
        rpc_reply_fini(&reply);
        failure_fini(&failure);
    }
    return code;
}

/* --- waiting --- */

static bool has_volume_of(const Fly__V1__VolumeGroup *g, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; p->n_volumes > 0 && i < g->n_volumes; i++) {
        if (strcmp(g->volumes[i], p->volumes[0]) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether a process is on an unreachable host, and stays there until a user acts. */
static bool has_stranded_process(const Fly__V1__AppStatus *status)
{
    const bool fails_over =
        status->survival != NULL && strcmp(status->survival->activity, "failing over") == 0;
    bool replaces = status->app->protection != NULL;

    for (size_t i = 0; i < status->app->n_standbys; i++) {
        replaces =
            replaces || (status->survival != NULL && status->app->standbys[i]->failover_s != 0);
    }
    for (size_t i = 0; i < status->n_processes && !fails_over; i++) {
        const Fly__V1__AppProcess *p = app_outage_process(status, status->processes[i]->name);
        if (p != NULL && strcmp(status->processes[i]->state, "unknown") == 0 &&
            (p->n_volumes > 0 || (!p->web && !replaces))) {
            return true;
        }
    }
    return false;
}

/* A service that waits for a stranded one will not start, however long the command waits. */
static bool serves(void *user, const Fly__V1__AppStatus *status)
{
    const Fly__V1__VolumeGroup *g = ((const struct group_view *)user)->group;
    const Fly__V1__AppRelease *release = status->app->current;

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; has_volume_of(g, p) && k < status->n_processes; k++) {
            const Fly__V1__AppProcessStatus *its = status->processes[k];
            if (strcmp(its->name, p->name) == 0 &&
                ((its->healthy < its->desired && !(p->waiting && has_stranded_process(status))) ||
                 p->slice != g->slice)) {
                return false;
            }
        }
    }
    return true;
}

static int await_app(struct group_view *view)
{
    const Fly__V1__VolumeGroup *g = view->group;
    struct app_view app = {0};
    int code = app_get(view->command, g->owner, g->app, &app);

    if (code == EXIT_DONE && app_has_release(app.app) && !app.app->stopped) {
        const struct app_wait wait = {
            .done = serves, .user = view, .timeout_ms = app_start_limit_ms(app.app)};
        code = app_wait(view->command, g->owner, g->app, &wait, &app);
    }
    if (code == EXIT_DONE && app_has_release(app.app) &&
        app.status->healthy < app.status->desired && has_stranded_process(app.status)) {
        command_say(view->command,
                    "%.63s does not run completely yet: %.240s; `flyrpc doctor` names "
                    "the next step",
                    g->app, app.status->cause);
    }
    if (code == EXIT_DEADLINE) {
        (void)snprintf(
            view->why, sizeof view->why,
            "the volume is on %.63s, but the app is not healthy: see `flyrpc apps show %.63s`",
            g->machine, g->app);
    }
    app_view_fini(&app);
    return code;
}

enum { CATCH_UP_MS = 10000 };
enum verdict { GOES_ON, ARRIVED, ABANDONED };
typedef enum verdict judge(const Fly__V1__VolumeGroup *g, uint64_t epoch);

/* Empty: nothing is known to be wrong. */
static const char *trouble_of(const Fly__V1__VolumeGroup *g)
{
    return !g->reachable ? "the primary's host is unreachable" : g->cause;
}

/* After a move, the former primary becomes a synchronous standby within seconds. */
static int await_synchronous(struct group_view *view)
{
    const int64_t until_ms = fly_clock_boot_ms() + CATCH_UP_MS;
    int code = EXIT_DONE;

    while (code == EXIT_DONE && view->group->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_STALE) {
        if (view->group->standby == NULL || fly_clock_boot_ms() >= until_ms ||
            !session_pause(POLL_MS)) {
            command_say(view->command, "the standby is stale until it has caught up");
            break;
        }
        code = group_read(view);
    }
    return code;
}

static int await(struct group_view *view, judge *verdict_of, uint64_t epoch)
{
    const int64_t began_ms = fly_clock_boot_ms();
    int64_t fine_ms = began_ms;
    int code = group_read(view);

    while (code == EXIT_DONE && verdict_of(view->group, epoch) == GOES_ON) {
        const Fly__V1__VolumeGroup *g = view->group;
        /* a move gives up by itself, and a failover only waits for the end of the lease */
        const bool ends_itself = (strcmp(g->state, "moving") == 0 && g->reachable) ||
                                 (strcmp(g->state, "failing over") == 0 && g->standby != NULL &&
                                  fly_clock_boot_ms() - began_ms < (int64_t)g->failover_s * 1000);
        fine_ms = trouble_of(g)[0] == '\0' || ends_itself ? fly_clock_boot_ms() : fine_ms;
        if (g->standby != NULL && g->standby->percent < 100) {
            progress_show("copying the volume", g->standby->percent, 100);
        }
        if (fly_clock_boot_ms() - fine_ms > STUCK_MS) {
            (void)snprintf(view->why, sizeof view->why, "%.160s; the cluster keeps trying",
                           trouble_of(g));
            code = EXIT_TRY_AGAIN;
        } else if (!session_pause(POLL_MS)) {
            (void)snprintf(view->why, sizeof view->why, "interrupted: the cluster continues");
            code = EXIT_INTERRUPTED;
        } else {
            code = group_read(view);
        }
    }
    progress_end();
    if (code == EXIT_DONE && verdict_of(view->group, epoch) == ABANDONED) {
        const Fly__V1__VolumeGroup *g = view->group;
        (void)snprintf(view->why, sizeof view->why, "it stays on %.63s: %.160s", g->machine,
                       g->move_failure[0] != '\0' ? g->move_failure
                                                  : "another change replaced this one");
        return EXIT_ERROR;
    }
    code = code == EXIT_DONE ? await_app(view) : code;
    return code == EXIT_DONE ? await_synchronous(view) : code;
}

static enum verdict judge_standby(const Fly__V1__VolumeGroup *g, uint64_t epoch)
{
    (void)epoch;
    if (g->interval_ms == 0) {
        return ABANDONED;
    }
    /* A complete copy that is stale counts as behind, and may stay so. */
    const bool is_stale = g->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_STALE;
    const bool is_copied = strcmp(g->state, is_stale ? "behind" : "current") == 0;
    return is_copied && g->writable &&
                   (g->failover_s == 0 || g->failover_armed || g->failover_suspended)
               ? ARRIVED
               : GOES_ON;
}

static enum verdict judge_direct(const Fly__V1__VolumeGroup *g, uint64_t epoch)
{
    (void)epoch;
    return g->interval_ms != 0 ? ABANDONED : g->writable ? ARRIVED : GOES_ON;
}

static enum verdict judge_primary(const Fly__V1__VolumeGroup *g, uint64_t epoch)
{
    if (g->epoch > epoch) {
        return g->writable ? ARRIVED : GOES_ON;
    }
    return strcmp(g->state, "moving") == 0 || strcmp(g->state, "failing over") == 0 ? GOES_ON
                                                                                    : ABANDONED;
}

int group_await_standby(struct group_view *view)
{
    return await(view, judge_standby, 0);
}

static enum verdict judge_remaining(const Fly__V1__VolumeGroup *g, uint64_t epoch)
{
    (void)epoch;
    return g->writable ? ARRIVED : GOES_ON;
}

int group_await_direct(struct group_view *view)
{
    struct group_view rest = {
        .command = view->command, .volume = view->remaining, .owner = view->owner};
    const int code = view->remaining[0] != '\0' ? await(&rest, judge_remaining, 0) : EXIT_DONE;

    (void)fly_copy_string(view->why, sizeof view->why, rest.why);
    group_view_fini(&rest);
    return code == EXIT_DONE ? await(view, judge_direct, 0) : code;
}

int group_await_primary(struct group_view *view, uint64_t epoch)
{
    return await(view, judge_primary, epoch);
}
