/* routes - the platform's HTTP routes, and handlers that only forward one request to an edge. */
#include "client/lib/output/shape_user.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "dash/platform/terminal.h"
#include "fly/v1/edge.rpc.h"

enum {
    RUNS_APPS = TOKEN_SCOPE_RUN | TOKEN_SCOPE_READ,
    CHANGES_APPS = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN | TOKEN_SCOPE_READ | TOKEN_SCOPE_DESTROY,
    DEPLOYS_APPS = CHANGES_APPS | TOKEN_SCOPE_EXEC,
};

static void delete_log(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__DeleteLogRequest request = FLY__V1__DELETE_LOG_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm)) {
        request.vm = vm;
        api_forward(api, call, &rpc_edge_delete_log, &request.base, shape_deleted_log);
    }
}

/* The list includes the owners and collaborators of apps, so the platform answers it. */
static void list_users(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__UsersRequest request = FLY__V1__USERS_REQUEST__INIT;
    char after[TOKEN_SUBJECT_SIZE] = "";
    const struct api_param params[] = {{"after", after, sizeof after}};

    (void)rest;
    if (api_params(call, params, 1)) {
        request.after = after;
        api_forward(api, call, &rpc_edge_users, &request.base, shape_users);
    }
}

const struct api_route api_platform_routes[] = {
    {HTTP_GET, "/v1/vms/{id}/logs", TOKEN_SCOPE_RUN, "getLogs", api_get_logs},
    {HTTP_DELETE, "/v1/vms/{id}/logs", TOKEN_SCOPE_RUN, "deleteLog", delete_log},
    {HTTP_GET, "/v1/vms/{id}/stats", TOKEN_SCOPE_READ, "getStats", api_get_stats},
    {HTTP_GET, TERMINAL_PATH, TOKEN_SCOPE_EXEC, "openTerminal", api_open_terminal},
    {HTTP_GET, "/v1/apps", TOKEN_SCOPE_READ, "listApps", api_list_apps},
    {HTTP_POST, "/v1/apps", DEPLOYS_APPS, "deployApp", api_deploy_app},
    {HTTP_POST, "/v1/apps/plan", DEPLOYS_APPS, "planApp", api_plan_app},
    {HTTP_POST, "/v1/variables/parse", TOKEN_SCOPE_READ, "parseVariables", api_parse_variables},
    {HTTP_GET, "/v1/apps/{name}", TOKEN_SCOPE_READ, "getApp", api_get_app},
    {HTTP_PUT, "/v1/apps/{name}", RUNS_APPS, "createApp", api_create_app},
    {HTTP_PUT, "/v1/apps/{name}/archive", DEPLOYS_APPS, "deployArchive", api_deploy_archive},
    {HTTP_POST, "/v1/apps/{name}/env", CHANGES_APPS, "setEnv", api_set_env},
    {HTTP_POST, "/v1/apps/{name}/secrets", CHANGES_APPS, "setSecrets", api_set_secrets},
    {HTTP_GET, "/v1/apps/{name}/logs", RUNS_APPS, "searchLogs", api_search_logs},
    {HTTP_GET, "/v1/apps/{name}/config", RUNS_APPS, "getAppConfig", api_get_config},
    {HTTP_GET, "/v1/apps/{name}/source", RUNS_APPS, "getAppSource", api_get_source},
    {HTTP_POST, "/v1/apps/{name}/databases", CHANGES_APPS, "addDatabase", api_add_database},
    {HTTP_GET, "/v1/apps/{name}/diff", RUNS_APPS, "diffReleases", api_get_diff},
    {HTTP_POST, "/v1/apps/{name}/outdated", RUNS_APPS, "checkImages", api_check_images},
    {HTTP_GET, "/v1/app-settings", TOKEN_SCOPE_READ, "describeSettings", api_describe_settings},
    {HTTP_GET, "/v1/audience", TOKEN_SCOPE_READ, "getAudience", api_get_audience},
    {HTTP_PUT, "/v1/audience", TOKEN_SCOPE_ADMIN, "setAudience", api_set_audience},
    {HTTP_POST, "/v1/apps/{name}/settings", CHANGES_APPS, "setSettings", api_set_settings},
    {HTTP_POST, "/v1/apps/{name}/ports", CHANGES_APPS, "setPorts", api_set_ports},
    {HTTP_POST, "/v1/apps/{name}/schedules", CHANGES_APPS, "setSchedules", api_set_schedules},
    {HTTP_POST, "/v1/apps/{name}/mounts", CHANGES_APPS, "setMounts", api_set_mounts},
    {HTTP_GET, "/v1/apps/{name}/written", TOKEN_SCOPE_READ, "listWrittenFiles", api_list_written},
    {HTTP_GET, "/v1/apps/{name}/volumes", TOKEN_SCOPE_READ, "listVolumes", api_list_volumes},
    {HTTP_POST, "/v1/apps/{name}/volumes", RUNS_APPS, "changeVolume", api_change_volume},
    {HTTP_POST, "/v1/apps/{name}/standby", CHANGES_APPS, "changeStandby", api_change_standby},
    {HTTP_GET, "/v1/build-caches", TOKEN_SCOPE_READ, "listBuildCaches", api_list_build_caches},
    {HTTP_DELETE, "/v1/build-caches", TOKEN_SCOPE_RUN, "deleteBuildCaches",
     api_delete_build_caches},
    {HTTP_GET, "/v1/volumes", TOKEN_SCOPE_READ, "listAllVolumes", api_list_all_volumes},
    {HTTP_DELETE, "/v1/volumes/{name}", RUNS_APPS, "deleteVolume", api_delete_volume},
    {HTTP_GET, "/v1/trash", TOKEN_SCOPE_READ, "listTrash", api_list_trash},
    {HTTP_DELETE, "/v1/trash", TOKEN_SCOPE_DESTROY, "emptyTrash", api_empty_trash},
    {HTTP_DELETE, "/v1/trash/{id}", TOKEN_SCOPE_DESTROY, "deleteTrashEntry",
     api_delete_trash_entry},
    {HTTP_POST, "/v1/trash/{id}/restore", CHANGES_APPS, "restoreTrashEntry",
     api_restore_trash_entry},
    {HTTP_GET, "/v1/checks", TOKEN_SCOPE_READ, "getChecks", api_get_checks},
    {HTTP_GET, "/v1/credentials", TOKEN_SCOPE_READ, "listCredentials", api_list_credentials},
    {HTTP_PUT, "/v1/credentials", TOKEN_SCOPE_RUN, "setCredential", api_set_credential},
    {HTTP_DELETE, "/v1/credentials", TOKEN_SCOPE_RUN, "removeCredential", api_remove_credential},
    {HTTP_GET, "/v1/ssh-keys", TOKEN_SCOPE_READ, "listSshKeys", api_list_ssh_keys},
    {HTTP_POST, "/v1/ssh-keys", TOKEN_SCOPE_LAUNCH, "addSshKey", api_add_ssh_key},
    {HTTP_DELETE, "/v1/ssh-keys", TOKEN_SCOPE_LAUNCH, "removeSshKey", api_remove_ssh_key},
    {HTTP_GET, "/v1/webhook", TOKEN_SCOPE_ADMIN, "getWebhook", api_get_webhook},
    {HTTP_PUT, "/v1/webhook", TOKEN_SCOPE_ADMIN, "setWebhook", api_set_webhook},
    {HTTP_DELETE, "/v1/webhook", TOKEN_SCOPE_ADMIN, "deleteWebhook", api_delete_webhook},
    {HTTP_POST, "/v1/webhook/test", TOKEN_SCOPE_ADMIN, "testWebhook", api_test_webhook},
    {HTTP_PUT, "/v1/webhook/notices", TOKEN_SCOPE_ADMIN, "postNotices", api_post_notices},
    {HTTP_DELETE, "/v1/webhook/notices", TOKEN_SCOPE_ADMIN, "postNoNotices", api_post_no_notices},
    {HTTP_PUT, "/v1/heartbeat", TOKEN_SCOPE_ADMIN, "setHeartbeat", api_set_heartbeat},
    {HTTP_DELETE, "/v1/heartbeat", TOKEN_SCOPE_ADMIN, "deleteHeartbeat", api_delete_heartbeat},
    {HTTP_POST, "/v1/backups", TOKEN_SCOPE_ADMIN, "startBackup", api_start_backup},
    {HTTP_GET, "/v1/backups", TOKEN_SCOPE_READ, "getBackups", api_get_backups},
    {HTTP_PUT, "/v1/backups", TOKEN_SCOPE_ADMIN, "setUpBackups", api_set_up_backups},
    {HTTP_DELETE, "/v1/backups", TOKEN_SCOPE_ADMIN, "turnOffBackups", api_turn_off_backups},
    {HTTP_POST, "/v1/backups/list", TOKEN_SCOPE_ADMIN, "listBackups", api_list_backups},
    {HTTP_POST, "/v1/backups/check", TOKEN_SCOPE_ADMIN, "checkBackups", api_check_backups},
    {HTTP_POST, "/v1/backups/restore", TOKEN_SCOPE_ADMIN, "restoreBackup", api_restore_backup},
    {HTTP_GET, "/v1/backups/jobs/{id}", TOKEN_SCOPE_ADMIN, "getBackupJob", api_get_backup_job},
    {HTTP_DELETE, "/v1/backups/jobs/{id}", TOKEN_SCOPE_ADMIN, "cancelBackupJob",
     api_cancel_backup_job},
    {HTTP_POST, "/v1/apps/{name}/stop", RUNS_APPS, "stopApp", api_stop_app},
    {HTTP_POST, "/v1/apps/{name}/start", RUNS_APPS, "startApp", api_start_app},
    {HTTP_POST, "/v1/apps/{name}/cancel", RUNS_APPS, "cancelRollout", api_cancel_rollout},
    {HTTP_POST, "/v1/apps/{name}/protection", RUNS_APPS, "protectApp", api_protect_app},
    {HTTP_POST, "/v1/apps/{name}/collaborators", RUNS_APPS, "shareApp", api_share_app},
    {HTTP_GET, "/v1/metrics", TOKEN_SCOPE_READ, "getMetrics", api_get_metrics},
    {HTTP_GET, "/v1/apps/{name}/metrics", TOKEN_SCOPE_READ, "getAppMetrics", api_get_app_metrics},
    {HTTP_GET, "/v1/apps/{name}/releases", TOKEN_SCOPE_READ, "listReleases", api_list_releases},
    {HTTP_POST, "/v1/apps/{name}/rollback", CHANGES_APPS, "rollbackApp", api_rollback_app},
    {HTTP_POST, "/v1/apps/{name}/scale", CHANGES_APPS, "scaleApp", api_scale_app},
    {HTTP_POST, "/v1/apps/{name}/restart", TOKEN_SCOPE_RUN, "restartApp", api_restart_app},
    {HTTP_DELETE, "/v1/apps/{name}", TOKEN_SCOPE_DESTROY, "destroyApp", api_destroy_app},
    {HTTP_GET, "/v1/apps/{name}/webhook", RUNS_APPS, "getAppWebhook", api_get_hook},
    {HTTP_POST, "/v1/apps/{name}/webhook", RUNS_APPS, "rotateAppWebhook", api_rotate_hook},
    {HTTP_GET, "/git/{name}/info/refs", DEPLOYS_APPS, "gitRefs", api_git_advertise},
    {HTTP_POST, "/git/{name}/git-receive-pack", DEPLOYS_APPS, "gitPush", api_git_receive},
    {HTTP_POST, "/git/{name}/info/lfs/objects/batch", 0, "gitLfs", api_git_refuse_lfs},
    {HTTP_POST, "/v1/deploy-tokens", DEPLOYS_APPS, "createDeployToken", api_create_deploy_token},
    {HTTP_GET, "/v1/changes/{id}", TOKEN_SCOPE_READ, "getChange", api_get_change},
    {HTTP_DELETE, "/v1/changes/{id}", TOKEN_SCOPE_RUN, "cancelChange", api_cancel_change},
    {HTTP_PUT, "/v1/changes/{id}/archive", DEPLOYS_APPS, "uploadArchive", api_upload_archive},
    {HTTP_GET, "/v1/apps/{name}/domains", TOKEN_SCOPE_READ, "listAppDomains", api_list_domains},
    {HTTP_POST, "/v1/apps/{name}/domains", TOKEN_SCOPE_RUN, "addDomain", api_add_domain},
    {HTTP_GET, "/v1/domains", TOKEN_SCOPE_READ, "listDomains", api_list_domains},
    {HTTP_POST, "/v1/domains", TOKEN_SCOPE_ADMIN, "addDashboardDomain", api_add_dashboard_domain},
    {HTTP_GET, "/v1/domains/{domain}", TOKEN_SCOPE_READ, "getDomain", api_get_domain},
    {HTTP_POST, "/v1/domains/{domain}/renew", TOKEN_SCOPE_RUN, "renewDomain", api_renew_domain},
    {HTTP_DELETE, "/v1/domains/{domain}", TOKEN_SCOPE_RUN, "removeDomain", api_remove_domain},
    {HTTP_GET, "/v1/users", TOKEN_SCOPE_ADMIN, "listUsers", list_users},
    {HTTP_GET, "/v1/work", TOKEN_SCOPE_READ, "listQueues", api_list_queues},
    {HTTP_GET, "/v1/jobs", TOKEN_SCOPE_READ, "listJobs", api_list_jobs},
    {HTTP_GET, "/v1/workers", TOKEN_SCOPE_READ, "listWorkers", api_list_workers},
    {HTTP_POST, "/v1/work/{queue}", TOKEN_SCOPE_RUN, "putJob", api_put_job},
    {HTTP_POST, "/v1/work/{queue}/lease", TOKEN_SCOPE_RUN, "leaseJob", api_lease_job},
    {HTTP_PUT, "/v1/work/{id}/lease", TOKEN_SCOPE_RUN, "extendLease", api_extend_lease},
    {HTTP_PUT, "/v1/work/{id}/result", TOKEN_SCOPE_RUN, "putResult", api_put_result},
    {HTTP_GET, "/v1/work/{id}", TOKEN_SCOPE_READ, "getJob", api_get_job},
    {HTTP_GET, "/v1/work/{id}/result", TOKEN_SCOPE_READ, "getResult", api_get_result},
    {HTTP_POST, "/v1/work/{id}/retry", TOKEN_SCOPE_RUN, "retryJob", api_retry_job},
    {HTTP_DELETE, "/v1/work/{id}", TOKEN_SCOPE_RUN, "cancelJob", api_cancel_job},
    {HTTP_POST, "/api/v1/work", TOKEN_SCOPE_RUN, "oldPut", api_old_put},
    {HTTP_GET, "/api/v1/work", TOKEN_SCOPE_READ, "oldGetNothing", api_old_get},
    {HTTP_GET, "/api/v1/work/{id}", TOKEN_SCOPE_READ, "oldGet", api_old_get},
    {HTTP_OTHER, NULL, 0, NULL, NULL},
};
