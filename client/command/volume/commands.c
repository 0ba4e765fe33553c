#include "client/command/volume/commands.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/apps/app_calls.h"
#include "client/apps/standby/group.h"
#include "client/apps/standby/options.h"
#include "client/apps/trash/written.h"
#include "client/cli/print.h"
#include "client/lib/app_output/shape_standby.h"
#include "proto/base/time.h"
#include "proto/model/placement.h"

#define ACTION(name) FLY__V1__STANDBY_ACTION__STANDBY_ACTION_##name

enum {
    KEY_TO = 0x200,
    KEY_USER,
    KEY_INTERVAL,
    KEY_FAILOVER,
    KEY_NO_FAILOVER,
    KEY_MAX_LOSS,
    KEY_FORCE,
    KEY_END,
    KEY_NO_WAIT,
    KEY_YES = 'y',
    FAILOVER_S = 15,
};

struct input {
    Fly__V1__StandbyChange change;
    const char *owner;
    bool ends; /* --off, --cancel */
    bool no_wait;
    bool yes;
};

static void take(int key, const char *value, void *user)
{
    struct input *in = user;

    if (key == KEY_TO) {
        in->change.machine = (char *)(uintptr_t)value;
    } else if (key == KEY_USER) {
        in->owner = value;
    } else if (key == KEY_INTERVAL) {
        in->change.interval_ms = standby_read_interval(value);
    } else if (key == KEY_FAILOVER) {
        in->change.failover_s = value != NULL ? standby_read_failover(value) : FAILOVER_S;
    } else if (key == KEY_NO_FAILOVER) {
        in->change.no_failover = true;
    } else if (key == KEY_MAX_LOSS) {
        in->change.max_loss_ms = standby_read_max_loss(value);
    } else if (key == KEY_FORCE) {
        in->change.force = true;
    } else {
        *(key == KEY_END ? &in->ends : key == KEY_YES ? &in->yes : &in->no_wait) = true;
    }
}

static void begin(struct command *command, struct command_spec spec, int argc, char **argv,
                  struct input *in)
{
    *in = (struct input){.change = FLY__V1__STANDBY_CHANGE__INIT, .owner = ""};
    spec.words_min = 1;
    spec.take = take;
    spec.user = in;
    command_begin(command, &spec, argc, argv);
}

static struct group_view view_of(struct command *command, const struct input *in)
{
    return (struct group_view){
        .command = command, .volume = command->words[0], .owner = in->owner, .shows_refusal = true};
}

static void put_summary(const struct group_view *view, const char *did)
{
    const Fly__V1__VolumeGroup *g = view->group;
    char text[RPC_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "volume %.63s is on %.63s", view->volume, g->machine);
    command_put_line(did, text);
    for (size_t i = 0; i < g->n_volumes; i++) {
        if (strcmp(g->volumes[i], view->volume) != 0) {
            command_put_line("with", g->volumes[i]);
        }
    }
    if (shape_sync_name(g->sync) != NULL) {
        (void)snprintf(text, sizeof text, "on %.63s (%s)", g->standby_machine,
                       shape_sync_name(g->sync));
        command_put_line("standby", text);
        return;
    }
    if (g->interval_ms != 0) {
        (void)snprintf(text, sizeof text, "on %.63s (%.20s), updated every %g s",
                       g->standby_machine, g->state, g->interval_ms / 1000.0);
        command_put_line("standby", text);
        (void)snprintf(text, sizeof text, "after %u s%s", g->failover_s,
                       g->failover_suspended ? ", but suspended: see `flyrpc cluster store`" : "");
        command_put_line("failover",
                         g->failover_s != 0 ? text : "off: use `flyrpc volume promote`");
    }
    if (g->failover_s != 0 && g->max_loss_ms != 0) {
        (void)snprintf(text, sizeof text, "%g s", (double)g->max_loss_ms / 1000);
        command_put_line("max loss", text);
    }
}

/* Replicas on the new primary replace those that mount the group's volumes. */
static int change_primary(struct group_view *view, Fly__V1__StandbyChange *change)
{
    const Fly__V1__VolumeGroup *g = view->group;
    struct rpc_reply written = {0};
    struct failure failure = {0};
    struct app_view app = {0};

    if (g->reachable && app_try_get(view->command, g->owner, g->app, &app, &failure) == FLY_OK) {
        written_find(view->command, app.status, &written);
    }
    const int code = group_change(view, change);
    if (code == EXIT_DONE && app.status != NULL) {
        written_warn(view->command, &written,
                     &(struct written_change){.status = app.status,
                                              .next = app.app->current,
                                              .moved_volumes = g->volumes,
                                              .moved_volume_count = g->n_volumes});
    }
    rpc_reply_fini(&written);
    failure_fini(&failure);
    app_view_fini(&app);
    return code;
}

static int end(struct group_view *view, int code, const char *did)
{
    struct command *command = view->command;
    char text[RPC_TEXT_SIZE + FLY_NAME_SIZE + 16];

    if (view->why[0] != '\0') {
        (void)snprintf(text, sizeof text, "volume '%.63s': %s", view->volume, view->why);
        (void)command_fail_text(command, text);
    } else if (code == EXIT_DONE && view->vanished && command->json) {
        command_put_json(json_pack("{s:[s],s:s}", "volumes", view->volume, "state", "none"));
    } else if (code == EXIT_DONE && view->vanished) {
        (void)snprintf(text, sizeof text, "volume %.63s has no standby", view->volume);
        command_put_line(did, text);
    } else if (code == EXIT_DONE && command->json) {
        command_put_json(shape_volume_group(view->group));
    } else if (code == EXIT_DONE) {
        put_summary(view, did);
    }
    group_view_fini(view);
    return command_end(command, code);
}

#define SUBJECT_OPTION                                                                             \
    {                                                                                              \
        "subject", KEY_USER, "NAME", 0, "Owner of the volume", 0                                   \
    }
#define NO_WAIT_OPTION                                                                             \
    {                                                                                              \
        "no-wait", KEY_NO_WAIT, NULL, 0, "Return once the change is accepted", 0                   \
    }

static int await_change(struct group_view *view, const struct input *in)
{
    const int code = in->no_wait ? group_read(view)
                     : in->ends  ? group_await_direct(view)
                                 : group_await_standby(view);

    if (in->ends && view->vanished) {
        view->why[0] = '\0';
        return EXIT_DONE;
    }
    return code;
}

int standby_command(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"to", KEY_TO, "MACHINE", 0, "Host of the standby [the cluster chooses]", 0},
        {"interval", KEY_INTERVAL, "TIME", 0, "Time between two updates [10s]", 0},
        {"failover", KEY_FAILOVER, "TIME", OPTION_ARG_OPTIONAL,
         "Promote the standby when the volume's host has been unreachable for this long [15s]", 0},
        {"no-failover", KEY_NO_FAILOVER, NULL, 0, "Turn failover off", 0},
        {"max-loss", KEY_MAX_LOSS, "TIME", 0,
         "Fail over only to a copy that was at most this far behind [30s, or three intervals]", 0},
        {"off", KEY_END, NULL, 0, "Remove the standby", 0},
        NO_WAIT_OPTION,
        SUBJECT_OPTION,
        {0},
    };
    const struct command_spec spec = {
        .name = "flyrpc volume standby",
        .args_doc = "NAME",
        .doc =
            "Keeps a crash-consistent copy of an app's volume on a second host.\v"
            "The copy includes the volumes that the same processes use. It joins the standby of "
            "the app's other volumes on the host, so that all are copied at one moment. Turning "
            "a standby on or off restarts the processes of that group once. Failover needs three "
            "peers, and stops the app while its host cannot reach a quorum. 'flyrpc protect' "
            "covers a whole app. Needs a token with scope run.",
        .words_max = 2,
        .options = options,
    };
    struct command command;
    struct input in;

    begin(&command, spec, argc, argv, &in);
    Fly__V1__StandbyChange *change = &in.change;
    if (command.word_count > 1 && change->failover_s == 0) {
        command_usage("unexpected argument '%.40s': name the host with --to", command.words[1]);
    }
    change->failover_s =
        command.word_count > 1 ? standby_read_failover(command.words[1]) : change->failover_s;
    const bool sets = change->machine[0] != '\0' || change->interval_ms != 0 ||
                      change->failover_s != 0 || change->max_loss_ms != 0;
    if ((in.ends && sets) || (change->no_failover && change->failover_s != 0)) {
        command_usage("%s contradicts the other options", in.ends ? "--off" : "--no-failover");
    }
    change->action = in.ends ? ACTION(OFF) : ACTION(ON);
    struct group_view view = view_of(&command, &in);
    int code = group_read(&view);
    const bool restarts = code == EXIT_DONE && in.ends == (view.group->interval_ms != 0);
    code = code == EXIT_DONE ? group_change(&view, change) : code;
    if (code == EXIT_DONE && restarts) {
        command_say(&command,
                    "the processes of %.63s that use the volume, or one that shares its standby, "
                    "restart once",
                    view.group->app);
    }
    if (code == EXIT_DONE && change->max_loss_ms != 0 && change->failover_s == 0 &&
        (change->no_failover || view.group->failover_s == 0)) {
        command_say(&command,
                    "failover is off, so --max-loss limits nothing until you add --failover");
    }
    if (code == EXIT_DONE && view.paused) {
        command_say(&command,
                    "%.63s is protected, so this lasts until its next start or deploy: "
                    "`flyrpc protect --off` ends the protection",
                    view.group->app);
    }
    code = code == EXIT_DONE ? await_change(&view, &in) : code;
    return end(&view, code, in.no_wait ? "accepted" : "ready");
}

int standby_move_command(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"to", KEY_TO, "MACHINE", 0, "The new host [the standby's, or else the cluster chooses]",
         0},
        {"cancel", KEY_END, NULL, 0, "Abandon the move or forced promotion that is in progress", 0},
        NO_WAIT_OPTION,
        SUBJECT_OPTION,
        {0},
    };
    const struct command_spec spec = {
        .name = "flyrpc volume move",
        .args_doc = "NAME [MACHINE]",
        .doc =
            "Moves an app's volume, and the processes that use it, to another host.\v"
            "The app runs during the copy, and stops briefly for the last changes. Nothing is "
            "lost. "
            "Without a standby it also restarts once before the copy. The move continues if this "
            "command is interrupted. Needs a token with scope run.",
        .words_max = 2,
        .options = options,
    };
    struct command command;
    struct input in;

    begin(&command, spec, argc, argv, &in);
    if ((command.word_count > 1) + (in.change.machine[0] != '\0') + in.ends > 1) {
        command_usage("give only one of MACHINE, --to and --cancel");
    }
    in.change.machine =
        command.word_count > 1 ? (char *)(uintptr_t)command.words[1] : in.change.machine;
    in.change.action = in.ends ? ACTION(CANCEL) : ACTION(MOVE);
    struct group_view view = view_of(&command, &in);
    int code = group_read(&view);
    if (code == EXIT_DONE && !in.ends) {
        group_say_snapshots(&view);
    }
    if (code == EXIT_DONE) {
        code = in.ends ? group_change(&view, &in.change) : change_primary(&view, &in.change);
    }
    if (code == EXIT_DONE) {
        code = in.ends || in.no_wait ? group_read(&view)
                                     : group_await_primary(&view, view.accepted_epoch);
    }
    return end(&view, code, in.ends ? "cancelled" : in.no_wait ? "accepted" : "moved");
}

/* --- promotion --- */

static const Fly__V1__VolumeCopy *copy_to_promote(struct group_view *view, const char *machine)
{
    const Fly__V1__VolumeGroup *g = view->group;
    const Fly__V1__VolumeCopy *copy =
        machine[0] == '\0' || strcmp(machine, g->standby_machine) == 0 ? g->standby : NULL;

    for (size_t i = 0; (copy == NULL || copy->time_ms == 0) && i < g->n_others; i++) {
        if (!g->others[i]->old &&
            (machine[0] == '\0' || strcmp(machine, g->others[i]->machine) == 0)) {
            copy = g->others[i];
        }
    }
    if (g->standby_machine[0] == '\0' || copy == NULL || copy->time_ms == 0) {
        (void)snprintf(view->why, sizeof view->why, "host %.63s %s, and %s", g->machine,
                       g->reachable ? "has the volume" : "is unreachable",
                       g->standby_machine[0] == '\0' ? "the volume has no standby"
                       : machine[0] != '\0' ? "that host has no complete copy, or does not answer"
                                            : "no host that answers has a complete copy");
        return NULL;
    }
    return copy;
}

static int confirm(struct group_view *view, const Fly__V1__VolumeCopy *copy, bool yes)
{
    const Fly__V1__VolumeGroup *g = view->group;
    char time[FLY_TIME_TEXT_SIZE];
    char age[COMMAND_AGE_TEXT];
    char answer[16] = "";

    fly_time_format(copy->time_ms, time);
    const bool is_judged = copy == g->standby && g->loss_ms != 0;
    const int64_t loss_ms = is_judged ? g->loss_ms : copy->age_ms;
    command_age_text((uint64_t)loss_ms + 999, age);
    command_say(view->command,
                "host %.63s %s. The copy on %.63s is from %s: up to %s of writes may be lost.",
                g->machine,
                g->reachable ? "answers, but is not asked to hand over" : "is unreachable",
                copy->machine, time, age);
    if (is_judged && g->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_CURRENT) {
        command_say(view->command, "the copy is synchronous now, so it lacks only unsynced writes");
    }
    if (is_judged ? g->loss_estimated : copy->age_estimated) {
        command_say(view->command,
                    "that amount is an estimate: %.63s has restarted since the copy arrived, and "
                    "more is lost if the cluster's clocks are behind",
                    copy->machine);
    }
    for (size_t i = 0; i < copy->n_lacks; i++) {
        command_say(view->command,
                    "the copy lacks volume '%.63s', which stays on %.63s; a process that also has "
                    "a copied volume starts with an empty one",
                    copy->lacks[i], g->machine);
    }
    if (!g->failover_armed && !g->reachable) {
        command_say(
            view->command,
            "if %.63s is only cut off, the app keeps running there until it reconnects, and those "
            "writes stay in its old copy",
            g->machine);
    }
    if (!yes && isatty(STDIN_FILENO) == 1) {
        (void)fputs("Promote the standby? [y/N] ", stderr);
        yes = fgets(answer, sizeof answer, stdin) != NULL &&
              (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
    }
    if (!yes) {
        (void)snprintf(view->why, sizeof view->why,
                       "nothing was changed: confirm the loss with --yes");
    }
    return yes ? EXIT_DONE : EXIT_USAGE;
}

static int prepare_promotion(struct group_view *view, struct input *in)
{
    static char machine[FLY_NAME_SIZE];

    if (view->group->reachable && !in->change.force) {
        if (view->group->standby_machine[0] != '\0') {
            command_say(view->command,
                        "host %.63s is reachable, so the volume moves and nothing is lost; if the "
                        "host cannot hand over, use --force",
                        view->group->machine);
            group_say_snapshots(view);
        }
        return EXIT_DONE;
    }
    const Fly__V1__VolumeCopy *copy = copy_to_promote(view, in->change.machine);
    if (copy == NULL) {
        return EXIT_ERROR;
    }
    (void)fly_copy_string(machine, sizeof machine, copy->machine);
    in->change.machine = machine;
    in->change.accept_loss_ms = copy->time_ms;
    return confirm(view, copy, in->yes);
}

int standby_promote_command(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"yes", KEY_YES, NULL, 0, "Accept the loss without a prompt", 0},
        {"force", KEY_FORCE, NULL, 0,
         "Promote even if the volume's host answers, instead of moving the volume", 0},
        {"to", KEY_TO, "MACHINE", 0, "Promote the copy on this host [the standby's]", 0},
        SUBJECT_OPTION,
        {0},
    };
    const struct command_spec spec = {
        .name = "flyrpc volume promote",
        .args_doc = "NAME",
        .doc = "Starts an app on the standby of its volume.\v"
               "If the volume's host is unreachable, or with --force, the command first says how "
               "much may be lost, and asks. "
               "When that host returns, it keeps its data as an old copy until 'flyrpc volume "
               "remove NAME "
               "--old'. Needs a token with scope run.",
        .words_max = 1,
        .options = options,
    };
    struct command command;
    struct input in;

    begin(&command, spec, argc, argv, &in);
    in.change.action = ACTION(PROMOTE);
    struct group_view view = view_of(&command, &in);
    int code = group_read(&view);
    const uint64_t epoch = code == EXIT_DONE ? view.group->epoch : 0;
    in.change.epoch = epoch;
    code = code == EXIT_DONE ? prepare_promotion(&view, &in) : code;
    code = code == EXIT_DONE ? change_primary(&view, &in.change) : code;
    code = code == EXIT_DONE ? group_await_primary(&view, epoch) : code;
    return end(&view, code, "promoted");
}
