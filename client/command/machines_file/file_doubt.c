#include "client/command/machines_file/file_doubt.h"

#include "fly/v1/machines_file.rpc.h"

static bool predates_file(const struct failure *failure)
{
    return failure->status == FLY_UNIMPLEMENTED ||
           failure_cause(failure) == FLY__V1__CAUSE__CAUSE_NEEDS_UPGRADE;
}

struct file_doubt file_doubt_find(struct command *command, int64_t timeout_ms)
{
    Fly__V1__ExportMachinesRequest request = FLY__V1__EXPORT_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct file_doubt doubt = {.exists = false};

    request.limit = 1;
    if (session_call(&command->session, &rpc_machines_file_export, &request.base, timeout_ms,
                     &reply, &failure) == FLY_OK) {
        const Fly__V1__ExportMachinesReply *file = (const void *)reply.message;
        /* A damaged file has lost nothing that an absent peer could restore. */
        doubt = (struct file_doubt){!file->current && !file->damaged, file->version, FLY_OK};
    } else {
        doubt.exists = !predates_file(&failure);
        doubt.status = failure.status;
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return doubt;
}

struct file_doubt file_doubt_find_first(struct command *command)
{
    command_limit(command);
    return file_doubt_find(command, command->timeout_ms / 2);
}

void file_doubt_warn(struct command *command, struct file_doubt doubt, const char *lost)
{
    if (doubt.exists) {
        command_say(
            command,
            "cannot rule out that a machines file is lost with %s (%s): if you have applied one, "
            "apply it again afterwards",
            lost, doubt.status == FLY_OK ? "too few peers answer" : fly_status_name(doubt.status));
    }
}
