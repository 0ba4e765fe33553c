/* flyrpc rollback - returns an app, or one of its services, to an earlier release. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/cli/arguments.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/command/apps/orders.h"
#include "client/command/apps/release_change.h"
#include "client/command/database/upgrade_undo.h"
#include "client/command/rollback/rollback_data.h"
#include "client/command/rollback/rollback_keeps.h"
#include "client/deploy/kept/attached.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/rollout/rollout.h"
#include "client/deploy/rollout/spec.h"
#include "client/deploy/rollout/watch_rollout.h"
#include "proto/base/append.h"
#include "proto/base/clock.h"
#include "proto/model/compat/sentences.h"

static const char *named_release; /* NULL: the default */

static bool has_lost_its_hosts(const struct deploy_target *t)
{
    return t->view.status != NULL && t->view.status->healthy == 0 &&
           t->view.status->n_unreachable > 0;
}

/* A host is also silent for a moment while its node restarts or its slice moves. */
static int wait_for_hosts(struct deploy_target *t)
{
    enum { WAIT_MS = 10000, PAUSE_MS = 250 };
    const int64_t until_ms = fly_clock_boot_ms() + WAIT_MS;
    int code = EXIT_DONE;

    if (has_lost_its_hosts(t)) {
        command_step(t->command, "wait_for_host", t->view.status->unreachable[0],
                     "waiting up to %d s for %s, which does not answer", WAIT_MS / 1000,
                     t->view.status->unreachable[0]);
    }
    while (code == EXIT_DONE && has_lost_its_hosts(t) && fly_clock_boot_ms() < until_ms) {
        code = session_pause(PAUSE_MS) ? deploy_target_read(t, DEPLOY_TO_READ) : EXIT_INTERRUPTED;
    }
    return code;
}

/* Releases that `secrets`, `env` or `scale` made of the current deploy are skipped: a rollback
 * keeps those settings, so it would change nothing. */
static bool is_default_target(struct deploy_target *t, const struct deploy_release *release)
{
    if (t->live == NULL || has_lost_its_hosts(t)) {
        return release == t->current;
    }
    return release->number < t->live->number &&
           memcmp(release->made_of, t->of.made_of, sizeof release->made_of) != 0 &&
           !upgrade_undo_is_temporary(t, release);
}

/* The release that `word` names, or the default. Ends the process without one. */
static const struct deploy_release *choose(struct deploy_target *t, const char *word)
{
    const struct deploy_releases *of = &t->releases;
    char kept[DEPLOY_RELEASES_MAX * 4] = "";
    const struct deploy_release *found = NULL;
    size_t size = 0;

    for (size_t i = 0; i < of->count && found == NULL; i++) {
        const uint32_t number = of->list[i].number;
        const bool meant =
            word != NULL ? command_number(word, 9) == number : is_default_target(t, &of->list[i]);
        found = meant ? &of->list[i] : NULL;
        if (!upgrade_undo_is_temporary(t, &of->list[i])) {
            fly_text_append(kept, sizeof kept, &size, "%s%u", size > 0 ? ", " : "", number);
        }
    }
    if (found == NULL) {
        command_usage("there is no %s%.20s to roll back to; available releases: %s",
                      word != NULL ? "release " : "earlier release of another deploy",
                      word != NULL ? word : "", kept);
    }
    if (found != t->current && upgrade_undo_is_temporary(t, found) &&
        (t->service != NULL || !upgrade_undo_can_resume(t, found))) {
        command_usage("release %u was only a temporary step of a major upgrade: choose an earlier "
                      "or a later one from `flyrpc releases %s`",
                      found->number, t->name);
    }
    return found;
}

static void keep_attached(struct deploy_target *t)
{
    json_t *kept = json_array();
    json_t *notes = json_array();
    const json_t *line = NULL;
    size_t i = 0;

    attached_keep_in_rollback(t->processes[0].program, &t->previous->workload, kept, notes);
    json_array_foreach(notes, i, line)
    {
        command_say(t->command, "%s", json_string_value(line));
    }
    json_decref(notes);
    json_array_foreach(kept, i, line)
    {
        const char *text = json_string_value(line);
        command_say(t->command, "keeping %s, which release %u did not have",
                    text + strspn(text, "-"), t->of.number);
        deploy_release_mix(&t->of, text, strlen(text));
    }
    json_decref(kept);
    for (i = 1; i < t->process_count; i++) {
        t->processes[i].program->workload.links = t->processes[0].program->workload.links;
        t->processes[i].program->workload.n_links = t->processes[0].program->workload.n_links;
    }
}

/* Gives the process the count and size that it has now. */
static void keep_size(struct deploy_process *p, const struct deploy_release *stored,
                      const Fly__V1__AppProcess *live)
{
    p->count = live != NULL ? live->count : 1;
    p->cores = live != NULL ? live->cores : stored->cores;
    p->memory_bytes = live != NULL ? live->memory_bytes : stored->memory_bytes;
    p->reserved = live != NULL ? VM_SIZE_RESERVED_OF(live) : stored->reserved;
}

static bool restores_env; /* --restore-env */
static struct rollback_data data;

static int add_process(struct deploy_target *t, const struct deploy_release *stored)
{
    struct deploy_process *p = &t->processes[t->process_count++];

    *p = (struct deploy_process){.count = 0};
    (void)fly_copy_string(p->name, sizeof p->name, stored->process);
    keep_size(p, stored, deploy_target_live(t, p->name));
    return deploy_target_load_process(t, p, stored->number, stored->digest);
}

static bool has_process(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; i < t->process_count; i++) {
        if (strcmp(t->processes[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* `names` is from the release's record; a release of 0.12 has none. */
static int complete_processes(struct deploy_target *t, const struct deploy_release *to,
                              const json_t *names)
{
    const Fly__V1__AppProcess *live_main = t->live != NULL ? t->live->processes[0] : NULL;
    const char *name = json_string_value(json_array_get(names, 0));

    name = name != NULL ? name : live_main != NULL ? live_main->name : "web";
    const Fly__V1__AppProcess *live = deploy_target_live(t, name);
    if (live == NULL && live_main != NULL && live_main->service == NULL &&
        !has_process(t, live_main->name)) {
        live = live_main; /* it was renamed */
    }
    (void)fly_copy_string(t->processes[0].name, sizeof t->processes[0].name, name);
    keep_size(&t->processes[0], to, live);
    for (size_t i = 1; (name = json_string_value(json_array_get(names, i))) != NULL; i++) {
        if (!has_process(t, name)) {
            return deploy_refuse(
                t->command, t->releases.missing[0] != '\0' ? FLY_ABORTED : FLY_NOT_FOUND,
                FLY__V1__REASON__REASON_NONE,
                "no reachable host stores the process %s of release %u", name, to->number);
        }
    }
    return EXIT_DONE;
}

static int restore_processes(struct deploy_target *t, const struct deploy_release *to)
{
    t->process_count = 0;
    int code = add_process(t, to);

    for (size_t i = 0; i < t->releases.other_count && code == EXIT_DONE; i++) {
        const struct deploy_release *other = &t->releases.others[i];
        if (deploy_release_has(to, other) && t->process_count < DEPLOY_PROCESSES_MAX) {
            code = add_process(t, other);
        }
    }
    json_t *record = record_read(&t->processes[0].program->variables);
    code =
        code == EXIT_DONE ? complete_processes(t, to, json_object_get(record, "processes")) : code;
    json_decref(record);
    return code;
}

/* NULL: the release lacks the service. */
static const struct deploy_release *find_service(struct deploy_target *t,
                                                 const struct deploy_release *release)
{
    struct deploy_process first = {.count = 0};

    for (size_t i = 0; i < t->releases.other_count; i++) {
        const struct deploy_release *other = &t->releases.others[i];
        if (deploy_release_has(release, other) && strcmp(other->process, t->service) == 0) {
            return other;
        }
    }
    /* Only its workload has the name of a main process. */
    const bool is_first =
        deploy_target_load_process(t, &first, release->number, release->digest) == EXIT_DONE &&
        first.program->workload.service != NULL &&
        strcmp(first.program->workload.service->process, t->service) == 0;
    return is_first ? release : NULL;
}

/* By default it takes the newest earlier release in which the service was different. */
static int restore_service(struct deploy_target *t, const char *word)
{
    if (!app_service_is_project(t->live)) {
        command_usage("only the services of a Compose project roll back one by one");
    }
    const struct deploy_release *named = word != NULL ? choose(t, word) : NULL;
    struct deploy_process *p = deploy_target_chosen(t);
    int code = deploy_target_load(t);
    const struct program *now = p->program;

    for (size_t i = 0; i < t->releases.count && code == EXIT_DONE; i++) {
        const struct deploy_release *release = &t->releases.list[i];
        const bool meant = named != NULL ? release == named
                                         : release->number < t->live->number &&
                                               !upgrade_undo_is_temporary(t, release);
        const struct deploy_release *stored = meant ? find_service(t, release) : NULL;
        code = stored != NULL ? deploy_target_load_process(t, p, stored->number, stored->digest)
                              : code;
        if (stored == NULL || code != EXIT_DONE || p->program->workload.service == NULL) {
            continue;
        }
        json_t *notes = persistent_hold(json_array());
        rollback_keep_in_service(p->program, now, restores_env, notes);
        const size_t other_notes = json_array_size(notes);
        rollback_keep_audience(t, p, release->number, notes);
        /* The search must not pass a version that differs only in a port that stays closed. */
        const bool has_notes = json_array_size(notes) > other_notes;
        deploy_spec_digest(t, p);
        if (named != NULL || has_notes ||
            strcmp(p->digest, deploy_target_live(t, p->name)->digest) != 0) {
            rollback_say(t, notes);
            deploy_release_mix(&t->of, p->digest, sizeof p->digest);
            t->purpose = APP_PURPOSE(ROLLBACK);
            t->rollback_release = release->number;
            (void)fly_copy_string(t->rollback_service, sizeof t->rollback_service, p->name);
            (void)snprintf(t->what, sizeof t->what, "rollback of %.28s to release %u", p->name,
                           release->number);
            return rollback_data_choose(t, &data, release->number);
        }
    }
    if (code == EXIT_DONE) {
        command_usage(named != NULL ? "that release has no service %s"
                                    : "no stored release has another version of the service %s",
                      p->name);
    }
    return code;
}

/* False: the user does not want to return to a release that an earlier rollback has left. */
static bool confirm_default(const struct deploy_target *t, const struct deploy_release *to)
{
    const uint32_t undoing =
        t->live != NULL ? release_change_find_undoing(t->view.app, to->number) : 0;

    if (undoing == 0) {
        return true;
    }
    command_say(t->command,
                "warning: this returns to release %u, which was rolled back by release %u; to go "
                "further back, give a number from `flyrpc releases %s`",
                to->number, undoing, t->name);
    return data.yes || data.wanted ||
           command_confirm(t->command, "Return to release %u?", to->number);
}

static int restore(struct deploy_target *t, void *user)
{
    const struct command *command = user;

    if (t->releases.count == 0 && t->releases.missing[0] != '\0') {
        return deploy_refuse(command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                             "host %s is unreachable, and no other host stores a release of %s",
                             t->releases.missing, t->name);
    }
    const char *word = named_release != NULL ? named_release : rollback_data_default(t, &data);
    if (word == NULL && data.after_cancel) {
        return EXIT_DONE; /* the cancellation has left no snapshot to restore */
    }
    if (t->service != NULL) {
        return restore_service(t, word);
    }
    const struct deploy_release *to = choose(t, word);
    const struct deploy_release now = t->of;

    if (to == t->current && t->live != NULL && !data.wanted) {
        if (word == NULL && has_lost_its_hosts(t)) {
            command_say(command,
                        "warning: %s does not answer, so this starts the current release %u again; "
                        "to go back, give a number from `flyrpc releases %s`",
                        t->view.status->unreachable[0], to->number, t->name);
        }
        return EXIT_DONE; /* only its missing replicas start */
    }
    if (word == NULL && !confirm_default(t, to)) {
        return EXIT_ERROR;
    }
    int code = deploy_target_read_previous(t);
    if (code == EXIT_DONE && t->current == NULL) {
        command_say(command,
                    "warning: no host stores release %u any more, so its secrets and "
                    "environment variables are not kept",
                    t->live->number);
    }
    code = code == EXIT_DONE ? restore_processes(t, to) : code;
    code = code == EXIT_DONE ? rollback_keep_in_release(t, to->number, restores_env, !data.wanted)
                             : code;
    if (code != EXIT_DONE) {
        return code;
    }
    t->of = *to;
    json_t *notes = persistent_hold(json_array());
    for (size_t i = 0; i < t->process_count; i++) {
        rollback_keep_audience(t, &t->processes[i], to->number, notes);
    }
    rollback_say(t, notes);
    if (t->processes[0].program->workload.service == NULL && !app_service_is_project(t->live)) {
        keep_attached(t);
    } else {
        rollback_keep_links(t);
    }
    if (t->previous->workload.n_volumes > 0) { /* they cannot move */
        (void)fly_copy_string(t->of.region, sizeof t->of.region, now.region);
    }
    t->purpose = APP_PURPOSE(ROLLBACK);
    t->rollback_release = to->number;
    (void)snprintf(t->what, sizeof t->what, "rollback to release %u", to->number);
    return rollback_data_choose(t, &data, to->number);
}

/* Sets `done` if cancelling a rollout was all that the command had to do. */
static int cancel_rollout(struct deploy_target *t, bool *done)
{
    const bool to_previous = named_release == NULL;
    bool cancelled = false;
    int code = deploy_target_read(t, DEPLOY_TO_READ);

    if (code != EXIT_DONE || t->view.app == NULL || t->view.app->rollout == NULL ||
        !t->view.got->may_change) {
        return code;
    }
    if (!to_previous) { /* refuses an unknown release before anything changes */
        const struct deploy_release *to = choose(t, named_release);
        if (t->view.app->rollout->release != NULL &&
            to->number == t->view.app->rollout->release->number) {
            command_usage("release %u is still being rolled out", to->number);
        }
    }
    code = deploy_watch_cancel(t, to_previous && !data.wanted, &cancelled);
    *done = cancelled && to_previous && !data.wanted;
    data.after_cancel = cancelled;
    return code;
}

static int run(struct deploy_target *t)
{
    bool done = false;
    int code = t->service == NULL ? cancel_rollout(t, &done) : EXIT_DONE;

    if (code == EXIT_DONE && !done && t->service == NULL && named_release == NULL) {
        code = wait_for_hosts(t);
    }
    if (code == EXIT_DONE && !done) {
        code = deploy_rollout_change(t, restore, t->command);
    }
    if (code == EXIT_DONE && !done) {
        code = upgrade_undo_finish(t);
    }
    return command_end(t->command, code);
}

enum { KEY_DETACH = 1, KEY_DOWNTIME, KEY_RESTORE_ENV, KEY_WITH_DATA, KEY_YES, KEY_SKIP };

static void take_rollback_option(int key, const char *value, void *user)
{
    struct deploy_target *t = user;

    (void)value;
    *(key == KEY_DETACH      ? &t->detaches
      : key == KEY_DOWNTIME  ? &t->allow_downtime
      : key == KEY_SKIP      ? &t->skips_snapshot
      : key == KEY_WITH_DATA ? &data.wanted
      : key == KEY_YES       ? &data.yes
                             : &restores_env) = true;
}

COMMAND_MAIN(command_rollback)
{
    static struct deploy_target target;
    static const struct argp_option options[] = {
        {"restore-env", KEY_RESTORE_ENV, NULL, 0,
         "Also restore the release's variables and schedules; secrets stay", 0},
        {"with-data", KEY_WITH_DATA, NULL, 0,
         "Also restore the volumes as they were before the image changed", 0},
        CONFIRM_OPTION(KEY_YES),
        DEPLOY_SKIP_SNAPSHOT_OPTION(KEY_SKIP),
        DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
        DEPLOY_DETACH_OPTION(KEY_DETACH),
        {0}};
    const struct command_spec spec = {
        .name = "flyrpc rollback",
        .args_doc = "APP[/SERVICE] [RELEASE]",
        .app = &app_argument,
        .follows_app = app_argument_is_number,
        .doc = "Rolls an app back to an earlier release (default: that of the previous deploy).\v"
               "During a rollout, it cancels the rollout. Otherwise it creates a new release with "
               "the old files and settings. Secrets, variables from 'flyrpc env', sizes and "
               "replica counts keep their current values. Volumes and links that were added later "
               "stay, but each path gets back the volume that it had. One-shot services, such as "
               "migrations, keep their current version. With --with-data they return too, and the "
               "newer data goes to the trash.",
        .options = options,
        .take = take_rollback_option,
        .user = &target,
        .words_min = 1,
        .words_max = 2,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    deploy_target_init_word(&target, &command, NULL);
    named_release = command.word_count > 1 ? command.words[1] : NULL;
    return run(&target);
}

int rollback_order_main(const Fly__V1__StartDeployRequest *order)
{
    static struct deploy_target target;
    static char number[16];
    struct command command;

    command_begin_for_node(&command, "flyrpc rollback", order->app);
    target.allow_downtime = order->allow_downtime;
    target.skips_snapshot = order->skip_snapshot;
    restores_env = order->restore_env;
    data.wanted = order->with_data;
    (void)snprintf(number, sizeof number, "%u", order->release);
    named_release = order->release != 0 ? number : NULL;
    deploy_target_init(&target, &command, order->app);
    return run(&target);
}
