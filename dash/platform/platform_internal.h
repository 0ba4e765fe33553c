/* platform_internal - what the platform's routes share: their state, and their handlers. */
#ifndef FLY_DASH_PLATFORM_INTERNAL_H
#define FLY_DASH_PLATFORM_INTERNAL_H

#include "dash/api/api_internal.h"

enum { API_HOOKS_PER_MINUTE = 120 }; /* webhook requests from one address */

struct changes;

struct api_platform_state {
    struct changes *changes;
    struct fly_list terminals;
    uint32_t terminal_count;
    struct fly_list pushes;     /* of git, in progress */
    struct limits *hook_limits; /* for webhook deliveries */
    unsigned hooks;             /* deliveries that wait for a key holder */
};

extern const struct api_route api_platform_routes[];

/* --- the routes; `rest` is what stands for {id}, or "" --- */
void api_get_logs(struct api *api, struct http_call *call, const char *rest);
void api_get_stats(struct api *api, struct http_call *call, const char *rest);
void api_list_apps(struct api *api, struct http_call *call, const char *rest);
void api_list_releases(struct api *api, struct http_call *call, const char *rest);
void api_deploy_app(struct api *api, struct http_call *call, const char *rest);
void api_check_images(struct api *api, struct http_call *call, const char *rest);
void api_plan_app(struct api *api, struct http_call *call, const char *rest);
void api_rollback_app(struct api *api, struct http_call *call, const char *rest);
void api_scale_app(struct api *api, struct http_call *call, const char *rest);
void api_restart_app(struct api *api, struct http_call *call, const char *rest);
void api_destroy_app(struct api *api, struct http_call *call, const char *rest);
void api_get_app(struct api *api, struct http_call *call, const char *rest);
void api_create_app(struct api *api, struct http_call *call, const char *rest);
void api_stop_app(struct api *api, struct http_call *call, const char *rest);
void api_start_app(struct api *api, struct http_call *call, const char *rest);
void api_cancel_rollout(struct api *api, struct http_call *call, const char *rest);
void api_protect_app(struct api *api, struct http_call *call, const char *rest);
void api_share_app(struct api *api, struct http_call *call, const char *rest);
void api_parse_variables(struct api *api, struct http_call *call, const char *rest);
void api_set_env(struct api *api, struct http_call *call, const char *rest);
void api_set_secrets(struct api *api, struct http_call *call, const char *rest);
void api_search_logs(struct api *api, struct http_call *call, const char *rest);
void api_get_config(struct api *api, struct http_call *call, const char *rest);
void api_get_source(struct api *api, struct http_call *call, const char *rest);
void api_add_database(struct api *api, struct http_call *call, const char *rest);
void api_get_diff(struct api *api, struct http_call *call, const char *rest);
void api_set_ports(struct api *api, struct http_call *call, const char *rest);
void api_set_schedules(struct api *api, struct http_call *call, const char *rest);
void api_describe_settings(struct api *api, struct http_call *call, const char *rest);
void api_get_audience(struct api *api, struct http_call *call, const char *rest);
void api_set_audience(struct api *api, struct http_call *call, const char *rest);
void api_set_settings(struct api *api, struct http_call *call, const char *rest);
void api_set_mounts(struct api *api, struct http_call *call, const char *rest);
void api_list_volumes(struct api *api, struct http_call *call, const char *rest);
void api_change_volume(struct api *api, struct http_call *call, const char *rest);
void api_list_all_volumes(struct api *api, struct http_call *call, const char *rest);
void api_delete_volume(struct api *api, struct http_call *call, const char *rest);
void api_change_standby(struct api *api, struct http_call *call, const char *rest);
void api_list_build_caches(struct api *api, struct http_call *call, const char *rest);
void api_delete_build_caches(struct api *api, struct http_call *call, const char *rest);
void api_list_written(struct api *api, struct http_call *call, const char *rest);
void api_list_trash(struct api *api, struct http_call *call, const char *rest);
void api_empty_trash(struct api *api, struct http_call *call, const char *rest);
void api_delete_trash_entry(struct api *api, struct http_call *call, const char *rest);
void api_restore_trash_entry(struct api *api, struct http_call *call, const char *rest);
void api_get_checks(struct api *api, struct http_call *call, const char *rest);
void api_list_credentials(struct api *api, struct http_call *call, const char *rest);
void api_set_credential(struct api *api, struct http_call *call, const char *rest);
void api_remove_credential(struct api *api, struct http_call *call, const char *rest);
void api_list_ssh_keys(struct api *api, struct http_call *call, const char *rest);
void api_add_ssh_key(struct api *api, struct http_call *call, const char *rest);
void api_remove_ssh_key(struct api *api, struct http_call *call, const char *rest);
void api_get_webhook(struct api *api, struct http_call *call, const char *rest);
void api_set_webhook(struct api *api, struct http_call *call, const char *rest);
void api_delete_webhook(struct api *api, struct http_call *call, const char *rest);
void api_test_webhook(struct api *api, struct http_call *call, const char *rest);
void api_post_notices(struct api *api, struct http_call *call, const char *rest);
void api_post_no_notices(struct api *api, struct http_call *call, const char *rest);
void api_set_heartbeat(struct api *api, struct http_call *call, const char *rest);
void api_delete_heartbeat(struct api *api, struct http_call *call, const char *rest);
void api_deploy_archive(struct api *api, struct http_call *call, const char *rest);
void api_upload_archive(struct api *api, struct http_call *call, const char *rest);
void api_get_change(struct api *api, struct http_call *call, const char *rest);
void api_cancel_change(struct api *api, struct http_call *call, const char *rest);
void api_get_metrics(struct api *api, struct http_call *call, const char *rest);
void api_get_app_metrics(struct api *api, struct http_call *call, const char *rest);

void api_git_advertise(struct api *api, struct http_call *call, const char *repository);
void api_git_receive(struct api *api, struct http_call *call, const char *repository);
void api_git_refuse_lfs(struct api *api, struct http_call *call, const char *repository);
void api_create_deploy_token(struct api *api, struct http_call *call, const char *rest);
void api_get_hook(struct api *api, struct http_call *call, const char *app);
void api_rotate_hook(struct api *api, struct http_call *call, const char *app);

void api_list_domains(struct api *api, struct http_call *call, const char *app);
void api_add_domain(struct api *api, struct http_call *call, const char *app);
void api_add_dashboard_domain(struct api *api, struct http_call *call, const char *unused);
void api_get_domain(struct api *api, struct http_call *call, const char *name);
void api_renew_domain(struct api *api, struct http_call *call, const char *name);
void api_remove_domain(struct api *api, struct http_call *call, const char *name);

void api_get_backups(struct api *api, struct http_call *call, const char *rest);
void api_set_up_backups(struct api *api, struct http_call *call, const char *rest);
void api_turn_off_backups(struct api *api, struct http_call *call, const char *rest);
void api_start_backup(struct api *api, struct http_call *call, const char *rest);
void api_list_backups(struct api *api, struct http_call *call, const char *rest);
void api_check_backups(struct api *api, struct http_call *call, const char *rest);
void api_restore_backup(struct api *api, struct http_call *call, const char *rest);
void api_get_backup_job(struct api *api, struct http_call *call, const char *id);
void api_cancel_backup_job(struct api *api, struct http_call *call, const char *id);

void api_put_job(struct api *api, struct http_call *call, const char *rest);
void api_get_job(struct api *api, struct http_call *call, const char *rest);
void api_get_result(struct api *api, struct http_call *call, const char *rest);
void api_retry_job(struct api *api, struct http_call *call, const char *rest);
void api_cancel_job(struct api *api, struct http_call *call, const char *rest);
void api_lease_job(struct api *api, struct http_call *call, const char *rest);
void api_extend_lease(struct api *api, struct http_call *call, const char *rest);
void api_put_result(struct api *api, struct http_call *call, const char *rest);
void api_list_queues(struct api *api, struct http_call *call, const char *rest);
void api_list_workers(struct api *api, struct http_call *call, const char *rest);
void api_list_jobs(struct api *api, struct http_call *call, const char *rest);
void api_old_put(struct api *api, struct http_call *call, const char *rest);
void api_old_get(struct api *api, struct http_call *call, const char *rest);
/* Any other method on its paths. */
void api_old_refuse(struct http_call *call);
/* POST /v1/hooks/{name}, whose caller has no token. */
void api_deliver_follow_hook(struct api *api, struct http_call *call, const char *name);

/* --- app changes that are in progress or have ended recently (apps/changes.c) --- */

struct changes *changes_create(struct api *api);
void changes_tick(struct changes *changes);
/* After actions_destroy. Responds to the requests that still wait. */
void changes_destroy(struct changes *changes);

/* --- git pushes that are in progress (git/push.c) --- */

/* Polls the deploys, and cancels those whose git has disconnected. */
void pushes_tick(struct api *api);
/* After actions_destroy. Running deploys continue. */
void pushes_destroy(struct api *api);

#endif
