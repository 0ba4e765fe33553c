#include "client/deploy/deploy_side.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/cluster_version.h"
#include "client/workload/launch_wait.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/process.h"
#include "proto/base/start_script.h"
#include "proto/model/app_volumes.h"
#include "proto/model/run_label.h"
#include "proto/model/software.h"

enum { LIFE_S = 86400 }; /* of what nobody could end */

/* Ends at once on the stop signal, even if the image names one that `sleep` ignores. */
#define IDLE                                                                                       \
    "trap 'kill -KILL 0; exit' TERM $FLYLIGHT_STOP_SIGNAL; while :; do sleep 1000 & wait; done"

/* The VM itself only waits: `exec` brings the program, its terminal and its exit code. */
static int launch(struct command *command, const struct launch_input *like,
                  struct launching_result *result)
{
    /* with the prefix, the host lays out the volumes as it does for the app */
    char *words[] = {
        "sh", "-c",
        app_volumes_has_script(&like->program.workload) ? START_SCRIPT_PREFIX IDLE : IDLE, NULL};
    Fly__V1__Volume shared[WORKLOAD_VOLUMES_MAX];
    Fly__V1__Volume *volumes[WORKLOAD_VOLUMES_MAX];
    Fly__V1__Container container;
    struct launch_input input = *like;
    Fly__V1__Workload *workload = &input.program.workload;

    workload->command = words;
    workload->n_command = 3;
    workload->port = 0;
    workload->health = (char *)(uintptr_t) "";
    workload->restart = FLY__V1__RESTART__RESTART_NO;
    workload->ttl_s = LIFE_S;
    workload->release = NULL;
    workload->subnet = 0;
    workload->check = NULL;
    workload->sleep_ms = 0;
    workload->stop_signal = 0;
    workload->stop_timeout_ms = 0;
    FLY_CHECK(workload->n_volumes <= WORKLOAD_VOLUMES_MAX);
    for (size_t i = 0; i < workload->n_volumes; i++) {
        shared[i] = *workload->volumes[i];
        shared[i].shared = !shared[i].concurrent;
        volumes[i] = &shared[i];
    }
    workload->volumes = volumes;
    if (workload->container != NULL) { /* a shell as process 1 would not end at the stop signal */
        container = *workload->container;
        container.pid1 = false;
        workload->container = &container;
        workload->n_publish = 0;
    }
    input.count = 1;
    if (cluster_version_below(command, SOFTWARE_RESERVATIONS)) {
        input.reserved = (struct reservation){input.cores * MILLICORES, 0};
    }
    if (strncmp(input.labels, RUN_LABEL, strlen(RUN_LABEL)) != 0) {
        input.labels[0] = '\0';
    }
    input.name = "";
    struct launching_spec spec = launch_spec(&input, command, program_bytes(&input.program));
    program_launch(&input.program, command, &spec, result);
    if (result->end == OUTCOME_OK) {
        struct launch_wait wait;
        launch_wait_init(&wait, command, result->launched->vm);
        launch_wait(&wait, command, 0);
        return launch_wait_end(&wait, command);
    }
    command_explain_old(command, &result->failure);
    return command_fail(command, &result->failure);
}

/* The child has what a signal means. */
static int run(const struct command *command, const char *vm, char *const *words, int output)
{
    const char *argv[DEPLOY_SIDE_WORDS_MAX + 5] = {"flyrpc", "exec", vm, "--"};
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    struct sigaction before;
    int status = 0;

    for (size_t i = 0; words[i] != NULL && i < DEPLOY_SIDE_WORDS_MAX; i++) {
        argv[4 + i] = words[i];
    }
    FLY_CHECK(sigaction(SIGINT, &ignore, &before) == 0);
    const pid_t child = command_again(command, argv, output);
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
        (void)kill(child, SIGTERM);
    }
    (void)sigaction(SIGINT, &before, NULL);
    return child < 0           ? EXIT_ERROR
           : WIFEXITED(status) ? WEXITSTATUS(status)
                               : 128 + WTERMSIG(status);
}

static void destroy(struct command *command, char *id)
{
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.vm = id;
    if (command_try(command, &rpc_edge_destroy, &request.base, &reply, &failure) != FLY_OK &&
        failure.status != FLY_NOT_FOUND) {
        command_say(command, "cannot destroy the temporary VM %s: %s", id, failure.message);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}

int deploy_side(struct command *command, const struct launch_input *like, char *const *words,
                int output, int *ended, char machine[static FLY_NAME_SIZE])
{
    struct launching_result result;
    int code = launch(command, like, &result);

    if (code == EXIT_DONE) {
        (void)fly_copy_string(machine, FLY_NAME_SIZE, result.launched->vm->machine);
        *ended = run(command, result.launched->vm->id, words, output);
    }
    if (result.end == OUTCOME_OK) {
        const bool interrupted = session_resume(); /* or the VM would keep its cores for a day */
        destroy(command, result.launched->vm->id);
        if (interrupted) {
            session_interrupt();
        }
    }
    launching_result_fini(&result);
    return code;
}

/* Unpacks what comes from `from`. Whatever ran in the VM may have written it: root does it as
 * nobody.
 */
static pid_t unpack(const char *to, int from)
{
    static const char *const argv[] = {"setpriv",
                                       "--reuid=65534",
                                       "--regid=65534",
                                       "--clear-groups",
                                       "--no-new-privs",
                                       "tar",
                                       "-x",
                                       "--no-same-owner",
                                       "--no-same-permissions",
                                       "-f",
                                       "-",
                                       NULL};
    const bool root = geteuid() == 0;
    const struct fly_process tar = {
        .argv = root ? argv : argv + 5, .directory = to, .files = {FLY_FILE_COPY(from)}};
    pid_t child = -1;

    if (root && chown(to, 65534, 65534) != 0) {
        return -1;
    }
    return fly_process_start(&tar, &child) == 0 ? child : -1;
}

int deploy_side_unpack(struct command *command, const struct launch_input *like, char *const *words,
                       const char *folder, int *ended, char *machine)
{
    char ignored[FLY_NAME_SIZE];
    int pipes[2];
    int unpacked = 0;
    struct launch_input input = *like;

    input.program.workload.n_volumes = 0;
    FLY_CHECK(pipe2(pipes, O_CLOEXEC) == 0);
    const pid_t child = unpack(folder, pipes[0]);
    (void)close(pipes[0]);
    int code =
        deploy_side(command, &input, words, pipes[1], ended, machine != NULL ? machine : ignored);
    if (child > 0 && (code != EXIT_DONE || *ended != 0)) {
        (void)kill(child, SIGKILL); /* or tar's complaint would follow the real error */
    }
    (void)close(pipes[1]);
    while (child > 0 && waitpid(child, &unpacked, 0) < 0 && errno == EINTR) {
    }
    if (code == EXIT_DONE && *ended == 0 && (child < 0 || unpacked != 0)) {
        command_say(
            command,
            "cannot unpack the downloaded files: check free disk space and that tar is installed");
        code = EXIT_ERROR;
    }
    return code;
}

bool deploy_side_unpack_from(const struct command *command, const char *vm, char *const *words,
                             const char *folder)
{
    int pipes[2];
    int unpacked = -1;

    FLY_CHECK(pipe2(pipes, O_CLOEXEC) == 0);
    const pid_t child = unpack(folder, pipes[0]);
    (void)close(pipes[0]);
    const int ended = run(command, vm, words, pipes[1]);
    (void)close(pipes[1]);
    while (child > 0 && waitpid(child, &unpacked, 0) < 0 && errno == EINTR) {
    }
    return ended == 0 && unpacked == 0;
}

int deploy_side_run(struct command *command, const struct launch_input *like, char *const *program,
                    size_t count, int *ended, char machine[static FLY_NAME_SIZE])
{
    const Fly__V1__Workload *w = &like->program.workload;
    char *words[DEPLOY_SIDE_WORDS_MAX + 1] = {NULL};
    size_t at = 0;

    if (app_volumes_has_script(w)) {
        memcpy(words, w->command, 3 * sizeof words[0]);
        words[3] = w->command[0];
        at = 4;
    }
    for (size_t i = 0; i < count && at < DEPLOY_SIDE_WORDS_MAX; i++) {
        words[at++] = program[i];
    }
    return deploy_side(command, like, words, -1, ended, machine);
}
