/* flyrpc backup - backups of the whole cluster in a restic repository. */
#include <string.h>
#include <unistd.h>

#include "client/apps/app_calls.h"
#include "client/apps/app_databases.h"
#include "client/backup/manage.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/backup/backup_input.h"
#include "client/command/backup/backup_print.h"
#include "client/command/backup/backup_run.h"
#include "client/lib/app_output/shape_backup.h"
#include "fly/v1/backups.rpc.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"

#define ACTION(name) FLY__V1__BACKUP_ACTION__BACKUP_ACTION_##name
#define OPTION(name, key, value, help)                                                             \
    {                                                                                              \
        name, BACKUP_OPTION_##key, value, 0, help, 0                                               \
    }
#define ACCESS_OPTIONS                                                                             \
    OPTION("password-file", PASSWORD_FILE, "FILE", "Read the repository's password from FILE"),    \
        OPTION("ssh-key", SSH_KEY, "FILE", "SFTP: a private key without a passphrase"),            \
        OPTION("known-hosts", KNOWN_HOSTS, "FILE",                                                 \
               "SFTP: the host key (default: trust the first)"),                                   \
        OPTION("cacert", CACERT, "FILE", "Trust this CA for the repository's server")
#define REPOSITORY_OPTIONS                                                                         \
    OPTION("node", NODE, "NAME", "The only node that reaches the repository, or any"),             \
        ACCESS_OPTIONS
#define REPOSITORY_DOC                                                                             \
    "Without REPOSITORY or RESTIC_REPOSITORY, uses the cluster's repository. Needs a token with "  \
    "scope admin."

static struct command command;
static struct backup_input input;

static void take_repository(void)
{
    backup_input_repository(&input, command.word_count > 0 ? command.words[0] : NULL);
}

static void begin(struct command_spec spec, Fly__V1__BackupAction action, int argc, char **argv)
{
    backup_input_init(&input, action);
    spec.take = backup_input_take;
    spec.user = &input;
    if (action != ACTION(NOW) && action != ACTION(OFF) && spec.args_doc == NULL) {
        spec.args_doc = "[REPOSITORY]";
        spec.words_max = 1;
    }
    command_begin(&command, &spec, argc, argv);
    if (spec.words_max > 0 && action != ACTION(SETUP) && !input.abandon) {
        take_repository();
    }
}

/* Takes `result`, which may be NULL. */
static int finish(int code, json_t *result, backup_print *print)
{
    json_t *list = json_object_get(result, "backups");

    if (result != NULL && code != EXIT_DONE) {
        command_say(&command, "%s", fly_json_text(json_object_get(result, "error"), "message"));
    }
    if (command.json && list != NULL) {
        command_put_json_lines(json_incref(list));
    } else if (command.json && result != NULL) {
        command_put_json(json_incref(result));
    } else if (code == EXIT_DONE) {
        print(result);
    }
    json_decref(result);
    return command_end(&command, code);
}

static int run(backup_print *print)
{
    json_t *result = NULL;
    const int code = backup_run(&command, &input.request, &result);

    return finish(code, result, print);
}

/* Without the stored settings, a setup would replace them with the defaults. */
static int inherit_settings(void)
{
    const Fly__V1__BackupStatusRequest request = FLY__V1__BACKUP_STATUS_REQUEST__INIT;
    const struct session_limits limits = command.session.limits;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (command_call(&command, &rpc_backups_status, &request.base, false, &reply, &code) ==
        FLY_OK) {
        backup_input_inherit(&input, ((const Fly__V1__BackupStatus *)reply.message)->settings);
    }
    rpc_reply_fini(&reply);
    command.session.limits = limits; /* the job may take longer than a call */
    return code;
}

static int setup(int argc, char **argv)
{
    static const struct argp_option options[] = {
        OPTION("every", EVERY, "DURATION", "The time between backups (default: 1d)"),
        OPTION("keep-last", KEEP_LAST, "N", "Keep the newest N backups (default: 3)"),
        OPTION("keep-daily", KEEP_DAILY, "N", "Also keep one for each of N days (default: 7)"),
        OPTION("keep-weekly", KEEP_WEEKLY, "N", "Keep one backup for each of N weeks (default: 4)"),
        OPTION("keep-monthly", KEEP_MONTHLY, "N",
               "Keep one backup for each of N months (default: 6)"),
        REPOSITORY_OPTIONS,
        {0}};

    begin(
        (struct command_spec){
            .name = "flyrpc backup setup",
            .doc = "Turns on scheduled, encrypted backups of the whole cluster.\v"
                   "REPOSITORY is a restic repository, which is created if necessary: a "
                   "directory on a node, sftp:USER@HOST:/PATH, s3:HOST/BUCKET, b2:, azure: or "
                   "rest:. The cluster stores the password (RESTIC_PASSWORD, "
                   "RESTIC_PASSWORD_FILE or RESTIC_PASSWORD_COMMAND) and credentials such as "
                   "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Run it again to change a "
                   "setting: what you do not mention stays, and the defaults apply only the first "
                   "time. Another REPOSITORY needs its own password and credentials. "
                   "Needs a token with scope admin.",
            .options = options},
        ACTION(SETUP), argc, argv);
    const int code = inherit_settings();
    if (code != EXIT_DONE) {
        return command_end(&command, code);
    }
    take_repository();
    return run(backup_print_setup);
}

static int now(int argc, char **argv)
{
    begin((struct command_spec){.name = "flyrpc backup now",
                                .doc = "Makes a backup, verifies the repository and prunes it.\v"
                                       "Exits 1 if the backup failed or is partial. Needs a token "
                                       "with scope admin."},
          ACTION(NOW), argc, argv);
    return run(backup_print_now);
}

static int list(int argc, char **argv)
{
    static const struct argp_option options[] = {
        OPTION("from", FROM, "ID", "List the contents of this backup"), REPOSITORY_OPTIONS, {0}};

    begin((struct command_spec){.name = "flyrpc backup list",
                                .doc = "Lists the backups in a repository.\v" REPOSITORY_DOC,
                                .options = options},
          ACTION(LIST), argc, argv);
    return run(backup_print_list);
}

static int check(int argc, char **argv)
{
    static const struct argp_option options[] = {REPOSITORY_OPTIONS, {0}};

    begin((struct command_spec){.name = "flyrpc backup check",
                                .doc =
                                    "Reads and verifies all data in a repository.\v" REPOSITORY_DOC,
                                .options = options},
          ACTION(CHECK), argc, argv);
    return run(backup_print_check);
}

static int off(int argc, char **argv)
{
    begin((struct command_spec){.name = "flyrpc backup off",
                                .doc = "Turns backups off, and forgets the repository's password.\v"
                                       "The repository is not changed. Needs a token with scope "
                                       "admin."},
          ACTION(OFF), argc, argv);
    return run(backup_print_off);
}

/* The answer may also include the app's databases in the request. */
static bool confirms_overwrite(const json_t *result)
{
    const json_t *existing = json_object_get(result, "existing");
    const json_t *databases = json_object_get(result, "databases_left");
    char answer[16] = "";

    if (strcmp(fly_json_text(json_object_get(result, "error"), "code"), "ALREADY_EXISTS") != 0 ||
        command.json || isatty(STDIN_FILENO) != 1) {
        return false;
    }
    for (size_t i = 0; json_is_string(json_array_get(existing, i)); i++) {
        command_say(&command, "%s exists", json_string_value(json_array_get(existing, i)));
    }
    (void)fputs("Their changes since the backup will be lost. Type 'yes' to overwrite them",
                stderr);
    for (size_t i = 0; json_is_string(json_array_get(databases, i)); i++) {
        (void)fprintf(stderr, "%s %s",
                      i == 0 ? ", or 'all' to also overwrite the database" : " and",
                      json_string_value(json_array_get(databases, i)));
    }
    (void)fputs(": ", stderr);
    if (fgets(answer, sizeof answer, stdin) == NULL) {
        return false;
    }
    if (json_array_size(databases) > 0 && strcmp(answer, "all\n") == 0) {
        input.request.with_databases = true;
        return true;
    }
    return strcmp(answer, "yes\n") == 0;
}

/* Needs no repository, because that may be what was lost. */
static int abandon(void)
{
    const Fly__V1__StartBackupRequest *q = &input.request;
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct app_view view = {0};
    struct rpc_reply reply = {0};
    json_t *result = NULL;

    if (q->app[0] == '\0' || q->volume[0] != '\0' || q->from[0] != '\0' || q->skip_existing ||
        q->purge || q->dry_run || q->with_databases || q->copy_name[0] != '\0' ||
        input.describes_repository || command.word_count > 0) {
        command_usage("--abandon needs --app, and can be combined only with --owner");
    }
    int code = app_get(&command, q->owner, q->app, &view);
    if (code == EXIT_DONE && view.app->restoring == NULL) {
        code = command_fail_text(&command, "the app has no unfinished restore; for another user's "
                                           "app, add --owner");
    } else if (code == EXIT_DONE) {
        request.name = view.app->name;
        request.owner = view.app->owner;
        request.change = FLY__V1__APP_CHANGE__APP_CHANGE_RESTORE;
        request.revision = view.app->revision;
        request.restore_stops = true;
        code = app_send_change(&command, &request, &reply);
        result = code == EXIT_DONE ? shape_backup_abandoned(view.app) : NULL;
    }
    rpc_reply_fini(&reply);
    app_view_fini(&view);
    return finish(code, result, backup_print_abandon);
}

static int restore(int argc, char **argv)
{
    static const struct argp_option options[] = {
        OPTION("app", APP, "NAME", "Only this app, with its volumes and domains"),
        OPTION("as", AS, "NAME", "Start a copy of --app beside it, with this name"),
        OPTION("with-databases", WITH_DATABASES, NULL,
               "Also restore or copy --app's own databases"),
        OPTION("volume", VOLUME, "NAME", "Restore only this volume"),
        OPTION("owner", OWNER, "USER", "Whose app or volume, if the name is ambiguous"),
        OPTION("from", FROM, "ID", "Restore from this backup (default: the newest)"),
        OPTION("yes", YES, NULL, "Overwrite apps and volumes without asking"),
        OPTION("skip-existing", SKIP_EXISTING, NULL, "Restore only what the cluster lacks"),
        OPTION("purge", PURGE, NULL, "Keep none of the replaced data in the trash"),
        OPTION("dry-run", DRY_RUN, NULL, "Only show what would be restored"),
        OPTION("abandon", ABANDON, NULL, "End --app's unfinished restore; keep its volumes"),
        REPOSITORY_OPTIONS,
        {0}};
    json_t *result = NULL;

    begin(
        (struct command_spec){
            .name = "flyrpc backup restore",
            .doc = "Restores the whole cluster, one app or one volume from a backup.\v"
                   "Verifies the data first, and asks before it overwrites anything. An app that "
                   "exists keeps its collaborators, followed branch, stopped services, standby "
                   "settings and volume sizes. A copy from --as has volumes of its own, and no "
                   "domains, published ports, schedules, links or host paths. A partly restored "
                   "app cannot start. Continue an interrupted restore with --skip-existing, or "
                   "write everything again with --yes. " REPOSITORY_DOC,
            .options = options},
        ACTION(RESTORE), argc, argv);
    if (input.abandon) {
        return abandon();
    }
    if (input.request.copy_name[0] != '\0') {
        if (input.request.app[0] == '\0') {
            command_usage("--as needs --app");
        }
        input.request.action = ACTION(RESTORE_COPY);
    }
    if (input.request.with_databases && input.request.app[0] == '\0') {
        command_usage("--with-databases needs --app; a restore of the whole cluster has all apps");
    }
    int code = EXIT_DONE;
    if (input.request.purge && !command_requires(&command, CHANGE_PURGING_RESTORES, &code)) {
        return finish(code, NULL, backup_print_restore);
    }
    code = backup_run(&command, &input.request, &result);
    if (code == EXIT_DONE || !confirms_overwrite(result)) {
        return finish(code, result, backup_print_restore);
    }
    static char from[32];
    (void)fly_copy_string(from, sizeof from, fly_json_text(result, "backup"));
    json_decref(result);
    input.request.from = from;
    input.request.overwrite = true;
    return run(backup_print_restore);
}

static int keys(int argc, char **argv)
{
    static const struct argp_option options[] = {
        OPTION("from", FROM, "ID", "Read this backup (default: the newest)"), ACCESS_OPTIONS, {0}};
    struct backup_job job = {.command = &command};

    begin(
        (struct command_spec){
            .name = "flyrpc backup keys",
            .args_doc = "REPOSITORY DIRECTORY",
            .doc = "Writes the cluster's keys from a backup into a new directory.\v"
                   "Runs restic on this machine, and needs no cluster. A cluster that is created "
                   "with `flynode init --keys DIRECTORY` accepts the old tokens and logins.",
            .words_min = 2,
            .words_max = 2,
            .local = true,
            .options = options},
        ACTION(LIST), argc, argv);
    job.result = json_object();
    restic_init(&job.restic, &input.repository, NULL);
    const bool ok = backup_write_keys(&job, input.request.from, command.words[1]);
    json_t *result = ok ? json_incref(job.result) : NULL;
    const int code = ok ? EXIT_DONE : command_fail_text(&command, job.error.text);
    restic_fini(&job.restic);
    backup_job_fini(&job);
    return finish(code, result, backup_print_keys);
}

static int status(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc backup status",
        .doc = "Shows the backup settings, the last backup, what it skipped, and the last copy of "
               "each volume.\v"
               "Needs a token with scope read. Only admins see the repository and other users' "
               "volumes."};
    const Fly__V1__BackupStatusRequest request = FLY__V1__BACKUP_STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    json_t *result = NULL;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_backups_status, &request.base, false, &reply, &code) ==
        FLY_OK) {
        result = shape_backup_status(reply.message);
    }
    rpc_reply_fini(&reply);
    return finish(code, result, backup_print_status);
}

COMMAND_MAIN(command_backup)
{
    static const struct command_entry commands[] = {
        {"setup", setup, "Turn on scheduled backups", "/mnt/backup/flylight"},
        {"now", now, "Make a backup now", NULL},
        {"status", status, "Show the schedule, and the last copy of each volume", NULL},
        {"list", list, "List the backups", NULL},
        {"restore", restore, "Restore the cluster, an app or a volume", "--app shop"},
        {"check", check, "Verify all data in the repository", NULL},
        {"keys", keys, "Extract the cluster's keys for a new first node",
         "/mnt/backup/flylight ./keys"},
        {"off", off, "Turn off backups", NULL},
    };

    return command_dispatch_or(strcmp(argv[0], "backups") == 0 ? "list" : "status", "flyrpc backup",
                               "Backs up and restores volumes, apps and the cluster.", commands,
                               FLY_ARRAY_COUNT(commands), argc, argv);
}
