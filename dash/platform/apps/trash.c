/* trash - the routes that list, restore and permanently delete the entries of the trash. */
#include <string.h>

#include "client/lib/app_output/shape_trash.h"
#include "dash/platform/apps/changes.h"
#include "dash/platform/apps/deploys.h"
#include "dash/platform/apps/reading_app.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/trash.rpc.h"
#include "proto/base/check.h"

enum { ID_DIGITS = 12 };

/* False: the call has its response. */
static bool take_id(struct http_call *call, const char *id)
{
    if (strlen(id) != ID_DIGITS || id[strspn(id, "0123456789abcdefghijklmnopqrstuvwxyz")] != '\0') {
        api_refuse_input(call, "GET /v1/trash lists the entries",
                         "the id must be %d lower-case letters and digits", ID_DIGITS);
        return false;
    }
    return true;
}

/* An unset shell variable must not turn a request about one user into one about the caller. */
static bool take_user(struct http_call *call, char user[static TOKEN_SUBJECT_SIZE])
{
    const struct api_param params[] = {{"user", user, TOKEN_SUBJECT_SIZE}};

    if (!api_params(call, params, FLY_ARRAY_COUNT(params))) {
        return false;
    }
    if (http_param_name(call, 0) != NULL && user[0] == '\0') {
        api_refuse_input(call, "", "user must not be empty");
        return false;
    }
    return true;
}

void api_list_trash(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    char user[TOKEN_SUBJECT_SIZE] = "";

    (void)rest;
    if (take_user(call, user)) {
        request.subject = user;
        request.with_written = true;
        api_forward(api, call, &rpc_trash_list, &request.base, shape_trash);
    }
}

static void read_written(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    const Fly__V1__App *app = reading_record(task, session);

    if (app == NULL) {
        if (task->status == FLY_OK) {
            reading_fail_without_record(task);
        }
        return;
    }
    request.subject = app->owner;
    request.predict_app = reading->name;
    request.with_written = true;
    if (reading_call(task, session, &rpc_trash_list, &request.base)) {
        reading->result = shape_written_reply(task->reply.message);
    }
}

void api_list_written(struct api *api, struct http_call *call, const char *rest)
{
    if (input_app_name(call, rest) && api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, read_written);
    }
}

void api_empty_trash(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__EmptyTrashRequest request = FLY__V1__EMPTY_TRASH_REQUEST__INIT;
    char user[TOKEN_SUBJECT_SIZE] = "";

    (void)rest;
    if (take_user(call, user)) {
        request.subject = user;
        api_forward(api, call, &rpc_trash_empty, &request.base, shape_trash);
    }
}

void api_delete_trash_entry(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__EmptyTrashRequest request = FLY__V1__EMPTY_TRASH_REQUEST__INIT;
    char *id = (char *)(uintptr_t)rest;

    if (api_params(call, NULL, 0) && take_id(call, id)) {
        request.ids = &id;
        request.n_ids = 1;
        api_forward(api, call, &rpc_trash_empty, &request.base, shape_trash);
    }
}

void api_restore_trash_entry(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"name", .type = INPUT_TEXT}};
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    json_t *body = take_id(call, rest) && changes_params(call)
                       ? input_body(call, fields, FLY_ARRAY_COUNT(fields))
                       : NULL;

    if (body != NULL) {
        request.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_RESTORE_TRASH;
        request.trash_id = (char *)(uintptr_t)rest;
        request.trash_name = input_text(body, "name");
        deploys_start(api, call, &request);
    }
    json_decref(body);
}
