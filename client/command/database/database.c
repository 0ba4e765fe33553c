#include "client/command/database/database.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/deploy/compose/stack.h"
#include "client/deploy/driver/driver.h"
#include "client/deploy/rollout/missing_volume.h"
#include "client/lib/advice.h"
#include "client/lib/scratch.h"
#include "client/lib/volume/missing.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/process.h"

enum { PASSWORD_BYTES = 20, LOOK_MS = 20 };

/* --- what exists --- */

static int refuse_old_data(struct database *d)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct command *command = d->app.command;
    const char *name = stack_format("%s" DATABASE_VOLUME_SUFFIX, d->app.name);
    struct rpc_reply reply = {0};
    bool exists = false;
    int code = EXIT_DONE;

    request.subject = d->app.owner;
    if (command_call(command, &rpc_edge_volumes, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__VolumesReply *list = (const Fly__V1__VolumesReply *)reply.message;
        for (size_t i = 0; i < list->n_volumes; i++) {
            const char *other = list->volumes[i]->name;
            if (strcmp(other, name) == 0 || missing_volume_precedes(name, other)) {
                name = stack_format("%s", other);
                exists = true;
            }
        }
        const char *absent = volume_absent_host(list, name);
        for (size_t i = 0; i < list->n_missing && absent == NULL; i++) {
            if (missing_volume_precedes(name, list->missing[i]->name)) {
                absent = volume_absent_host(list, list->missing[i]->name);
            }
        }
        if (exists) {
            code = deploy_refuse(command, DATABASE_REFUSED,
                                 "the volume %s remains of an earlier database, whose password is "
                                 "unknown: bring that app back with `flyrpc trash restore`, choose "
                                 "another %s, or run `flyrpc volume remove %s`",
                                 name, ADVISE_ACTION(ADVICE_CHOOSE_NAME), name);
        } else if (absent != NULL) {
            code = deploy_refuse(
                command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                "%s does not answer, and may have a volume %s with older data", absent, name);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

static bool is_of_kind(const Fly__V1__AppRelease *live, const struct database_kind *kind)
{
    const Fly__V1__Service *service = live->processes[0]->service;

    for (size_t i = 0; service != NULL && i < service->n_link_ports; i++) {
        if (service->link_ports[i] == kind->port) {
            return strcmp(live->processes[0]->name, kind->name) == 0;
        }
    }
    return false;
}

static int read_url(struct database *d)
{
    struct deploy_target *t = &d->app;
    const bool fits = is_of_kind(t->live, d->kind);
    const int code = fits ? deploy_target_load(t) : EXIT_DONE;

    if (code != EXIT_DONE) {
        return code;
    }
    const Fly__V1__Variable *password =
        fits ? variables_get(&t->previous->variables, d->kind->secrets[0]) : NULL;
    if (password == NULL) {
        return deploy_refuse(t->command, DATABASE_REFUSED,
                             "the app %s exists, and is not a database of `flyrpc databases add "
                             "%s`: choose another %s",
                             t->name, d->kind->name, ADVISE_ACTION(ADVICE_CHOOSE_NAME));
    }
    const Fly__V1__Image *image = t->previous->workload.image;
    if (d->image != NULL && image != NULL && strcmp(image->name, d->image) != 0) {
        return deploy_refuse(t->command, DATABASE_REFUSED,
                             "%s already runs %s, and --image applies only to a new database: omit "
                             "the option, choose another %s, or see `flyrpc databases --help`",
                             t->name, image->name, ADVISE_ACTION(ADVICE_CHOOSE_NAME));
    }
    d->url = database_kind_url(d->kind, t->name, password->value);
    d->has_query = d->kind->query_variable != NULL &&
                   variables_get(&t->previous->variables, d->kind->query_variable) != NULL;
    return EXIT_DONE;
}

int database_read(struct database *d)
{
    struct deploy_target *t = &d->app;
    const int code = deploy_target_read(t, DEPLOY_TO_CHANGE);
    char why[RPC_TEXT_SIZE];

    if (code != EXIT_DONE) {
        return code;
    }
    if (deploy_target_name_taken(t, why)) {
        return deploy_refuse(t->command, DATABASE_REFUSED, "%s: choose another %s", why,
                             ADVISE_ACTION(ADVICE_CHOOSE_NAME));
    }
    if (strcmp(t->owner, deploy_claims(t->command).subject) != 0) {
        return deploy_refuse(t->command, DATABASE_REFUSED,
                             "the name %s belongs to an app of the user %s: choose another %s",
                             t->name, t->owner, ADVISE_ACTION(ADVICE_CHOOSE_NAME));
    }
    if (t->live != NULL) {
        return read_url(d);
    }
    return refuse_old_data(d);
}

int database_open(struct database *d, struct command *command, const char *name,
                  enum deploy_purpose purpose)
{
    struct deploy_target *t = &d->app;

    deploy_target_init(t, command, name);
    int code = deploy_target_read(t, purpose);
    code = code == EXIT_DONE ? deploy_target_require(t) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    d->kind = t->live != NULL ? database_kind_named(t->live->processes[0]->name) : NULL;
    const bool fits = d->kind != NULL && is_of_kind(t->live, d->kind);
    code = fits ? deploy_target_load(t) : EXIT_DONE;
    if (code == EXIT_DONE && (!fits || t->previous->workload.image == NULL)) {
        return deploy_refuse(command, DATABASE_REFUSED,
                             "%s is not a database of `flyrpc databases add`: see `flyrpc apps`",
                             name);
    }
    return code;
}

const char *database_image(const struct database *d)
{
    return d->app.previous->workload.image->name;
}

bool database_release_is_upgrade(const Fly__V1__AppRelease *release)
{
    return release->n_processes == 2 &&
           strcmp(release->processes[1]->name, DATABASE_UPGRADE_SERVICE) == 0 &&
           deploy_has_name(release->processes[0]->read_only_volumes,
                           release->processes[0]->n_read_only_volumes,
                           release->processes[1]->n_read_only_volumes > 0
                               ? release->processes[1]->read_only_volumes[0]
                               : "");
}

bool database_is_upgrading(const struct database *d)
{
    return database_release_is_upgrade(d->app.live);
}

int database_refuse_upgrading(const struct database *d)
{
    if (!database_is_upgrading(d)) {
        return EXIT_DONE;
    }
    const Fly__V1__Variable *version = variables_get(&d->app.previous->variables, "NEW_VERSION");
    return deploy_refuse(
        d->app.command, DATABASE_REFUSED,
        "an upgrade of %s is unfinished: run `flyrpc databases upgrade %s --to %s`", d->app.name,
        d->app.name, version != NULL ? version->value : "VERSION");
}

int database_require_owner(const struct database *d)
{
    const struct token_claims claims = deploy_claims(d->app.command);

    if (strcmp(claims.subject, d->app.owner) == 0 || (claims.scopes & TOKEN_SCOPE_ADMIN) != 0) {
        return EXIT_DONE;
    }
    return deploy_refuse(
        d->app.command, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
        "only %s, who owns %s, or an admin can do this", d->app.owner, d->app.name);
}

/* A new database also has no replica, but nobody has scaled it yet. */
static bool was_scaled_to_zero(const struct deploy_target *database)
{
    const Fly__V1__App *app = database->view.app;

    for (size_t i = 0; database->live->processes[0]->count == 0 && i < app->n_history &&
                       app->history[i]->kind != FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED;
         i++) {
        if (app->history[i]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_SCALED) {
            return true;
        }
    }
    return false;
}

bool database_is_stopped(const struct deploy_target *database)
{
    return database->view.app->stopped || database->live->processes[0]->stopped ||
           was_scaled_to_zero(database);
}

enum { RESTART_MS = 30000 };

/* A change of the standby restarts the server, which is unhealthy meanwhile. */
static bool may_be_restarting(const Fly__V1__AppStatus *status)
{
    return strcmp(status->state, "unhealthy") == 0;
}

/* From its third restart on, the server counts as failed until it is back. */
static bool restarts_as_failed(const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && vm->state == FLY__V1__VM_STATE__VM_STATE_CREATING) {
            return strcmp(status->state, "failed") == 0;
        }
    }
    return false;
}

/* `user` points to the time at which such a restart is a crash loop; 0 until one is seen. */
static bool start_has_ended(void *user, const Fly__V1__AppStatus *status)
{
    int64_t *overdue_ms = user;

    if (restarts_as_failed(status)) {
        *overdue_ms = *overdue_ms != 0 ? *overdue_ms : fly_clock_boot_ms() + RESTART_MS;
        return fly_clock_boot_ms() >= *overdue_ms;
    }
    return status->healthy > 0 ||
           (strcmp(status->state, "starting") != 0 && !may_be_restarting(status));
}

int database_require_running(const struct database *d)
{
    const struct deploy_target *t = &d->app;
    int64_t overdue_ms = 0;
    const struct app_wait wait = {.done = start_has_ended,
                                  .user = &overdue_ms,
                                  .timeout_ms = may_be_restarting(t->view.status)
                                                    ? RESTART_MS
                                                    : app_start_limit_ms(t->view.app)};
    struct app_view view = {0};
    int code = EXIT_DONE;

    if (!start_has_ended(&overdue_ms, t->view.status)) {
        command_step(t->command, "start_app", t->name, "waiting for %s to start", t->name);
        code = app_wait(t->command, t->owner, t->name, &wait, &view);
    }
    const Fly__V1__AppStatus *status = view.status != NULL ? view.status : t->view.status;
    if (status->healthy == 0 && (code == EXIT_DONE || code == EXIT_DEADLINE)) {
        code = deploy_refuse(t->command, DATABASE_REFUSED,
                             "%s must be running, and is %s: see `flyrpc status %s`", t->name,
                             status->state, t->name);
    }
    app_view_fini(&view);
    return code;
}

void database_check_image(const char *image)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@";

    if (!isalnum((unsigned char)image[0]) || image[strspn(image, allowed)] != '\0') {
        command_usage("--image needs the name of an image in a registry, such as postgres:16");
    }
}

const char *database_new_password(void)
{
    uint8_t random[PASSWORD_BYTES];
    char *password = deploy_allocate(2 * PASSWORD_BYTES + 1);

    randombytes_buf(random, sizeof random);
    fly_hex_encode(random, sizeof random, password);
    return password;
}

bool database_password_is_generated(const char *password)
{
    uint8_t bytes[PASSWORD_BYTES];

    return fly_hex_decode(password, strlen(password), bytes, sizeof bytes);
}

/* --- other commands as steps --- */

static int wait_for_child(pid_t child)
{
    int status = 0;
    pid_t ended = 0;

    while ((ended = waitpid(child, &status, WNOHANG)) == 0 && session_pause(LOOK_MS)) {
    }
    if (ended == 0) {
        /* Ctrl-C has reached the child too, and a second signal would end it abruptly. */
        if (tcgetpgrp(STDERR_FILENO) != getpgrp()) {
            (void)kill(child, SIGINT);
        }
        (void)fly_process_wait(child);
        return EXIT_INTERRUPTED;
    }
    return ended == child && WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_ERROR;
}

static void add_shared_options(const struct command *command,
                               const char *argv[static DATABASE_ARGUMENTS_MAX])
{
    size_t count = 0;

    while (argv[count] != NULL) {
        count++;
    }
    if (command->timeout_given_ms != 0) {
        argv[count++] = stack_format("--timeout=%lldms", (long long)command->timeout_given_ms);
    }
    argv[count] = command->json ? "--json" : NULL;
}

int database_run_quietly(const struct command *command, const char *const *argv)
{
    const int output = scratch_file();
    const pid_t child = output >= 0 ? command_again(command, argv, output) : -1;

    if (output >= 0) {
        (void)close(output);
    }
    return child > 0 ? wait_for_child(child) : EXIT_ERROR;
}

/* The script travels on stdin, so no command line has its secrets. With the braces, the shell reads
 * all of it before any of its commands can. */
int database_ask(const struct deploy_target *database, const char *script, int output)
{
    const char *server = stack_format("%s/%s", database->name, database->live->processes[0]->name);
    const char *const argv[] = {database->command->name, "exec", server, "--", "sh", NULL};
    const int input = scratch_file();
    pid_t child = -1;

    if (input < 0) {
        return EXIT_ERROR;
    }
    if (dprintf(input, "{\n%s\n}\n", script) > 0 && lseek(input, 0, SEEK_SET) == 0) {
        child = command_again_with(database->command, argv, input, output);
    }
    (void)close(input);
    return child > 0 ? wait_for_child(child) : EXIT_ERROR;
}

int database_run_script(const struct deploy_target *database, const char *script)
{
    const int output = scratch_file();

    if (output < 0) {
        return EXIT_ERROR;
    }
    const int code = database_ask(database, script, output);
    (void)close(output);
    return code;
}

int database_run_instead(const struct command *command,
                         const char *argv[static DATABASE_ARGUMENTS_MAX])
{
    add_shared_options(command, argv);
    const pid_t child = command_again(command, argv, -1);
    return child > 0 ? wait_for_child(child)
                     : command_fail_text(command, "cannot start another flyrpc process");
}

/* Only the result of a step that fails is shown. */
static int run_step(const struct command *command, const char *argv[static DATABASE_ARGUMENTS_MAX])
{
    const int output = scratch_file();

    add_shared_options(command, argv);
    const pid_t child = output >= 0 ? command_again(command, argv, output) : -1;
    const int code = child > 0 ? wait_for_child(child)
                               : command_fail_text(command, "cannot start another flyrpc process");
    json_t *result =
        command->json && child > 0 && code != EXIT_DONE && lseek(output, 0, SEEK_SET) == 0
            ? json_loadfd(output, 0, NULL)
            : NULL;
    if (result != NULL) {
        command_put_json(result);
    }
    if (output >= 0) {
        (void)close(output);
    }
    return code == EXIT_DONE && session_interrupted() ? EXIT_INTERRUPTED : code;
}

/* Turning TLS on needs the scope exec. Without TLS, lib/pq needs the query. */
static const char *choose_template(const struct database *d)
{
    static const char key[] = "    environment:\n";
    const char *text = d->kind->template;
    const char *at = strstr(text, key);

    if (d->kind->tls_script == NULL || at == NULL ||
        (deploy_claims(d->app.command).scopes & TOKEN_SCOPE_EXEC) != 0) {
        return text;
    }
    command_say(
        d->app.command,
        "warning: the token lacks the scope exec, so %s gets no TLS, and its URL ends in %s",
        d->app.name, d->kind->query);
    return stack_format("%.*s%s      %s: disable\n%s", (int)(at - text), text, key,
                        d->kind->query_variable, at + strlen(key));
}

static bool write_project(const struct database *d, const char *path)
{
    FILE *file = fopen(stack_format("%s/compose.yaml", path), "we");
    const bool ok =
        file != NULL && fputs(database_kind_file(choose_template(d), d->image), file) >= 0;

    return (file == NULL || fclose(file) == 0) && ok;
}

static char directory[SCRATCH_PATH_SIZE];

static void remove_directory(void)
{
    scratch_remove(directory);
}

static int create(const struct database *d)
{
    static struct deploy_request request = {.source = directory,
                                            .trust = REQUEST_UNTRUSTED_DIRECTORY,
                                            .only_new = true,
                                            .without_replicas = true,
                                            .hides_result = true};

    if (!scratch_folder(directory)) {
        return command_fail_text(d->app.command, stack_format("cannot create a temporary "
                                                              "directory: %s",
                                                              strerror(errno)));
    }
    FLY_CHECK(atexit(remove_directory) == 0);
    request.beside = d->beside;
    request_add(&request, app_setting_named("name"), stack_format("%s", d->app.name));
    for (size_t i = 0; i < DATABASE_SECRETS_MAX && d->kind->secrets[i] != NULL; i++) {
        request_add(&request, app_setting_named("secret"),
                    stack_format("%s=%s", d->kind->secrets[i], database_new_password()));
    }
    if (d->region != NULL && d->region[0] != '\0') {
        request_add(&request, app_setting_named("region"), stack_format("%s", d->region));
    }
    if (d->allow_single_host) {
        request_add(&request, app_setting_named("allow-single-host"), NULL);
    }
    const int code = write_project(d, directory)
                         ? deploy_run(d->app.command, &request)
                         : command_fail_text(d->app.command, "cannot write a temporary file");
    return code == EXIT_DONE && session_interrupted() ? EXIT_INTERRUPTED : code;
}

static int start(const struct database *d)
{
    const char *argv[DATABASE_ARGUMENTS_MAX] = {d->app.command->name, "scale", d->app.name, "1"};
    const Fly__V1__AppStatus *status = d->app.view.status;

    if (status->healthy > 0 && strcmp(status->state, "running") == 0) {
        return EXIT_DONE;
    }
    if (database_is_stopped(&d->app)) {
        command_say(d->app.command, "warning: %s stays stopped: `flyrpc scale %s 1` starts it",
                    d->app.name, d->app.name);
        return EXIT_DONE;
    }
    command_step(d->app.command, "start_app", d->app.name, "starting %s", d->app.name);
    return run_step(d->app.command, argv);
}

int database_provide(struct database *d)
{
    struct command *command = d->app.command;
    int code = EXIT_DONE;

    if (d->url == NULL) {
        command_step(command, "create_app", d->app.name, "creating the app %s", d->app.name);
        code = create(d);
        code = code == EXIT_DONE ? database_read(d) : code;
    } else {
        command_say(command, "using the existing database %s", d->app.name);
    }
    if (code == EXIT_DONE && d->url == NULL) {
        return command_fail_text(command, "the new app was destroyed meanwhile");
    }
    return code == EXIT_DONE ? start(d) : code;
}
