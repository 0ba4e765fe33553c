/* users - the routes that remove a user, withdraw an open invite, or change the members of teams.
 */
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape_teams.h"
#include "client/lib/user_removal.h"
#include "dash/api/api_internal.h"
#include "dash/api/reading.h"
#include "dash/api/task.h"
#include "dash/api/teams.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/teams.h"

static void remove_user(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    struct user_removal removal = {.user = reading->name, .timeout_ms = API_TIMEOUT_MS};
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;

    request.kind = FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT;
    request.value = reading->name;
    request.removes_user = true;
    json_t *keys = user_removal_list_keys(session, reading->name, API_TIMEOUT_MS);
    user_removal_begin(&removal, session);
    if (reading_call(task, session, &rpc_edge_revoke_token, &request.base)) {
        task->status = user_removal_finish(&removal, session, &task->failure);
    }
    reading->result = json_pack("{s:b,s:O,s:o*}", "revoked", true, "cancelled", removal.cancelled,
                                "erased_keys", keys);
    user_removal_fini(&removal);
}

void api_revoke_user(struct api *api, struct http_call *call, const char *name)
{
    if (!api_params(call, NULL, 0)) {
        return;
    }
    if (strlen(name) >= FLY_NAME_SIZE) {
        api_refuse_input(call, NULL, "a name has at most %d characters", FLY_NAME_SIZE - 1);
    } else {
        reading_start(api, call, name, NULL, remove_user);
    }
}

static json_t *revoked_json(const ProtobufCMessage *reply)
{
    (void)reply;
    return json_pack("{s:b}", "revoked", true);
}

void api_withdraw_invite(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;

    if (api_params(call, NULL, 0)) {
        request.kind = FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_INVITE;
        request.value = (char *)(uintptr_t)id;
        api_forward(api, call, &rpc_edge_revoke_token, &request.base, revoked_json);
    }
}

/* --- teams --- */

void api_list_teams(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__TeamsRequest request = FLY__V1__TEAMS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_edge_teams, &request.base, shape_teams);
    }
}

void api_list_team_changes(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__TeamsRequest request = FLY__V1__TEAMS_REQUEST__INIT;

    (void)rest;
    request.with_changes = true;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_edge_teams, &request.base, shape_team_changes);
    }
}

static json_t *changed_json(const ProtobufCMessage *message)
{
    (void)message;
    return json_object();
}

static void change_team(struct api *api, struct http_call *call, const char *team, bool removes)
{
    Fly__V1__ChangeTeamRequest request = FLY__V1__CHANGE_TEAM_REQUEST__INIT;

    if (!api_params(call, NULL, 0)) {
        return;
    }
    const struct fly_bytes body = http_body(call);
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *users = json_object_get(object, "users");
    bool is_valid = json_is_array(users) && json_object_size(object) == 1;

    request.team = (char *)(uintptr_t)team;
    request.remove = removes;
    request.n_users = json_array_size(users);
    request.users = (char **)calloc(request.n_users + 1, sizeof(char *));
    FLY_CHECK(request.users != NULL);
    for (size_t i = 0; i < request.n_users; i++) {
        request.users[i] = (char *)(uintptr_t)json_string_value(json_array_get(users, i));
        is_valid = is_valid && request.users[i] != NULL;
    }
    if (!team_name_ok(team)) {
        api_refuse_input(call, "", "a team's name must be " TEAM_NAME_FORM);
    } else if (!is_valid) {
        api_refuse_input(call, "{\"users\": [\"ana\"]}",
                         "the body must have only the field users, a list of names");
    } else {
        api_forward(api, call, &rpc_edge_change_team, &request.base, changed_json);
    }
    free((void *)request.users);
    json_decref(object);
}

void api_add_to_team(struct api *api, struct http_call *call, const char *team)
{
    change_team(api, call, team, false);
}

void api_remove_from_team(struct api *api, struct http_call *call, const char *team)
{
    change_team(api, call, team, true);
}
