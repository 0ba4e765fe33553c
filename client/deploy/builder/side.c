#include "client/deploy/builder/side.h"

#include <archive.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/hint.h"
#include "client/deploy/builder/build_log.h"
#include "client/lib/setting_field.h"
#include "client/worker/unpack.h"
#include "client/workload/launch_wait.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/process.h"
#include "proto/base/start_script.h"
#include "proto/base/text.h"
#include "proto/model/app/app_volumes.h"
#include "proto/model/run_label.h"

enum { NOBODY = 65534 };
enum { LIFE_S = 86400 }; /* of what nobody could end */

/* Ends at once on the stop signal, even if the image names one that `sleep` ignores. */
#define IDLE                                                                                       \
    "trap 'kill -KILL 0; exit' TERM $FLYLIGHT_STOP_SIGNAL; while :; do sleep 1000 & wait; done"

static char *build_command[] = {"sh", "-c", START_SCRIPT_BUILD, NULL};

/* The VM itself only waits: `exec` brings the program, its terminal and its exit code. */
static int launch(struct command *command, const struct launch_input *like,
                  struct launching_result *result)
{
    /* with the prefix, the host lays out the volumes as it does for the app */
    char *words[] = {"sh", "-c",
                     like->program.workload.command == build_command   ? START_SCRIPT_BUILD IDLE
                     : app_volumes_has_script(&like->program.workload) ? START_SCRIPT_PREFIX IDLE
                                                                       : IDLE,
                     NULL};
    Fly__V1__Volume shared[WORKLOAD_VOLUMES_MAX];
    Fly__V1__Volume *volumes[WORKLOAD_VOLUMES_MAX];
    Fly__V1__Container container;
    struct launch_input input = *like;
    Fly__V1__Workload *workload = &input.program.workload;

    for (size_t i = 0; i < app_setting_count; i++) {
        if (app_settings[i].only_replicas) {
            setting_field_clear(&app_settings[i], workload);
        }
    }
    if (workload->builder) { /* a builder brings its own command and times */
        workload->stop_timeout_ms = like->program.workload.stop_timeout_ms;
    } else {
        workload->command = words;
        workload->n_command = 3;
        workload->ttl_s = LIFE_S;
    }
    workload->restart = FLY__V1__RESTART__RESTART_NO;
    workload->release = NULL;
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
    }
    input.count = 1;
    if (strncmp(input.labels, RUN_LABEL, strlen(RUN_LABEL)) != 0) {
        input.labels[0] = '\0';
    }
    /* Events have no labels, so the dashboard's overview knows a deploy's own VMs by this name. */
    char name[FLY_NAME_SIZE];
    (void)snprintf(name, sizeof name, "flylight-temporary-%08x",
                   (unsigned)fly_rng_next(&command->session.rng));
    input.name = input.labels[0] == '\0' ? name : "";
    struct launching_spec spec = launch_spec(&input, command, program_bytes(&input.program));
    program_launch(&input.program, command, &spec, result);
    if (result->end == OUTCOME_OK) {
        struct launch_wait wait;
        launch_wait_init(&wait, command, result->launched->vm);
        launch_wait(&wait, command, 0);
        return launch_wait_end(&wait, command);
    }
    hint_omit_launch_key(&result->failure);
    command_explain_old(command, &result->failure);
    return command_fail(command, &result->failure);
}

/* The child has what a signal means. */
int deploy_side_exec(const struct command *command, const char *vm, char *const *words, int input,
                     int output)
{
    const char *argv[DEPLOY_SIDE_WORDS_MAX + 5] = {"flyrpc", "exec", vm, "--"};
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    struct sigaction before;
    int errors[2] = {-1, -1};
    int status = 0;

    for (size_t i = 0; words[i] != NULL && i < DEPLOY_SIDE_WORDS_MAX; i++) {
        argv[4 + i] = words[i];
    }
    FLY_CHECK(sigaction(SIGINT, &ignore, &before) == 0);
    FLY_CHECK(!build_log_is_wanted() || pipe2(errors, O_CLOEXEC) == 0);
    const pid_t child = command_again_redirected(command, argv, input, output, errors[1]);
    if (errors[0] >= 0) {
        (void)close(errors[1]);
        if (child > 0) {
            build_log_relay(errors[0], child);
        }
        (void)close(errors[0]);
    }
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
        (void)kill(child, SIGTERM);
    }
    (void)sigaction(SIGINT, &before, NULL);
    if (status == 0 || (WIFEXITED(status) && WEXITSTATUS(status) == EXIT_INTERRUPTED)) {
        build_log_forget();
    }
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

int deploy_side_open(struct command *command, const struct launch_input *like, struct side_vm *vm)
{
    struct launching_result result;
    const int code = launch(command, like, &result);

    *vm = (struct side_vm){.id = ""};
    if (result.end == OUTCOME_OK) {
        (void)fly_copy_string(vm->id, sizeof vm->id, result.launched->vm->id);
        (void)fly_copy_string(vm->machine, sizeof vm->machine, result.launched->vm->machine);
    }
    launching_result_fini(&result);
    return code;
}

void deploy_side_close(struct command *command, struct side_vm *vm)
{
    if (vm->id[0] != '\0') {
        const bool interrupted = session_resume(); /* or the VM would keep its cores for a day */
        destroy(command, vm->id);
        vm->id[0] = '\0';
        if (interrupted) {
            session_interrupt();
        }
    }
}

int deploy_side(struct command *command, const struct launch_input *like, char *const *words,
                int output, int *ended, char machine[static FLY_NAME_SIZE])
{
    struct side_vm vm;
    const int code = deploy_side_open(command, like, &vm);

    if (code == EXIT_DONE) {
        (void)fly_copy_string(machine, FLY_NAME_SIZE, vm.machine);
        *ended = deploy_side_exec(command, vm.id, words, -1, output);
    }
    deploy_side_close(command, &vm);
    return code;
}

static bool become_nobody(void)
{
    return chown(".", NOBODY, NOBODY) == 0 && setgroups(0, NULL) == 0 &&
           setresgid(NOBODY, NOBODY, NOBODY) == 0 && setresuid(NOBODY, NOBODY, NOBODY) == 0;
}

/* It reads its input to the end even after a failure, so that the sender's own failure can be told
 * apart. */
int deploy_side_unpack_stdin(const char *directory)
{
    struct fly_error error = {0};
    char rest[4096];

    (void)archive_version_number(); /* loads libarchive while this process can read all files */
    if (chdir(directory) != 0) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "%.200s: %s", directory, strerror(errno));
    } else if (geteuid() == 0 && !become_nobody()) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "cannot become the user nobody: %s",
                            strerror(errno));
    } else {
        (void)unpack_app_files(STDIN_FILENO, &error);
    }
    while (read(STDIN_FILENO, rest, sizeof rest) > 0) {
    }
    if (error.status != FLY_OK) {
        (void)dprintf(STDOUT_FILENO, "%s", error.text);
    }
    return error.status == FLY_OK ? EXIT_DONE : EXIT_ERROR;
}

/* A child process that unpacks a tar archive. Any program in the VM may have written that archive,
 * so root unpacks it as the user nobody. */
struct unpacker {
    pid_t child;
    int cause;
};

static struct unpacker unpacker_start(const char *directory, int archive)
{
    const char *const argv[] = {"flyrpc", DEPLOY_SIDE_UNPACK_WORD, directory, NULL};
    pid_t child = -1;
    int cause[2];

    FLY_CHECK(pipe2(cause, O_CLOEXEC) == 0);
    const struct fly_process process = {.argv = argv,
                                        .program = again_program(),
                                        .files = {FLY_FILE_COPY(archive), FLY_FILE_COPY(cause[1])},
                                        .closes_others = true};
    (void)fly_process_start(&process, &child);
    (void)close(cause[1]);
    return (struct unpacker){.child = child, .cause = cause[0]};
}

static enum fly_status unpacker_wait(const struct unpacker *u, struct fly_error *error)
{
    char cause[RPC_TEXT_SIZE] = "";
    char clean[RPC_TEXT_SIZE];
    int status = -1;

    while (u->child > 0 && waitpid(u->child, &status, 0) < 0 && errno == EINTR) {
    }
    const bool known = read(u->cause, cause, sizeof cause - 1) > 0;
    (void)close(u->cause);
    fly_text_copy(known ? cause : "the process failed", clean, sizeof clean, FLY_TEXT_LINE);
    return status == 0 ? FLY_OK
                       : fly_error_set(error, FLY_UNAVAILABLE, "cannot be unpacked: %.250s", clean);
}

/* Closes the pipe. `sent`: the sender succeeded. Otherwise its failure is the one to report. */
static bool finish_download(const struct command *command, const struct unpacker *u, int pipe,
                            bool sent)
{
    struct fly_error error = {0};

    (void)close(pipe);
    const bool unpacked = unpacker_wait(u, &error) == FLY_OK;
    if (sent && !unpacked) {
        command_say(command, "the downloaded files %s", error.text);
    }
    return sent && unpacked;
}

int deploy_side_unpack(struct command *command, const struct launch_input *like, char *const *words,
                       const char *folder, int *ended, char *machine)
{
    char ignored[FLY_NAME_SIZE];
    int pipes[2];
    struct launch_input input = *like;

    input.program.workload.n_volumes = 0;
    FLY_CHECK(pipe2(pipes, O_CLOEXEC) == 0);
    const struct unpacker unpacker = unpacker_start(folder, pipes[0]);
    (void)close(pipes[0]);
    const int code =
        deploy_side(command, &input, words, pipes[1], ended, machine != NULL ? machine : ignored);
    const bool sent = code == EXIT_DONE && *ended == 0;
    return finish_download(command, &unpacker, pipes[1], sent) || !sent ? code : EXIT_ERROR;
}

int deploy_side_build(struct command *command, const struct launch_input *like, char *const *words,
                      const char *folder, int *ended, char *machine)
{
    struct launch_input input = *like;

    input.program.workload.command = build_command;
    input.program.workload.n_command = 3;
    return deploy_side_unpack(command, &input, words, folder, ended, machine);
}

enum fly_status deploy_side_unpack_file(int archive, const char *folder, struct fly_error *error)
{
    const struct unpacker unpacker = unpacker_start(folder, archive);

    return unpacker_wait(&unpacker, error);
}

bool deploy_side_unpack_from(const struct command *command, const char *vm, char *const *words,
                             const char *folder)
{
    int pipes[2];

    FLY_CHECK(pipe2(pipes, O_CLOEXEC) == 0);
    const struct unpacker unpacker = unpacker_start(folder, pipes[0]);
    (void)close(pipes[0]);
    return finish_download(command, &unpacker, pipes[1],
                           deploy_side_exec(command, vm, words, -1, pipes[1]) == 0);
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
