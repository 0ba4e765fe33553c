#include "client/deploy/deploy_files.h"

#include <string.h>

#include "client/app/app.h"
#include "client/deploy/deploy_side.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token.h"
#include "proto/base/start_script.h"

enum { MEMORY_BYTES = 64000000, PAUSE_MS = 200 };

/* Volumes below /app stay out of the archive. */
#define ARCHIVE                                                                                    \
    "cd " START_SCRIPT_SOURCE_VIEW                                                                 \
    " 2>/dev/null || set -- -C /app --one-file-system; tar -c -f - \"$@\""

/* NULL: the current release has none. */
static const char *healthy_replica(const struct deploy_rollout *r)
{
    for (size_t i = 0; i < r->copies.count; i++) {
        const struct rollout_copy *copy = &r->copies.copies[i];
        if (copy->state == ROLLOUT_WELL && copy->release.number == r->current->number) {
            return copy->id;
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

bool deploy_files_fetch(const struct deploy_rollout *r, bool with_packages,
                        char path[static SCRATCH_PATH_SIZE])
{
    const Fly__V1__Workload *workload = &r->previous.workload;
    struct command *command = r->command;
    char *words[] = {"sh", "-c",
                     with_packages ? ARCHIVE " ."
                                   : ARCHIVE
                         " --exclude=node_modules --exclude=" APP_PYTHON_PACKAGES " .",
                     NULL};

    if (workload->folder.len == 0 || workload->release == NULL ||
        (deploy_scopes(command) & TOKEN_SCOPE_EXEC) == 0 || !scratch_folder(path)) {
        return false;
    }
    command_say(command, "reading the app's files from its host");
    const char *replica = healthy_replica(r);
    const bool done = (replica != NULL && deploy_side_unpack_from(command, replica, words, path)) ||
                      fetch_with_new_vm(command, workload, words, path);
    if (!done) {
        scratch_remove(path);
    }
    return done;
}

bool deploy_files_adopt(struct deploy_rollout *r)
{
    static char path[SCRATCH_PATH_SIZE];
    struct program *program = &r->input->program;
    const ProtobufCBinaryData wanted = program->workload.folder;
    const ProtobufCBinaryData current = r->previous.workload.folder;
    struct dir dir = {.path = path};
    struct fly_error error = {0};

    if (program->dir.archive != NULL || wanted.len == 0 || wanted.len != current.len ||
        memcmp(wanted.data, current.data, wanted.len) != 0 || !deploy_files_fetch(r, true, path)) {
        return false;
    }
    const bool packed = dir_pack(&dir, &error) == FLY_OK;
    if (packed) {
        program->dir = dir;
        program->workload.folder = (ProtobufCBinaryData){sizeof dir.digest, program->dir.digest};
    }
    scratch_remove(path);
    return packed;
}

bool deploy_files_pull_layers(struct command *command, const Fly__V1__Image *image, uint32_t slice)
{
    enum { ANSWER_MS = 60000 }; /* the host answers late while it unpacks */
    bool whole = true;

    for (size_t i = 0; i < image->n_layers && whole; i++) {
        Fly__V1__UploadRequest request = FLY__V1__UPLOAD_REQUEST__INIT;
        request.slice = slice;
        request.digest = image->layers[i]->digest;
        request.size = image->layers[i]->size;
        request.layer = true;
        for (bool comes = true; comes;) {
            struct rpc_reply reply = {0};
            const bool ok = session_call_again(&command->session, &rpc_edge_upload, &request.base,
                                               ANSWER_MS, &reply, NULL) == FLY_OK;
            const Fly__V1__UploadReply *told = (const Fly__V1__UploadReply *)reply.message;
            whole = ok && !told->comes && told->have >= request.size;
            comes = ok && told->comes && session_pause(PAUSE_MS);
            rpc_reply_fini(&reply);
        }
    }
    return whole;
}
