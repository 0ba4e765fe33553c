#include "client/deploy/deploy_files.h"

#include "client/app/app.h"
#include "client/deploy/deploy_side.h"
#include "proto/auth/token.h"

enum { MEMORY_BYTES = 64000000 };

bool deploy_files_fetch(struct command *command, const Fly__V1__Workload *workload,
                        bool with_packages, char path[static SCRATCH_PATH_SIZE])
{
    static struct launch_input input = {.memory = "", .memory_bytes = MEMORY_BYTES, .cores = 1};
    char *words[] = {
        "sh", "-c",
        with_packages ? "tar -c -f - -C /app ."
                      : "tar -c -f - -C /app --exclude=node_modules --exclude=" APP_PYTHON_PACKAGES
                        " .",
        NULL};
    const bool json = command->json;
    int ended = 0;

    if (workload->folder.len == 0 || workload->release == NULL ||
        (deploy_scopes(command) & TOKEN_SCOPE_EXEC) == 0 || !scratch_folder(path)) {
        return false;
    }
    command_say(command, "reading the app's files from its host");
    program_init(&input.program);
    input.program.given = true;
    input.program.workload.folder = workload->folder;
    input.program.workload.disk_bytes = WORKLOAD_DISK_MIN;
    (void)fly_copy_string(input.region, sizeof input.region, workload->release->region);
    command->json = false; /* a failure here is not the command's result */
    const bool done =
        deploy_side_unpack(command, &input, words, path, &ended, NULL) == EXIT_DONE && ended == 0;
    command->json = json;
    if (!done) {
        scratch_remove(path);
    }
    return done;
}
