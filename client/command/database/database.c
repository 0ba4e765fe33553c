#include "client/command/database/database.h"

#include <errno.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/cluster_version.h"
#include "client/cli/print.h"
#include "client/deploy/compose/stack.h"
#include "client/deploy/driver/driver.h"
#include "client/lib/scratch.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/process.h"
#include "proto/model/software.h"

enum { PASSWORD_BYTES = 20, ARGUMENTS_MAX = 16, LOOK_MS = 20 };

#define REFUSED FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE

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
            exists = exists || strcmp(list->volumes[i]->name, name) == 0;
        }
        if (exists) {
            code = deploy_refuse(command, REFUSED,
                                 "the volume %s remains of an earlier database, whose password is "
                                 "unknown: bring that app back with `flyrpc trash restore`, choose "
                                 "another --name, or run `flyrpc volume remove %s`",
                                 name, name);
        } else if (list->n_unreachable > 0) {
            code =
                deploy_refuse(command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                              "%s does not answer, and may have a volume %s with older data",
                              list->unreachable[0], name);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

static bool offers_port(const Fly__V1__Service *service, uint32_t port)
{
    for (size_t i = 0; service != NULL && i < service->n_link_ports; i++) {
        if (service->link_ports[i] == port) {
            return true;
        }
    }
    return false;
}

static int read_url(struct database *d)
{
    struct deploy_target *t = &d->app;
    const Fly__V1__AppProcess *server = t->live->processes[0];
    const bool fits =
        strcmp(server->name, d->kind->name) == 0 && offers_port(server->service, d->kind->port);
    const int code = fits ? deploy_target_load(t) : EXIT_DONE;

    if (code != EXIT_DONE) {
        return code;
    }
    const Fly__V1__Variable *password =
        fits ? variables_get(&t->previous->variables, d->kind->secrets[0]) : NULL;
    if (password == NULL) {
        return deploy_refuse(t->command, REFUSED,
                             "the app %s exists, and is not a database of `flyrpc add %s`: choose "
                             "another --name",
                             t->name, d->kind->name);
    }
    const Fly__V1__Image *image = t->previous->workload.image;
    if (d->image != NULL && image != NULL && strcmp(image->name, d->image) != 0) {
        return deploy_refuse(t->command, REFUSED,
                             "%s already runs %s, and --image applies only to a new database: omit "
                             "the option, or choose another --name",
                             t->name, image->name);
    }
    d->url = database_kind_url(d->kind, t->name, password->value);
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
        return deploy_refuse(t->command, REFUSED, "%s: choose another --name", why);
    }
    if (strcmp(t->owner, deploy_claims(t->command).subject) != 0) {
        return deploy_refuse(t->command, REFUSED,
                             "the name %s belongs to an app of the user %s: choose another --name",
                             t->name, t->owner);
    }
    if (t->live != NULL) {
        return read_url(d);
    }
    if (cluster_version_below(t->command, SOFTWARE_ADDRESSES)) {
        return deploy_refuse(t->command, FLY_ABORTED, FLY__V1__REASON__REASON_NONE,
                             "a database needs Flylight 0.14.0 on all nodes: finish the upgrade "
                             "(see 'flyrpc members')");
    }
    return refuse_old_data(d);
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

/* `argv` has room for the shared options. Only the result of a step that fails is shown. */
static int run_step(const struct command *command, const char *argv[static ARGUMENTS_MAX])
{
    const int output = scratch_file();
    size_t count = 0;

    while (argv[count] != NULL) {
        count++;
    }
    if (command->timeout_given_ms != 0) {
        argv[count++] = stack_format("--timeout=%lldms", (long long)command->timeout_given_ms);
    }
    argv[count] = command->json ? "--json" : NULL;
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

static bool write_project(const struct database *d, const char *path)
{
    json_t *override = json_pack("{s:{s:{s:s*}}}", "services", d->kind->name, "image", d->image);
    FILE *file = fopen(stack_format("%s/compose.yaml", path), "we");
    bool ok = file != NULL && fputs(d->kind->template, file) >= 0;

    ok = (file == NULL || fclose(file) == 0) && ok;
    ok = ok && (d->image == NULL ||
                json_dump_file(override, stack_format("%s/compose.override.yaml", path),
                               JSON_INDENT(2)) == 0);
    json_decref(override);
    return ok;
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
    request_add(&request, app_setting_named("name"), stack_format("%s", d->app.name));
    for (size_t i = 0; i < DATABASE_SECRETS_MAX && d->kind->secrets[i] != NULL; i++) {
        uint8_t random[PASSWORD_BYTES];
        char password[2 * PASSWORD_BYTES + 1];
        randombytes_buf(random, sizeof random);
        fly_hex_encode(random, sizeof random, password);
        request_add(&request, app_setting_named("secret"),
                    stack_format("%s=%s", d->kind->secrets[i], password));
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
    const char *argv[ARGUMENTS_MAX] = {"flyrpc", "scale", d->app.name, "1"};
    const Fly__V1__AppStatus *status = d->app.view.status;

    if (status->healthy > 0 && strcmp(status->state, "running") == 0) {
        return EXIT_DONE;
    }
    command_say(d->app.command, "starting %s", d->app.name);
    return run_step(d->app.command, argv);
}

int database_provide(struct database *d)
{
    struct command *command = d->app.command;
    int code = EXIT_DONE;

    if (d->url == NULL) {
        command_say(command, "creating the app %s", d->app.name);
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
