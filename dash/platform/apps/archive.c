/* archive - passes an archive from a request body to Deploys.Upload, one part at a time. */
#include <inttypes.h>
#include <string.h>

#include "client/lib/output/exits.h"
#include "dash/http/upload.h"
#include "dash/platform/apps/changes.h"
#include "dash/platform/apps/deploys.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/deploys.rpc.h"

struct archive {
    struct api *api;
    char id[CHANGE_ID_SIZE];
    uint64_t received; /* by the edge, perhaps from an earlier request that was interrupted */
};

static void on_reply(struct task *task);

static void on_part(struct http_call *call, uint64_t offset, struct fly_bytes part)
{
    struct archive *archive = http_upload_state(call);
    Fly__V1__UploadDeployRequest request = FLY__V1__UPLOAD_DEPLOY_REQUEST__INIT;
    const uint64_t known = archive->received > offset ? archive->received - offset : 0;
    const size_t skipped = known < part.size ? (size_t)known : part.size;

    request.id = archive->id;
    request.offset = offset + skipped;
    request.data.data = (uint8_t *)(uintptr_t)(part.data + skipped);
    request.data.len = part.size - skipped;
    api_submit(call, task_create(archive->api, http_token(call), &rpc_deploys_upload, &request.base,
                                 on_reply));
}

static void proceed(struct http_call *call, const Fly__V1__Deploy *deploy)
{
    struct archive *archive = http_upload_state(call);
    const bool uploading = deploy->state == FLY__V1__DEPLOY_STATE__DEPLOY_STATE_UPLOADING;
    const bool complete = http_upload_complete(call);

    (void)fly_copy_string(archive->id, sizeof archive->id, deploy->id);
    archive->received = deploy->received;
    if (uploading && !complete) {
        http_upload_read(call, on_part);
    } else if (uploading) {
        api_refuse_input(call, "archive_size must be the size of the file in bytes",
                         "the archive has %" PRIu64 " bytes, which is less than archive_size",
                         http_upload_size(call));
    } else if (!complete && deploy->exit_code == EXIT_NOT_PERMITTED) {
        api_refuse(call, &(struct api_refusal){.status = 403,
                                               .code = "PERMISSION_DENIED",
                                               .message = deploy->error,
                                               .hint = ""});
    } else if (complete) {
        changes_started(archive->api, call, archive->id);
    } else {
        api_refuse(call, &(struct api_refusal){
                             .status = 409,
                             .code = "FAILED_PRECONDITION",
                             .message = "this change is not waiting for an archive",
                             .hint = deploy->error[0] != '\0' ? deploy->error
                                                              : "see GET /v1/changes/{id}"});
    }
}

/* Deploys.Start, Get and Upload all reply with the deploy. */
static void on_reply(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, http_upload_complete(call), NULL, NULL);
    } else if (call != NULL) {
        proceed(call, (const Fly__V1__Deploy *)task->reply.message);
    }
    task_destroy(task);
}

/* False: the call has its response. */
static bool begin(struct api *api, struct http_call *call)
{
    if (http_upload_size(call) == 0) {
        api_refuse_input(call, "send a tar or tar.gz file, for example with curl -T FILE",
                         "the body is empty");
        return false;
    }
    struct archive *archive = http_upload_begin(call, sizeof *archive);
    if (archive != NULL) {
        archive->api = api;
    }
    return archive != NULL;
}

void api_deploy_archive(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;

    if (input_app_name(call, rest) && changes_params(call) && deploys_admit(api, call) &&
        begin(api, call)) {
        request.app = (char *)(uintptr_t)rest;
        request.archive_size = http_upload_size(call);
        api_submit(call, deploys_create_start(api, call, &request, on_reply));
    }
}

void api_upload_archive(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__GetDeployRequest request = FLY__V1__GET_DEPLOY_REQUEST__INIT;

    if (changes_params(call) && changes_check_id(call, rest) && begin(api, call)) {
        request.id = (char *)(uintptr_t)rest;
        api_submit(call,
                   task_create(api, http_token(call), &rpc_deploys_get, &request.base, on_reply));
    }
}
