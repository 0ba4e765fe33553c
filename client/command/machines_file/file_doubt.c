#include "client/command/machines_file/file_doubt.h"

#include "client/cli/cluster_version.h"
#include "fly/v1/machines_file.rpc.h"
#include "proto/base/clock.h"
#include "proto/model/software.h"

/* A cluster with an older member has no machines file. */
static bool met_older_node(const struct session *session)
{
    return session->hello != NULL &&
           version_is_below(session->hello->version, SOFTWARE_CLUSTER_FILE);
}

static const char *cause_of(struct file_doubt doubt)
{
    if (doubt.status == FLY_OK) {
        return "too few peers answer";
    }
    return doubt.status == FLY_UNIMPLEMENTED ? "no edge answers" : fly_status_name(doubt.status);
}

struct file_doubt file_doubt_find(struct command *command, int64_t timeout_ms)
{
    Fly__V1__ExportMachinesRequest request = FLY__V1__EXPORT_MACHINES_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() + timeout_ms;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct file_doubt doubt = {.exists = false};
    struct session session;

    /* The question may move to an edge, but the change must stay with the node that admits. */
    session_init_beside(&session, &command->session);
    request.limit = 1;
    if (session_need(&session, SOFTWARE_CLUSTER_FILE >> 8, timeout_ms, &failure) == FLY_OK &&
        session_call(&session, &rpc_machines_file_export, &request.base,
                     until_ms - fly_clock_boot_ms(), &reply, &failure) == FLY_OK) {
        const Fly__V1__ExportMachinesReply *file = (const void *)reply.message;
        /* A damaged file has lost nothing that an absent peer could restore. */
        doubt = (struct file_doubt){!file->current && !file->damaged, file->version, FLY_OK};
    } else {
        doubt.exists = !met_older_node(&session) &&
                       failure_cause(&failure) != FLY__V1__CAUSE__CAUSE_NEEDS_UPGRADE;
        doubt.status = failure.status;
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    session_fini(&session);
    return doubt;
}

struct file_doubt file_doubt_find_first(struct command *command)
{
    command_limit(command);
    return file_doubt_find(command, command->timeout_ms / 2);
}

void file_doubt_warn(struct command *command, struct file_doubt doubt, const char *lost)
{
    /* An older edge refuses the question as a node without that role does. */
    if (doubt.exists && !(doubt.status == FLY_UNIMPLEMENTED &&
                          cluster_version_below(command, SOFTWARE_CLUSTER_FILE))) {
        command_say(
            command,
            "cannot rule out that a machines file is lost with %s (%s): if you have applied one, "
            "apply it again afterwards",
            lost, cause_of(doubt));
    }
}
