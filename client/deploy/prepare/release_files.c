#include "client/deploy/prepare/release_files.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/say.h"
#include "client/deploy/builder/side.h"
#include "client/source/detect/app.h"
#include "proto/auth/token.h"
#include "proto/base/start_script.h"

enum { MEMORY_BYTES = 64000000 };

/* Volumes below /app stay out of the archive. */
#define ARCHIVE                                                                                    \
    "cd " START_SCRIPT_SOURCE_VIEW                                                                 \
    " 2>/dev/null || set -- -C /app --one-file-system; tar -c -f - \"$@\""

/* NULL: the current release has none. */
static const char *healthy_replica(const struct deploy_target *t)
{
    for (size_t i = 0; t->view.status != NULL && i < t->view.status->n_replicas; i++) {
        const Fly__V1__AppReplica *replica = t->view.status->replicas[i];
        if (replica->vm != NULL && replica->vm->healthy && replica->release == t->current->number) {
            return replica->vm->id;
        }
    }
    return NULL;
}

static bool fetch_with_new_vm(struct command *command, const Fly__V1__Workload *workload,
                              char *const *words, const char *path)
{
    static struct launch_input input = {.memory = "", .memory_bytes = MEMORY_BYTES, .cores = 1};
    const bool json = command->json;
    int ended = 0;

    program_init(&input.program);
    input.program.given = true;
    input.program.workload.folder = workload->folder;
    input.program.workload.disk_bytes = WORKLOAD_DISK_MIN;
    (void)fly_copy_string(input.region, sizeof input.region, workload->release->region);
    command->json = false; /* a failure here is not the command's result */
    const bool done =
        deploy_side_unpack(command, &input, words, path, &ended, NULL) == EXIT_DONE && ended == 0;
    command->json = json;
    return done;
}

bool deploy_files_fetch(const struct deploy_target *t, char path[static SCRATCH_PATH_SIZE])
{
    const Fly__V1__Workload *workload = &t->previous->workload;
    struct command *command = t->command;
    char *words[] = {"sh", "-c",
                     ARCHIVE " --exclude=node_modules --exclude=" APP_PYTHON_PACKAGES " .", NULL};

    if (workload->folder.len == 0 || workload->release == NULL ||
        (deploy_claims(command).scopes & TOKEN_SCOPE_EXEC) == 0 || !scratch_folder(path)) {
        return false;
    }
    command_step(command, "read_files", NULL, "reading the app's files from its host");
    const char *replica = healthy_replica(t);
    const bool done = (replica != NULL && deploy_side_unpack_from(command, replica, words, path)) ||
                      fetch_with_new_vm(command, workload, words, path);
    if (!done) {
        scratch_remove(path);
    }
    return done;
}

int deploy_files_ask(const struct deploy_target *t, char *const *words)
{
    const char *replica = t->current != NULL ? healthy_replica(t) : NULL;

    if (replica == NULL || (deploy_claims(t->command).scopes & TOKEN_SCOPE_EXEC) == 0) {
        return -1;
    }
    const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (nothing < 0) {
        return -1;
    }
    const int code = deploy_side_exec(t->command, replica, words, nothing, nothing);
    (void)close(nothing);
    return code;
}
