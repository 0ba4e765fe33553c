/* routes - the cluster's HTTP routes, and the handlers that only forward one request to an edge. */
#include <string.h>

#include "client/lib/output/shape_care.h"
#include "dash/api/cordon.h"
#include "dash/api/lifetime.h"
#include "dash/api/quotas.h"
#include "dash/api/sharing_routes.h"
#include "dash/api/task.h"
#include "dash/api/teams.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/tending.rpc.h"

static json_t *status_json(const ProtobufCMessage *message)
{
    const Fly__V1__StatusReply *reply = (const Fly__V1__StatusReply *)message;

    return reply->vm != NULL ? api_vm(reply->vm) : NULL;
}

static json_t *destroy_json(const ProtobufCMessage *message)
{
    const Fly__V1__DestroyReply *reply = (const Fly__V1__DestroyReply *)message;

    return reply->vm != NULL
               ? json_pack("{s:o,s:b}", "vm", api_vm(reply->vm), "already", (int)reply->already)
               : NULL;
}

static void get_vm(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm)) {
        request.vm = vm;
        api_forward(api, call, &rpc_edge_status, &request.base, status_json);
    }
}

static void destroy_vm(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;
    char vm[API_VM_SIZE];
    char reason[FLY_NOTE_SIZE] = "";
    char force[8] = "";
    const struct api_param params[] = {{"reason", reason, sizeof reason},
                                       {"force", force, sizeof force}};

    if (api_params(call, params, 2) && api_take_vm(call, id, vm) &&
        api_take_flag_param(call, "force", force, &request.force)) {
        request.vm = vm;
        request.reason = reason;
        api_forward(api, call, &rpc_edge_destroy, &request.base, destroy_json);
    }
}

static void want(struct api *api, struct http_call *call, const char *id, Fly__V1__VmWant what)
{
    Fly__V1__WantRequest request = FLY__V1__WANT_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm)) {
        request.vm = vm;
        request.want = what;
        api_forward(api, call, &rpc_edge_want, &request.base, status_json);
    }
}

static void start_vm(struct api *api, struct http_call *call, const char *id)
{
    want(api, call, id, FLY__V1__VM_WANT__VM_WANT_RUN);
}

static void stop_vm(struct api *api, struct http_call *call, const char *id)
{
    want(api, call, id, FLY__V1__VM_WANT__VM_WANT_STOP);
}

static void restart_vm(struct api *api, struct http_call *call, const char *id)
{
    want(api, call, id, FLY__V1__VM_WANT__VM_WANT_RESTART);
}

static void get_ca(struct api *api, struct http_call *call, const char *rest)
{
    const char *pem = api->config->cert_ca_pem;

    (void)rest;
    if (!api_params(call, NULL, 0)) {
        return;
    }
    if (pem == NULL) {
        http_error(call, 404, "NOT_FOUND",
                   "this dashboard uses no certificate of the cluster's authority", "", false);
        return;
    }
    http_reply(call, 200, "application/x-pem-file",
               "Content-Disposition: attachment; filename=\"flylight-ca.pem\"\r\n",
               (struct fly_bytes){(const uint8_t *)pem, strlen(pem)});
}

static void declare_machine_ready(struct api *api, struct http_call *call, const char *name)
{
    Fly__V1__DeclareReadyRequest request = FLY__V1__DECLARE_READY_REQUEST__INIT;

    if (api_params(call, NULL, 0)) {
        request.machine = (char *)(uintptr_t)name;
        api_forward(api, call, &rpc_tending_declare_ready, &request.base, shape_machine_ready);
    }
}

static void get_tending(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__TendingStatusRequest request = FLY__V1__TENDING_STATUS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_tending_status, &request.base, shape_tending);
    }
}

const struct api_route api_routes[] = {
    {HTTP_GET, "/v1/regions", TOKEN_SCOPE_REGIONS, "listRegions", api_get_regions},
    {HTTP_GET, "/v1/machines", TOKEN_SCOPE_READ, "listMachines", api_get_machines},
    {HTTP_GET, "/v1/machines/file", TOKEN_SCOPE_ADMIN, "exportMachinesFile",
     api_export_machines_file},
    {HTTP_PUT, "/v1/machines/file", TOKEN_SCOPE_ADMIN, "applyMachinesFile",
     api_apply_machines_file},
    {HTTP_POST, "/v1/machines/{name}/cordon", TOKEN_SCOPE_ADMIN, "cordonMachine",
     api_cordon_machine},
    {HTTP_POST, "/v1/machines/{name}/uncordon", TOKEN_SCOPE_ADMIN, "uncordonMachine",
     api_uncordon_machine},
    {HTTP_POST, "/v1/machines/{name}/ready", TOKEN_SCOPE_ADMIN, "declareMachineReady",
     declare_machine_ready},
    {HTTP_POST, "/v1/maintenances", TOKEN_SCOPE_ADMIN, "maintainMachines", api_maintain},
    {HTTP_GET, "/v1/restored-machines", TOKEN_SCOPE_READ, "listRestoredMachines",
     api_list_restored_machines},
    {HTTP_POST, "/v1/restored-machines/open", TOKEN_SCOPE_ADMIN, "openRestoredMachines",
     api_open_restored_machines},
    {HTTP_GET, "/v1/tending", TOKEN_SCOPE_READ, "getTending", get_tending},
    {HTTP_GET, "/v1/candidates", TOKEN_SCOPE_READ, "listCandidates", api_get_candidates},
    {HTTP_GET, "/v1/timeline", TOKEN_SCOPE_READ, "getTimeline", api_get_timeline},
    {HTTP_GET, "/v1/line", TOKEN_SCOPE_READ, "listWaiters", api_list_waiters},
    {HTTP_POST, "/v1/line", TOKEN_SCOPE_LAUNCH, "waitInLine", api_wait_in_line},
    {HTTP_DELETE, "/v1/line/{ticket}", TOKEN_SCOPE_LAUNCH, "leaveLine", api_leave_line},
    {HTTP_GET, "/v1/detached", TOKEN_SCOPE_READ, "listDetached", api_list_detached},
    {HTTP_POST, "/v1/detached", TOKEN_SCOPE_LAUNCH, "detach", api_detach},
    {HTTP_DELETE, "/v1/detached", TOKEN_SCOPE_LAUNCH, "withdraw", api_withdraw},
    {HTTP_POST, "/v1/bookings/{id}/reschedule", TOKEN_SCOPE_LAUNCH, "reschedule", api_reschedule},
    {HTTP_GET, "/v1/holdings", TOKEN_SCOPE_READ, "listHoldings", api_get_holdings},
    {HTTP_GET, "/v1/notices", TOKEN_SCOPE_READ, "listNotices", api_list_notices},
    {HTTP_GET, "/v1/vms", TOKEN_SCOPE_READ, "listVms", api_list_vms},
    {HTTP_POST, "/v1/vms", TOKEN_SCOPE_LAUNCH, "launchVm", api_launch_vm},
    {HTTP_GET, "/v1/vms/{id}", TOKEN_SCOPE_READ, "getVm", get_vm},
    {HTTP_DELETE, "/v1/vms/{id}", TOKEN_SCOPE_DESTROY, "destroyVm", destroy_vm},
    {HTTP_POST, "/v1/vms/{id}/extend", TOKEN_SCOPE_LAUNCH, "extendVm", api_extend_vm},
    {HTTP_PUT, "/v1/vms/{id}/guests/{user}", TOKEN_SCOPE_LAUNCH, "allowGuest", api_allow_guest},
    {HTTP_DELETE, "/v1/vms/{id}/guests/{user}", TOKEN_SCOPE_LAUNCH, "removeGuest",
     api_remove_guest},
    {HTTP_PUT, "/v1/vms/{id}/offer", TOKEN_SCOPE_LAUNCH, "offerVm", api_offer_vm},
    {HTTP_DELETE, "/v1/vms/{id}/offer", TOKEN_SCOPE_LAUNCH, "withdrawOffer", api_withdraw_offer},
    {HTTP_PUT, "/v1/vms/{id}/lease", TOKEN_SCOPE_LAUNCH, "renewLease", api_renew_lease},
    {HTTP_DELETE, "/v1/vms/{id}/lease", TOKEN_SCOPE_LAUNCH, "releaseLease", api_release_lease},
    {HTTP_POST, "/v1/vms/{id}/start", TOKEN_SCOPE_RUN, "startVm", start_vm},
    {HTTP_POST, "/v1/vms/{id}/stop", TOKEN_SCOPE_RUN, "stopVm", stop_vm},
    {HTTP_POST, "/v1/vms/{id}/restart", TOKEN_SCOPE_RUN, "restartVm", restart_vm},
    {HTTP_GET, "/v1/teams", TOKEN_SCOPE_READ, "listTeams", api_list_teams},
    {HTTP_GET, "/v1/team-changes", TOKEN_SCOPE_READ, "listTeamChanges", api_list_team_changes},
    {HTTP_POST, "/v1/teams/{name}/add", TOKEN_SCOPE_ADMIN, "addToTeam", api_add_to_team},
    {HTTP_POST, "/v1/teams/{name}/remove", TOKEN_SCOPE_ADMIN, "removeFromTeam",
     api_remove_from_team},
    {HTTP_GET, "/v1/quotas", TOKEN_SCOPE_READ, "listQuotas", api_list_quotas},
    {HTTP_PUT, "/v1/quotas/{name}", TOKEN_SCOPE_ADMIN, "setQuota", api_set_quota},
    {HTTP_PUT, "/v1/default-quota", TOKEN_SCOPE_ADMIN, "setDefaultQuota", api_set_default_quota},
    {HTTP_GET, "/v1/ca.pem", 0, "downloadCa", get_ca},
    {HTTP_GET, "/v1/events", TOKEN_SCOPE_WATCH, "watchEvents", api_watch},
    {HTTP_GET, "/v1/history", TOKEN_SCOPE_WATCH, "listHistory", api_get_history},
    {HTTP_GET, "/v1/usage", TOKEN_SCOPE_WATCH, "getUsage", api_get_usage},
    {HTTP_GET, "/v1/members", TOKEN_SCOPE_READ, "listMembers", api_get_members},
    {HTTP_POST, "/v1/users/{name}/revoke", TOKEN_SCOPE_ADMIN, "revokeUser", api_revoke_user},
    {HTTP_GET, "/v1/limits", 0, "getLimits", api_get_limits},
    {HTTP_GET, "/v1/release", 0, "getRelease", api_get_release},
    {HTTP_GET, "/v1/release.tar", 0, "downloadRelease", api_get_release_archive},
    {HTTP_GET, "/v1/release/{name}", 0, "downloadReleaseFile", api_get_release_file},
    {HTTP_POST, "/v1/join-tokens", TOKEN_SCOPE_ADMIN, "createJoinToken", api_create_join_token},
    {HTTP_POST, "/v1/invites", TOKEN_SCOPE_ADMIN, "createInvite", api_create_invite},
    {HTTP_DELETE, "/v1/invites/{id}", TOKEN_SCOPE_ADMIN, "withdrawInvite", api_withdraw_invite},
    {HTTP_POST, "/v1/sign-in-codes", TOKEN_SCOPE_READ, "createSignInCode", api_create_sign_in_code},
    {HTTP_OTHER, NULL, 0, NULL, NULL},
};
