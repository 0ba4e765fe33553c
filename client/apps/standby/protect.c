/* flyrpc protect - makes an app survive the loss of a host. */
#include "client/apps/standby/protect.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_calls.h"
#include "client/apps/app_databases.h"
#include "client/apps/standby/group.h"
#include "client/apps/standby/options.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/lib/app_output/shape_app.h"
#include "proto/base/clock.h"
#include "proto/model/failover.h"
#include "proto/model/takeover.h"

enum {
    KEY_OFF = 0x200,
    KEY_INTERVAL,
    KEY_FAILOVER,
    KEY_TAKEOVER,
    KEY_MAX_LOSS,
    KEY_SYNC,
    KEY_NO_SYNC,
    KEY_NO_WAIT
};
enum { SAY_MS = 5000, RETRY_MS = 30000, DEPLOY_RETRY_MS = 3000, PREPARE_MS = 120000 };

struct input {
    Fly__V1__AppProtection protection;
    bool off;
    bool no_wait;
};

static void take(int key, const char *value, void *user)
{
    struct input *in = user;

    if (key == KEY_INTERVAL) {
        in->protection.interval_ms = standby_read_interval(value);
    } else if (key == KEY_FAILOVER) {
        in->protection.failover_s = standby_read_failover(value);
    } else if (key == KEY_TAKEOVER) {
        in->protection.takeover_s = standby_read_takeover(value);
    } else if (key == KEY_MAX_LOSS) {
        in->protection.max_loss_ms = standby_read_max_loss(value);
    } else if (key == KEY_SYNC) {
        in->protection.sync = true;
    } else if (key == KEY_NO_SYNC) {
        in->protection.no_sync = true;
    } else {
        *(key == KEY_OFF ? &in->off : &in->no_wait) = true;
    }
}

/* `protection` NULL turns it off. */
static int change(struct command *command, const Fly__V1__App *app,
                  const Fly__V1__AppProtection *protection)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name = app->name;
    request.owner = app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_PROTECT;
    request.any_revision = true;
    request.protection = (Fly__V1__AppProtection *)(uintptr_t)protection;
    const int code = app_send_change(command, &request, &reply);
    rpc_reply_fini(&reply);
    return code;
}

/* --- waiting --- */

struct wait {
    struct command *command;
    bool for_copy; /* otherwise only for the restart */
    char activity[16];
    int64_t since_ms; /* when that activity began */
    int64_t said_ms;
};

static bool is_at(const struct wait *w, const char *activity)
{
    return strcmp(w->activity, activity) == 0;
}

static void say_progress(struct wait *w, const Fly__V1__AppSurvival *survival, int64_t now_ms)
{
    if (now_ms - w->said_ms < SAY_MS) {
        return;
    }
    w->said_ms = now_ms;
    if (is_at(w, "copying") && survival->behind[0] == '\0') {
        command_say(w->command, "%s: %u%%", survival->cause, survival->percent);
    } else {
        command_step(w->command, "wait_for_standby", NULL, "waiting: %s", survival->cause);
    }
}

static bool has_arrived(void *user, const Fly__V1__AppStatus *status)
{
    struct wait *w = user;
    const Fly__V1__AppSurvival *survival = status->survival;
    const int64_t now_ms = fly_clock_boot_ms();

    if (shape_app_protection(status) == NULL ||
        (survival == NULL && status->app->rollout == NULL)) {
        return true;
    }
    if (survival == NULL || status->app->rollout != NULL) {
        w->since_ms = now_ms;
        return !w->for_copy;
    }
    if (!is_at(w, survival->activity)) {
        (void)fly_copy_string(w->activity, sizeof w->activity, survival->activity);
        w->since_ms = now_ms;
    }
    const int64_t waited_ms = now_ms - w->since_ms;
    const int64_t start_ms = app_start_limit_ms(status->app);
    if (is_at(w, "preparing")  ? waited_ms < start_ms + PREPARE_MS
        : is_at(w, "retrying") ? waited_ms < (w->for_copy ? RETRY_MS : DEPLOY_RETRY_MS)
                               : w->for_copy && !is_at(w, "")) {
        say_progress(w, survival, now_ms);
        return false;
    }
    return status->healthy >= status->desired || status->app->n_standbys == 0 ||
           waited_ms >= start_ms || (status->n_unreachable > 0 && status->settled);
}

static int await(struct command *command, struct app_view *view, bool for_copy)
{
    struct wait w = {command, for_copy, "", fly_clock_boot_ms(), fly_clock_boot_ms()};
    const struct app_wait wait = {.done = has_arrived, .user = &w};
    const int code = app_wait(command, view->app->owner, view->app->name, &wait, view);

    if (code == EXIT_INTERRUPTED) {
        command_say(command, "interrupted: the cluster continues");
    }
    return code;
}

static int await_direct_volume(struct command *command, const char *owner, const char *volume)
{
    struct group_view group = {.command = command, .volume = volume, .owner = owner};
    int code = group_read(&group);

    if (code == EXIT_DONE && group.group != NULL && group.group->reachable) {
        code = group_await_direct(&group);
    }
    if (group.vanished) {
        code = EXIT_DONE;
    } else if (group.why[0] != '\0') {
        (void)command_fail_text(command, group.why);
    }
    group_view_fini(&group);
    return code;
}

static bool is_own_standby(const Fly__V1__AppStandby *entry)
{
    return entry->standby != 0 && entry->leader[0] == '\0';
}

/* The first volume that is not a database's; NULL: there is none. */
static const char *first_own_volume(const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_volumes; i++) {
        size_t k = 0;
        while (k < entry->n_members && strcmp(entry->members[k]->volume, entry->volumes[i]) != 0) {
            k++;
        }
        if (k == entry->n_members) {
            return entry->volumes[i];
        }
    }
    return NULL;
}

static bool has_left_group(void *user, const Fly__V1__AppStatus *status)
{
    (void)user;
    for (size_t i = 0; i < status->app->n_standbys; i++) {
        if (status->app->standbys[i]->leader[0] != '\0') {
            return false;
        }
    }
    return true;
}

/* A database that was protected separately gets its own standby back. */
static int await_former_member(struct command *command, const char *owner,
                               const Fly__V1__StandbyMember *member)
{
    const struct app_wait wait = {.done = has_left_group, .timeout_ms = RETRY_MS};
    struct app_view view = {0};
    int code = app_wait(command, owner, member->app, &wait, &view);
    bool has_own = code == EXIT_DONE && view.app->protection != NULL;

    for (size_t i = 0; code == EXIT_DONE && i < view.app->n_standbys; i++) {
        has_own = has_own || view.app->standbys[i]->paused_interval_ms != 0 ||
                  is_own_standby(view.app->standbys[i]);
    }
    if (has_own) {
        command_say(command, "the database %s stays protected, with a standby of its own",
                    member->app);
        code = await(command, &view, true);
    } else if (code == EXIT_DONE) {
        command_say(command, "the database %s is no longer protected either", member->app);
        code = await_direct_volume(command, owner, member->volume);
    } else if (code == EXIT_DEADLINE) {
        code =
            standby_fail_for_now(command, "protection is off, but a database still has its standby",
                                 "the cluster removes it: see `flyrpc volume list`");
    }
    app_view_fini(&view);
    return code;
}

/* Each group returns to the direct path by itself. */
static int await_direct(struct command *command, const Fly__V1__App *before)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < before->n_standbys && code == EXIT_DONE; i++) {
        const Fly__V1__AppStandby *entry = before->standbys[i];
        if (!is_own_standby(entry)) {
            continue;
        }
        if (first_own_volume(entry) != NULL) {
            code = await_direct_volume(command, before->owner, first_own_volume(entry));
        }
        for (size_t k = 0; k < entry->n_members && code == EXIT_DONE; k++) {
            code = await_former_member(command, before->owner, entry->members[k]);
        }
    }
    return code;
}

/* The databases restart with the app's group. */
static int await_databases(struct command *command, const Fly__V1__AppStatus *status)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < status->n_databases && code == EXIT_DONE; i++) {
        struct app_view view = {0};
        code = app_get(command, status->app->owner, status->databases[i], &view);
        if (code == EXIT_DONE && view.status->inherited_protection != NULL) {
            code = await(command, &view, false);
        }
        app_view_fini(&view);
    }
    return code;
}

/* --- the command --- */

static bool has_standby(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (is_own_standby(app->standbys[i])) {
            return true;
        }
    }
    return false;
}

static void put_times(const Fly__V1__AppProtection *p)
{
    char text[RPC_TEXT_SIZE];

    (void)snprintf(text, sizeof text,
                   "%u s: the standby replaces a host that is silent for this long",
                   takeover_seconds(p));
    command_put_line("takeover", text);
    (void)snprintf(
        text, sizeof text,
        "%u s: the wait after a blackout or a hang; without a quorum, the app stops after %d s",
        p->failover_s, (int)(failover_lease_ms(p->failover_s) / 1000));
    command_put_line("failover", text);
}

static void put_result(const struct command *command, const Fly__V1__AppStatus *status)
{
    char text[RPC_TEXT_SIZE];

    if (command->json) {
        command_put_json(shape_app_summary(status));
        return;
    }
    command_put_line("app", status->app->name);
    command_put_line("protect", shape_app_protection_text(status, text, sizeof text));
    if (status->survival != NULL) {
        command_put_line("survives", shape_app_survival_text(status, text, sizeof text));
    }
    if (status->survival != NULL &&
        status->survival->sync != FLY__V1__STANDBY_SYNC__STANDBY_SYNC_OFF) {
        command_put_line(
            "promise", "while the copy is synchronous, the loss of one host loses no synced write");
        command_put_line(
            "limit",
            "unsynced writes can be lost, so a row can name an upload that the app did not sync");
    }
    if (shape_app_protection(status) != NULL && shape_app_protection(status)->sync) {
        put_times(shape_app_protection(status));
    }
}

static int conclude(struct command *command, const Fly__V1__AppStatus *status, bool must_survive)
{
    const Fly__V1__AppSurvival *survival = status->survival;
    char text[2 * RPC_TEXT_SIZE];

    if (survival != NULL && survival->note[0] != '\0') {
        command_say(command, "%s", survival->note);
    }
    if (must_survive && status->app->protection == NULL) {
        return command_fail_text(command, "another change has ended the protection");
    }
    if (must_survive && (survival == NULL || !survival->survives)) {
        (void)snprintf(text, sizeof text, "protection is on, but %.63s would not survive yet: %s",
                       status->app->name, survival != NULL ? survival->cause : "it has no release");
        return standby_fail_for_now(command, text,
                                    "the cluster completes the protection once that cause is gone");
    }
    if (must_survive && survival->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_STALE) {
        return standby_fail_for_now(command,
                                    "protection is on, but the copy is not synchronous yet",
                                    "the standby catches up by itself: see `flyrpc volume list`");
    }
    if (must_survive && status->healthy < status->desired) {
        command_say(command, "warning: %.63s is %.20s: %s", status->app->name, status->state,
                    status->cause);
    }
    put_result(command, status);
    return EXIT_DONE;
}

static void say_unit(struct command *command, const struct input *in,
                     const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppProtection *own = status->app->protection;
    char names[RPC_TEXT_SIZE];

    if (status->inherited_protection != NULL) {
        command_say(command,
                    in->off ? "%s stays protected as the database of %s, until that app's "
                              "protection ends"
                            : "%s is protected as the database of %s, whose settings apply until "
                              "that app's protection ends",
                    status->app->name, status->database_of);
    }
    if (own != NULL && status->n_databases > 0) {
        command_say(command,
                    own->with_databases
                        ? "the protection includes the app's databases: %s"
                        : "the protection includes the app's databases only when you repeat it: %s",
                    app_databases_join(status->databases, status->n_databases, names));
    }
    app_databases_say_shared(command, status, "has its own `flyrpc protect`");
}

static int protect(struct command *command, const struct input *in, const Fly__V1__App *app)
{
    struct app_view view = {0};
    const bool is_off = app->protection == NULL && !has_standby(app);
    int code =
        in->off && is_off ? EXIT_DONE : change(command, app, in->off ? NULL : &in->protection);

    code = code == EXIT_DONE ? app_get(command, app->owner, app->name, &view) : code;
    if (code == EXIT_DONE) {
        say_unit(command, in, view.status);
    }
    if (code == EXIT_DONE &&
        (in->off ? has_standby(app)
                 : view.status->survival != NULL &&
                       strcmp(view.status->survival->activity, "preparing") == 0)) {
        command_say(command, "the processes of %.63s that have volumes restart once", app->name);
    }
    if (code == EXIT_DONE && !in->no_wait) {
        code = in->off ? await_direct(command, app) : await(command, &view, true);
    }
    if (code == EXIT_DONE && !in->no_wait) {
        code = in->off ? app_get(command, app->owner, app->name, &view)
                       : await_databases(command, view.status);
    }
    code = code == EXIT_DONE ? conclude(command, view.status, !in->off && !in->no_wait) : code;
    app_view_fini(&view);
    return code;
}

static void check_options(const struct input *in)
{
    const Fly__V1__AppProtection *p = &in->protection;

    if (in->off && (p->interval_ms != 0 || p->failover_s != 0 || p->max_loss_ms != 0 || p->sync ||
                    p->no_sync || p->takeover_s != 0)) {
        command_usage("--off contradicts the other options");
    }
    if (p->no_sync && p->takeover_s != 0) {
        command_usage("--no-sync contradicts --takeover");
    }
    if (p->sync && (p->no_sync || p->max_loss_ms != 0)) {
        command_usage("--sync contradicts %s", p->no_sync ? "--no-sync" : "--max-loss");
    }
}

COMMAND_MAIN(command_protect)
{
    static const struct argp_option options[] = {
        {"interval", KEY_INTERVAL, "TIME", 0, "Time between two updates of the standby", 0},
        {"failover", KEY_FAILOVER, "TIME", 0,
         "Promote the standby when the volumes' host has been unreachable for this long [15s]", 0},
        {"max-loss", KEY_MAX_LOSS, "TIME", 0,
         "Fail over only to a copy that was at most this far behind [30s, or three intervals]", 0},
        {"sync", KEY_SYNC, NULL, 0, "Make each sync wait for the standby", 0},
        {"takeover", KEY_TAKEOVER, "TIME", 0,
         "Promote a synchronous standby after this much silence; at most half of --failover [3s]",
         0},
        {"no-sync", KEY_NO_SYNC, NULL, 0, "Update the standby at intervals again", 0},
        {"off", KEY_OFF, NULL, 0, "End the protection, and remove the standbys", 0},
        {"no-wait", KEY_NO_WAIT, NULL, 0, "Return once the change is accepted", 0},
        {0},
    };
    struct input in = {.protection = FLY__V1__APP_PROTECTION__INIT};
    const struct command_spec spec = {
        .name = "flyrpc protect",
        .args_doc = "APP",
        .app = &app_argument,
        .doc = "Makes an app survive the loss of any one host.\v"
               "The cluster keeps a copy of all volumes on a second host, including those that "
               "later deploys add and those of the app's own databases, and restarts the app's "
               "services elsewhere when their host dies. "
               "Processes with volumes restart once. Failover needs three peers. Exit code 75 "
               "means that protection is on but incomplete. Needs a token with scope run; only the "
               "owner or an admin may use --off or --no-sync.\n\n"
               "With --sync, a write that the program has synced survives the loss of any one host "
               "while 'flyrpc apps' says \"synchronous\". Unsynced writes can be lost, as in a "
               "power cut of one machine, so a row can name an upload that the app did not sync.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &in,
    };
    struct command command;
    struct app_view view = {0};

    command_begin(&command, &spec, argc, argv);
    const char *name = command_plain(command.words[0]);
    check_options(&in);
    int code = app_get(&command, "", name, &view);
    if (code == EXIT_DONE && !app_has_release(view.app)) {
        code = app_fail_missing(&command, name);
    } else if (code == EXIT_DONE) {
        code = standby_check_cluster(&command, &in.protection);
        code = code == EXIT_DONE ? protect(&command, &in, view.app) : code;
    }
    app_view_fini(&view);
    return command_end(&command, code);
}

int protect_after_deploy(struct command *command, const char *owner, const char *name,
                         const Fly__V1__AppProtection *wanted, bool waits)
{
    struct app_view view = {0};
    const bool json = command->json;

    command->json = false; /* the deploy has printed its result */
    int code = app_get(command, owner, name, &view);
    const bool begins =
        code == EXIT_DONE && app_has_release(view.app) && wanted != NULL &&
        (view.app->protection == NULL || (wanted->sync && !view.app->protection->sync));
    if (begins) {
        code = change(command, view.app, wanted);
        code = code == EXIT_DONE ? app_get(command, owner, name, &view) : code;
    }
    const Fly__V1__AppSurvival *survival = code == EXIT_DONE ? view.status->survival : NULL;
    if (waits && survival != NULL && view.app->protection != NULL &&
        survival->activity[0] != '\0') {
        if (strcmp(survival->activity, "preparing") == 0) {
            command_step(command, "protect_volumes", NULL,
                         "protecting new volumes: the processes with volumes restart once");
        }
        code = await(command, &view, begins && wanted->sync);
        code = code == EXIT_DONE ? await_databases(command, view.status) : code;
        survival = code == EXIT_DONE ? view.status->survival : NULL;
    }
    if (begins && code == EXIT_DONE) {
        command_say(command, "protection is on");
    }
    if (waits && survival != NULL && view.app->protection != NULL && !survival->survives) {
        command_say(command, "%.63s would not survive the loss of a host yet: %s", name,
                    survival->cause);
    }
    if (survival != NULL && view.app->protection != NULL && survival->note[0] != '\0') {
        command_say(command, "%s", survival->note);
    }
    command->json = json;
    app_view_fini(&view);
    return code;
}
