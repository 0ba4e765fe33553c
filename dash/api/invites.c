/* invites - creates the code with which a person signs in for the first time. */
#include "client/lib/user_legacy.h"
#include "dash/api/api_internal.h"
#include "dash/api/input.h"
#include "dash/api/reading.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/invite.h"

static bool passes_nothing_on(struct task *task, struct session *session, const char *user)
{
    json_t *legacy = user_legacy_list(session, user, API_TIMEOUT_MS, &task->failure);
    const bool is_clear = legacy != NULL && json_array_size(legacy) == 0;

    if (json_array_size(legacy) > 0) {
        user_legacy_refuse(legacy, user,
                           "choose another name, or confirm this with `flyrpc users invite --yes` "
                           "or the field \"yes\"",
                           &task->failure);
    }
    task->status = is_clear ? FLY_OK : task->failure.status;
    json_decref(legacy);
    return is_clear;
}

static void run_invite(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__InviteRequest request = FLY__V1__INVITE_REQUEST__INIT;
    char expires[FLY_TIME_TEXT_SIZE];

    request.subject = input_text(reading->body, "subject");
    if (!json_is_true(json_object_get(reading->body, "yes")) &&
        !passes_nothing_on(task, session, request.subject)) {
        return;
    }
    request.scope = input_text(reading->body, "scope");
    request.life_s = (uint32_t)input_number(reading->body, "ttl_s");
    request.session_s = (uint32_t)input_number(reading->body, "session_s");
    request.edge = (char *)(uintptr_t)choices_url(&session->choices);
    if (reading_call(task, session, &rpc_edge_invite, &request.base)) {
        const Fly__V1__InviteReply *reply = (const Fly__V1__InviteReply *)task->reply.message;
        fly_time_format(reply->expires_at_ms, expires);
        reading->result =
            json_pack("{s:s,s:s,s:s,s:s,s:s}", "invite", reply->invite, "id", reply->id, "subject",
                      request.subject, "scope", request.scope, "expires_at", expires);
    }
}

void api_create_invite(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {
        {"subject", .type = INPUT_TEXT},
        {"scope", .type = INPUT_TEXT},
        {"yes", .type = INPUT_BOOLEAN},
        {"ttl_s", INPUT_NUMBER, 1, INVITE_LIFE_MAX_MS / 1000},
        {"session_s", INPUT_NUMBER, INVITE_SESSION_MIN_MS / 1000, INVITE_SESSION_MAX_MS / 1000}};
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;
    char own[TOKEN_SCOPES_TEXT_SIZE];

    if (body == NULL) {
        return;
    }
    if (!input_has(body, "scope")) {
        token_scopes_format(http_who(call)->scopes & ~(uint32_t)TOKEN_SCOPE_ADMIN, ' ', own);
        FLY_CHECK(json_object_set_new(body, "scope", json_string(own)) == 0);
    }
    reading_start(api, call, rest, &(struct reading){.body = body}, run_invite);
}
