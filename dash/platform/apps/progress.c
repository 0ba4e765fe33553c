#include "dash/platform/apps/progress.h"

#include <string.h>

#include "client/lib/output/exits.h"
#include "client/lib/output/notice.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_cause.h"
#include "proto/base/check.h"

json_t *progress_json(const char *id, Fly__V1__DeployState state, int exit_code, json_t *said,
                      json_t *notices, json_t *result)
{
    static const char *const states[] = {"uploading", "running", "succeeded", "failed",
                                         "cancelled"};
    const bool ended = state >= FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED;

    return json_pack("{s:o,s:s,s:b,s:o,s:o,s:o,s:o?}", "change", shape_text(id), "state",
                     (size_t)state < FLY_ARRAY_COUNT(states) ? states[state] : "failed", "ended",
                     ended, "exit_code", ended ? json_integer(exit_code) : json_null(), "said",
                     said, "notices", notices, "result", result);
}

static enum fly_status status_of(uint32_t exit_code)
{
    switch (exit_code) {
    case EXIT_USAGE:
        return FLY_INVALID_ARGUMENT;
    case EXIT_TRY_AGAIN:
        return FLY_UNAVAILABLE;
    case EXIT_NOT_PERMITTED:
        return FLY_PERMISSION_DENIED;
    case EXIT_INTERRUPTED:
        return FLY_CANCELLED;
    default:
        return FLY_UNKNOWN;
    }
}

/* A change that failed always has `result.error`. */
static json_t *result_of(const Fly__V1__Deploy *deploy)
{
    json_t *result = json_loads(deploy->result, 0, NULL);
    struct failure failure = {.status = status_of(deploy->exit_code),
                              .retryable = deploy->exit_code == EXIT_TRY_AGAIN};

    if (!json_is_object(result)) {
        json_decref(result);
        result = NULL;
    }
    json_t *error = json_object_get(result, "error");
    if (deploy->state <= FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED || error != NULL) {
        return result;
    }
    (void)fly_copy_string(failure.message, sizeof failure.message, deploy->error);
    return result != NULL ? api_merge(result, shape_error(&failure)) : shape_error(&failure);
}

json_t *progress_of_deploy(const Fly__V1__Deploy *deploy)
{
    json_t *said = json_array();
    json_t *notices = json_array();

    for (size_t i = 0; i < deploy->n_lines; i++) {
        const struct progress_notice notice =
            notice_of_line(deploy->lines, deploy->notices, deploy->n_notices, i);
        api_append(&notices, notice_json(&notice));
        api_append(&said, shape_text(deploy->lines[i]));
    }
    return progress_json(deploy->id, deploy->state, (int)deploy->exit_code, said, notices,
                         result_of(deploy));
}

bool progress_ended(const json_t *progress)
{
    return json_is_true(json_object_get(progress, "ended"));
}

bool progress_forbidden(const json_t *progress)
{
    return json_integer_value(json_object_get(progress, "exit_code")) == EXIT_NOT_PERMITTED;
}

static const char *text_in(const json_t *object, const char *name, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : otherwise;
}

static json_t *error_json(const char *code, const char *message, const char *hint, bool retryable)
{
    return json_pack("{s:{s:s,s:s,s:s,s:b}}", "error", "code", code, "message", message, "hint",
                     hint, "retryable", retryable);
}

void progress_reply_outcome(struct http_call *call, json_t *progress)
{
    const json_t *error = json_object_get(json_object_get(progress, "result"), "error");

    if (!progress_ended(progress)) {
        api_reply(call, 504, NULL,
                  api_merge(progress,
                            error_json("DEADLINE_EXCEEDED", "the change is still in progress",
                                       "keep waiting with GET /v1/changes/{id}?wait=5m", false)));
    } else if (strcmp(text_in(progress, "state", ""), "succeeded") != 0) {
        api_reply(
            call, progress_forbidden(progress) ? 403 : 422, NULL,
            api_merge(progress, error_json(text_in(error, "code", "UNKNOWN"),
                                           text_in(error, "message", "the change failed"),
                                           text_in(error, "hint", ""),
                                           json_is_true(json_object_get(error, "retryable")))));
    } else {
        api_reply(call, 200, NULL, progress);
    }
}
