/*
 * flyrpc database upgrade - moves PostgreSQL to a new major version in two releases.
 *
 * The first release copies the data into a new volume (templates/upgrade.sh). During its rollout it
 * serves nobody and only reads the old volume, so the old version takes over if it fails. Once it
 * is live, it serves the new volume until the second release, an ordinary one, replaces it. Each
 * run does what the live release calls for, and so continues an earlier run.
 */
#include <string.h>
#include <unistd.h>

#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/command/database/commands.h"
#include "client/command/database/next_image.h"
#include "client/command/database/project_files.h"
#include "client/command/database/upgrade_files.h"
#include "client/command/database/upgrade_trial.h"
#include "client/command/database/upgrade_volumes.h"
#include "client/deploy/compose/stack.h"

enum { KEY_TO = 0x200, KEY_IMAGE, KEY_DOWNTIME, FOLLOW_PAUSE_MS = 200 };

struct upgrade {
    struct command command;
    struct database database;
    const char *to;
    const char *given_image;
    bool allow_downtime;
    struct upgrade_plan plan;
    struct deploy_request request;
    const struct deploy_target *deployed; /* of the redeploy */
    uint32_t number;                      /* of the release that copies */
    char replica[VMID_TEXT_SIZE];         /* in which flyrpc follows the copy; "": none runs */
};

static bool mounts(const Fly__V1__Workload *w, const char *volume)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (strcmp(w->volumes[i]->name, volume) == 0) {
            return true;
        }
    }
    return false;
}

/* A trial takes long enough for another upgrade to begin, whose volumes must stay. */
static int require_unchanged(struct upgrade *u, const struct deploy_target *next)
{
    struct app_view view = {0};
    int code = app_get(&u->command, next->owner, next->name, &view);

    if (code == EXIT_DONE && view.app->revision != next->view.app->revision) {
        code =
            deploy_refuse(&u->command, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                          "another command has changed %s during the trial: try again", next->name);
    }
    app_view_fini(&view);
    return code;
}

/* The trial needs the new image, so it runs once the deploy has pulled that. */
static int prepare_copy(struct upgrade *u, const struct deploy_target *next)
{
    int code = upgrade_trial_run(&u->database, &u->plan, next);

    code = code == EXIT_DONE ? require_unchanged(u, next) : code;
    code = code == EXIT_DONE ? upgrade_volumes_discard(&u->database, &u->plan, false) : code;
    if (code == EXIT_DONE) {
        command_say(&u->command, "%s is down while its data is copied to %s", next->name,
                    u->plan.image);
    }
    return code;
}

/* The file was edited as text, so what counts is how the deploy has understood it. */
static int approve(const struct deploy_target *t, void *user)
{
    struct upgrade *u = user;
    const struct program *server = t->processes[0].program;
    const char *data = upgrade_data_volume(server);
    const bool copies = !database_is_upgrading(&u->database);
    const struct version version = next_image_version(&u->database, server);

    if (version.count > 0 && version.parts[0] != u->plan.major) {
        return deploy_refuse(t->command, DATABASE_REFUSED, "%s has PostgreSQL %u, not %u",
                             server->workload.image->name, version.parts[0], u->plan.major);
    }
    if (data == NULL || strcmp(data, u->plan.new_volume) != 0 ||
        (copies && (!mounts(&server->workload, u->plan.old_volume) ||
                    !mounts(&server->workload, u->plan.work_volume)))) {
        return deploy_refuse(t->command, DATABASE_REFUSED,
                             "the files of %s do not give its volume the expected name, so nothing "
                             "was changed",
                             t->name);
    }
    u->deployed = t;
    return copies ? prepare_copy(u, t) : EXIT_DONE;
}

static int redeploy(struct upgrade *u, const char *text)
{
    u->request.approve = approve;
    u->request.approver = u;
    u->request.hides_result = true;
    request_add(&u->request, app_setting_named("pull"), stack_format("missing"));
    if (u->allow_downtime) {
        request_add(&u->request, app_setting_named("allow-downtime"), NULL);
    }
    return database_redeploy(&u->database, text, &u->request);
}

/* A process can deploy only once, so another one does the rest. */
static int continue_in_child(const struct upgrade *u)
{
    const char *argv[DATABASE_ARGUMENTS_MAX] = {u->command.name,
                                                "database",
                                                "upgrade",
                                                u->database.app.name,
                                                stack_format("--to=%u", u->plan.major),
                                                u->allow_downtime ? "--allow-downtime" : NULL};

    return database_run_instead(&u->command, argv);
}

/* --- the release that copies --- */

static bool finds_replica(void *user, const Fly__V1__AppStatus *status)
{
    struct upgrade *u = user;
    const Fly__V1__AppRollout *rollout = status->app->rollout;

    u->replica[0] = '\0';
    if (rollout == NULL || rollout->release->number != u->number) {
        return true;
    }
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__AppReplica *r = status->replicas[i];
        if (r->release == u->number && strcmp(r->process, DATABASE_UPGRADE_SERVICE) == 0 &&
            r->vm != NULL && r->vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED) {
            (void)fly_copy_string(u->replica, sizeof u->replica, r->vm->id);
        }
    }
    return u->replica[0] != '\0' || rollout->failure != FLY__V1__APP_FAILURE__APP_FAILURE_NONE;
}

/* Follows the copy, also through broken connections, and waits for the end of its rollout. */
static int follow_copy(struct upgrade *u, struct app_view *view)
{
    const struct deploy_target *t = &u->database.app;
    const struct app_wait for_replica = {.done = finds_replica, .user = u};
    const struct app_wait for_end = {.done = app_has_no_rollout};
    int code = app_wait(&u->command, t->owner, t->name, &for_replica, view);

    while (code == EXIT_DONE && u->replica[0] != '\0') {
        const bool has_failed =
            view->app->rollout->failure != FLY__V1__APP_FAILURE__APP_FAILURE_NONE;
        const char *const argv[] = {u->command.name,
                                    "exec",
                                    u->replica,
                                    "--",
                                    "sh",
                                    UPGRADE_SCRIPT,
                                    has_failed ? "abandon" : "follow",
                                    NULL};
        const int followed = database_run_quietly(&u->command, argv);
        if (followed == EXIT_DONE || followed == UPGRADE_SCRIPT_FAILED || has_failed) {
            break;
        }
        code = session_pause(FOLLOW_PAUSE_MS)
                   ? app_wait(&u->command, t->owner, t->name, &for_replica, view)
                   : EXIT_INTERRUPTED;
    }
    return code == EXIT_DONE ? app_wait(&u->command, t->owner, t->name, &for_end, view) : code;
}

static bool runs_again(void *user, const Fly__V1__AppStatus *status)
{
    (void)user;
    return status->settled && strcmp(status->state, "running") == 0;
}

/* NULL: the history does not say that the release has failed. */
static const Fly__V1__AppEvent *find_failure(const Fly__V1__App *app, uint32_t number)
{
    for (size_t i = 0; i < app->n_history; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED && event->release == number) {
            return event;
        }
    }
    return NULL;
}

static int report_failure(struct upgrade *u, struct app_view *view)
{
    const struct deploy_target *t = &u->database.app;
    const struct app_wait wait = {.done = runs_again, .timeout_ms = app_start_limit_ms(view->app)};
    const Fly__V1__AppEvent *failure = find_failure(view->app, u->number);

    if (failure == NULL) { /* the copy may have served clients, so its volume stays */
        return command_fail_text(
            &u->command,
            stack_format("another change of %s has ended the upgrade: see `flyrpc releases %s`",
                         t->name, t->name));
    }
    command_say(&u->command, "%s", failure->text);
    const bool runs = app_wait(&u->command, t->owner, t->name, &wait, view) == EXIT_DONE;
    if (runs) {
        const bool json = u->command.json;
        u->command.json = false; /* the upgrade's failure is the result */
        (void)upgrade_volumes_discard(&u->database, &u->plan, true);
        u->command.json = json;
    }
    return command_fail_text(
        &u->command,
        stack_format("the upgrade has failed, and the data of %s is unchanged: %s", t->name,
                     runs ? "the old version runs again"
                          : "the old version does not run yet, see `flyrpc status`"));
}

static int copy(struct upgrade *u)
{
    const struct database *d = &u->database;
    struct app_view view = {0};
    const char *text = NULL;
    int code = database_require_running(d);

    if (code == EXIT_DONE && (deploy_claims(&u->command).scopes & TOKEN_SCOPE_EXEC) == 0) {
        return deploy_refuse(&u->command, FLY_PERMISSION_DENIED,
                             FLY__V1__REASON__REASON_SCOPE_MISSING,
                             "an upgrade needs a token with the scope exec");
    }
    code = code == EXIT_DONE ? upgrade_files_make(d, &u->plan, &text, &u->request.edits) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    u->request.what = "temporary step of a major upgrade";
    request_add(&u->request, app_setting_named("detach"), NULL);
    code = redeploy(u, text);
    if (code != EXIT_DONE) {
        return code;
    }
    u->number = u->deployed->of.number;
    code = follow_copy(u, &view);
    if (code != EXIT_DONE) {
        command_say(
            &u->command,
            "the upgrade was interrupted, and no data is lost. The old version returns, or the "
            "new one starts if the copy was complete; to finish the upgrade, repeat this command");
    } else if (view.app->current == NULL) {
        code = command_fail_text(&u->command, "the database was destroyed meanwhile");
    } else if (database_release_is_upgrade(view.app->current)) {
        code = continue_in_child(u);
    } else {
        code = report_failure(u, &view);
    }
    app_view_fini(&view);
    return code;
}

/* --- the release that serves --- */

static int finish(struct upgrade *u)
{
    const struct database *d = &u->database;
    json_t *result =
        json_pack("{s:s,s:s,s:i,s:s}", "database", d->app.name, "image", database_image(d),
                  "version", (int)u->plan.major, "volume", u->plan.new_volume);
    const int code = upgrade_volumes_retire(d, &u->plan, result);

    if (code == EXIT_DONE && u->command.json) {
        command_put_json(json_incref(result));
    } else if (code == EXIT_DONE) {
        command_put_line("database", d->app.name);
        command_put_line("image", database_image(d));
        command_put_line("volume", u->plan.new_volume);
    }
    json_decref(result);
    return code;
}

static int serve(struct upgrade *u)
{
    const char *text = NULL;
    int code = database_file_read(&u->database, &text);

    command_step(&u->command, "start_database", NULL, "starting PostgreSQL %u", u->plan.major);
    u->request.edits = upgrade_files_remove();
    u->request.what = stack_format("upgrade to PostgreSQL %u", u->plan.major);
    u->request.stays_stopped = true;
    code = code == EXIT_DONE ? redeploy(u, text) : code;
    if (code != EXIT_DONE) {
        command_say(&u->command,
                    "the upgrade is unfinished: repeat this command. %s has all its data in "
                    "PostgreSQL %u, which starts by itself within a minute",
                    u->database.app.name, u->plan.major);
        return code;
    }
    return finish(u);
}

/* --- the command --- */

static int make_plan(struct upgrade *u)
{
    const struct database *d = &u->database;

    if (!d->kind->needs_dump) {
        return deploy_refuse(&u->command, DATABASE_REFUSED,
                             "%s converts its own files: run `flyrpc databases update %s --to "
                             "VERSION`",
                             d->kind->name, d->app.name);
    }
    int code = database_require_owner(d);
    const struct version live = next_image_version(d, d->app.previous);
    /* A run that continues an upgrade keeps the live image, whose tag may have no version. */
    const bool continues = u->to != NULL && u->given_image == NULL && live.count > 0 &&
                           strcmp(u->to, stack_format("%u", live.parts[0])) == 0;
    code = code == EXIT_DONE
               ? next_image_choose(d, continues ? NULL : u->to, u->given_image, &u->plan.image)
               : code;
    if (code != EXIT_DONE) {
        return code;
    }
    const struct version wanted =
        u->to != NULL ? version_parse(u->to) : version_of_image(u->plan.image);
    if (wanted.count == 0) {
        command_usage("the image's tag has no version: state it with --to");
    }
    u->plan.major = wanted.parts[0];
    return upgrade_volumes_name(d, &u->plan);
}

static int upgrade(struct upgrade *u)
{
    const struct database *d = &u->database;
    const struct version live = next_image_version(d, d->app.previous);
    const int code = make_plan(u);

    if (code != EXIT_DONE) {
        return code;
    }
    if (live.count > 0 && live.parts[0] == u->plan.major) {
        u->plan.new_volume = u->plan.old_volume;
        return database_is_upgrading(d) ? serve(u) : finish(u);
    }
    if (database_is_upgrading(d)) {
        return database_refuse_upgrading(d);
    }
    if (live.count == 0 || live.parts[0] > u->plan.major) {
        return deploy_refuse(&u->command, DATABASE_REFUSED,
                             "the version of %s is %s, so %u is not known to be newer", d->app.name,
                             next_image_text(live), u->plan.major);
    }
    return copy(u);
}

static void take(int key, const char *value, void *user)
{
    struct upgrade *u = user;

    if (key == KEY_DOWNTIME) {
        u->allow_downtime = true;
    } else {
        *(key == KEY_TO ? &u->to : &u->given_image) = command_plain(value);
    }
}

int database_upgrade_command(int argc, char **argv)
{
    static struct upgrade u;
    static const struct argp_option options[] = {
        {"to", KEY_TO, "VERSION", 0, "The new major version, such as 18", 0},
        {"image", KEY_IMAGE, "IMAGE", 0, "The new tag of the same image, if more of it changes", 0},
        DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
        {0}};
    const struct command_spec spec = {
        .name = "flyrpc databases upgrade",
        .args_doc = "DATABASE --to VERSION",
        .doc = "Upgrades PostgreSQL to a new major version, by dump and restore into a new "
               "volume.\v"
               "The command first checks the host's space, and restores the schema as a trial. The "
               "database is "
               "then down for the copy. After a failure, the old version runs again. After a "
               "success, the old "
               "volume goes to the trash. After an interruption, repeat the command.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &u,
    };

    command_begin(&u.command, &spec, argc, argv);
    if (u.to == NULL && u.given_image == NULL) {
        command_usage("give the new major version, as in --to 18");
    }
    const int code = database_open(&u.database, &u.command, u.command.words[0], DEPLOY_TO_CHANGE);
    return command_end(&u.command, code == EXIT_DONE ? upgrade(&u) : code);
}
