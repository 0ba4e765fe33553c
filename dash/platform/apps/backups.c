/*
 * backups - the routes below /v1/backups. They start and read the same jobs as `flyrpc backup`,
 * which a key holder runs in a worker.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_output/shape_backup.h"
#include "client/lib/backup_defaults.h"
#include "client/lib/output/notice.h"
#include "client/lib/output/shape.h"
#include "dash/api/input.h"
#include "dash/api/reading.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/backups.rpc.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/app/backup_repository.h"

#define ACTION(name) FLY__V1__BACKUP_ACTION__BACKUP_ACTION_##name

/* --- jobs --- */

static json_t *job_json(const ProtobufCMessage *message)
{
    const Fly__V1__BackupJob *job = (const Fly__V1__BackupJob *)message;
    json_t *lines = json_array();
    json_t *notices = json_array();

    for (size_t i = 0; i < job->n_lines; i++) {
        const struct progress_notice notice =
            notice_of_line(job->lines, job->notices, job->n_notices, i);
        api_append(&notices, notice_json(&notice));
        api_append(&lines, shape_text(job->lines[i]));
    }
    return json_pack("{s:b,s:o,s:o,s:b,s:o,s:o,s:o,s:o,s:o}", "accepted", true, "id",
                     shape_text(job->id), "node", shape_text(job->node), "ended", job->ended,
                     "lines", lines, "notices", notices, "next_line", api_number(job->next_line),
                     "exit_code", job->ended ? json_integer(job->exit_code) : json_null(), "result",
                     job->ended ? shape_backup_result(job) : json_null());
}

/* A start whose outcome is unknown is not repeated, because a restore could then run twice. */
static void start_job(struct task *task, struct session *session,
                      Fly__V1__StartBackupRequest *request)
{
    struct reading *reading = task->user;

    request->from_form = true;
    task->once = true;
    if (reading_call(task, session, &rpc_backups_start, &request->base)) {
        reading->result = job_json(task->reply.message);
    }
}

/* A node that has just started refuses calls until it has the backup settings. Unlike a start, this
 * call can be repeated meanwhile. NULL: it failed. */
static const Fly__V1__BackupStatus *read_status(struct task *task, struct session *session)
{
    const Fly__V1__BackupStatusRequest request = FLY__V1__BACKUP_STATUS_REQUEST__INIT;

    return reading_call(task, session, &rpc_backups_status, &request.base)
               ? (const Fly__V1__BackupStatus *)task->reply.message
               : NULL;
}

static bool is_set(const json_t *body, const char *name)
{
    return json_is_true(json_object_get(body, name));
}

static void run_action(struct task *task, struct session *session)
{
    const struct reading *reading = task->user;
    const json_t *body = reading->body;
    Fly__V1__StartBackupRequest request = FLY__V1__START_BACKUP_REQUEST__INIT;

    request.action = (Fly__V1__BackupAction)input_number(body, "action");
    request.from = input_text(body, "from");
    request.app = input_text(body, "app");
    request.volume = input_text(body, "volume");
    request.owner = input_text(body, "owner");
    request.copy_name = input_text(body, "as");
    request.overwrite = is_set(body, "overwrite");
    request.skip_existing = is_set(body, "skip_existing");
    request.with_databases = is_set(body, "with_databases");
    request.purge = is_set(body, "purge");
    request.dry_run = is_set(body, "dry_run");
    if (read_status(task, session) != NULL) {
        start_job(task, session, &request);
    }
}

/* The caller owns the body. NULL: the call has its response. */
static json_t *take_body(struct http_call *call, const struct input_field *fields, size_t count)
{
    return api_params(call, NULL, 0) ? input_body(call, fields, count) : NULL;
}

/* Takes the body over; it may be NULL. */
static void start_action(struct api *api, struct http_call *call, Fly__V1__BackupAction action,
                         json_t *body)
{
    if (body != NULL) {
        FLY_CHECK(json_object_set_new(body, "action", json_integer(action)) == 0);
        reading_start(api, call, "", &(struct reading){.body = body}, run_action);
    }
}

static void follow_job(struct api *api, struct http_call *call, const char *id, bool cancel)
{
    Fly__V1__GetBackupJobRequest request = FLY__V1__GET_BACKUP_JOB_REQUEST__INIT;
    char node[FLY_NAME_SIZE] = "";
    char from_line[24] = "";
    const struct api_param params[] = {{"node", node, sizeof node},
                                       {"from_line", from_line, sizeof from_line}};

    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "from_line", from_line, 0, INT64_MAX, &request.from_line)) {
        return;
    }
    if (!fly_name_ok(id) || !fly_name_ok(node)) {
        api_refuse_input(call, "the response that started the job has both",
                         "the request needs a job's id, and its node as the parameter node");
        return;
    }
    request.id = (char *)(uintptr_t)id;
    request.node = node;
    request.cancel = cancel;
    api_forward(api, call, &rpc_backups_job, &request.base, job_json);
}

void api_get_backup_job(struct api *api, struct http_call *call, const char *id)
{
    follow_job(api, call, id, false);
}

void api_cancel_backup_job(struct api *api, struct http_call *call, const char *id)
{
    follow_job(api, call, id, true);
}

/* --- the setup --- */

static uint32_t number_or(const json_t *body, const char *name, uint32_t otherwise)
{
    return input_has(body, name) ? (uint32_t)input_number(body, name) : otherwise;
}

/* What the body does not mention stays as it is stored. */
static void take_schedule(const json_t *body, const Fly__V1__BackupSettings *stored,
                          Fly__V1__BackupSettings *settings)
{
    static const Fly__V1__BackupRetention defaults = {.last = BACKUP_DEFAULT_LAST,
                                                      .daily = BACKUP_DEFAULT_DAILY,
                                                      .weekly = BACKUP_DEFAULT_WEEKLY,
                                                      .monthly = BACKUP_DEFAULT_MONTHLY};
    const bool has_stored = stored != NULL && stored->retention != NULL;
    const Fly__V1__BackupRetention *before = has_stored ? stored->retention : &defaults;

    settings->interval_s =
        number_or(body, "interval_s", has_stored ? stored->interval_s : BACKUP_DEFAULT_INTERVAL_S);
    settings->retention->last = number_or(body, "keep_last", before->last);
    settings->retention->daily = number_or(body, "keep_daily", before->daily);
    settings->retention->weekly = number_or(body, "keep_weekly", before->weekly);
    settings->retention->monthly = number_or(body, "keep_monthly", before->monthly);
}

/* The repository gets copies of the key and the variables, which release_secrets frees. */
static void take_repository(json_t *body, Fly__V1__BackupRepository *r)
{
    const char *key = input_text(body, "ssh_key");
    json_t *env = json_object_get(body, "env");
    const char *name = NULL;
    const json_t *value = NULL;

    r->location = input_text(body, "repository");
    r->node = input_text(body, "node");
    r->password = input_text(body, "password");
    r->ssh_known_hosts = input_text(body, "known_hosts");
    r->ca_certificate = input_text(body, "cacert");
    /* ssh refuses a key without its last newline, which a pasted key often lacks */
    FLY_CHECK(asprintf(&r->ssh_key, "%s%s", key,
                       key[0] != '\0' && key[strlen(key) - 1] != '\n' ? "\n" : "") >= 0);
    json_object_foreach(env, name, value)
    {
        FLY_CHECK(asprintf(&r->env[r->n_env++], "%s=%s", name, json_string_value(value)) >= 0);
    }
}

static void forget(char *secret)
{
    explicit_bzero(secret, strlen(secret));
    free(secret);
}

static void release_secrets(Fly__V1__BackupRepository *r)
{
    forget(r->ssh_key);
    for (size_t i = 0; i < r->n_env; i++) {
        forget(r->env[i]);
    }
}

static void run_setup(struct task *task, struct session *session)
{
    const struct reading *reading = task->user;
    Fly__V1__StartBackupRequest request = FLY__V1__START_BACKUP_REQUEST__INIT;
    Fly__V1__BackupSettings settings = FLY__V1__BACKUP_SETTINGS__INIT;
    Fly__V1__BackupRetention retention = FLY__V1__BACKUP_RETENTION__INIT;
    Fly__V1__BackupRepository repository = FLY__V1__BACKUP_REPOSITORY__INIT;
    char *env[BACKUP_VARIABLES_MAX];
    const Fly__V1__BackupStatus *status = read_status(task, session);

    if (status == NULL) {
        return;
    }
    repository.env = env;
    settings.repository = &repository;
    settings.retention = &retention;
    request.action = ACTION(SETUP);
    request.settings = &settings;
    take_schedule(reading->body, status->settings, &settings);
    take_repository(reading->body, &repository);
    start_job(task, session, &request);
    release_secrets(&repository);
}

void api_set_up_backups(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {
        {"repository", .type = INPUT_TEXT},
        {"node", .type = INPUT_TEXT},
        {"password", .type = INPUT_ANY_TEXT},
        {"env", .type = INPUT_VARIABLES, .max = BACKUP_VARIABLES_MAX},
        {"ssh_key", .type = INPUT_ANY_TEXT},
        {"known_hosts", .type = INPUT_ANY_TEXT},
        {"cacert", .type = INPUT_ANY_TEXT},
        {"interval_s", INPUT_NUMBER, BACKUP_INTERVAL_MIN_S, BACKUP_INTERVAL_MAX_S},
        {"keep_last", INPUT_NUMBER, 1, BACKUP_KEEP_MAX},
        {"keep_daily", INPUT_NUMBER, 0, BACKUP_KEEP_MAX},
        {"keep_weekly", INPUT_NUMBER, 0, BACKUP_KEEP_MAX},
        {"keep_monthly", INPUT_NUMBER, 0, BACKUP_KEEP_MAX}};
    json_t *body = take_body(call, fields, FLY_ARRAY_COUNT(fields));

    if (body != NULL) {
        reading_start(api, call, rest, &(struct reading){.body = body}, run_setup);
    }
}

/* --- the other routes --- */

void api_get_backups(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__BackupStatusRequest request = FLY__V1__BACKUP_STATUS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_backups_status, &request.base, shape_backup_status);
    }
}

void api_turn_off_backups(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    start_action(api, call, ACTION(OFF), take_body(call, NULL, 0));
}

void api_start_backup(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    start_action(api, call, ACTION(NOW), take_body(call, NULL, 0));
}

void api_check_backups(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    start_action(api, call, ACTION(CHECK), take_body(call, NULL, 0));
}

void api_list_backups(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"from", .type = INPUT_TEXT}};

    (void)rest;
    start_action(api, call, ACTION(LIST), take_body(call, fields, FLY_ARRAY_COUNT(fields)));
}

void api_restore_backup(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"app", .type = INPUT_TEXT},
                                                {"volume", .type = INPUT_TEXT},
                                                {"everything", .type = INPUT_BOOLEAN},
                                                {"owner", .type = INPUT_TEXT},
                                                {"as", .type = INPUT_TEXT},
                                                {"from", .type = INPUT_TEXT},
                                                {"overwrite", .type = INPUT_BOOLEAN},
                                                {"with_databases", .type = INPUT_BOOLEAN},
                                                {"skip_existing", .type = INPUT_BOOLEAN},
                                                {"purge", .type = INPUT_BOOLEAN},
                                                {"dry_run", .type = INPUT_BOOLEAN}};
    json_t *body = take_body(call, fields, FLY_ARRAY_COUNT(fields));

    (void)rest;
    if (body != NULL &&
        input_has(body, "app") + input_has(body, "volume") + is_set(body, "everything") != 1) {
        api_refuse_input(call, "for example {\"app\":\"shop\",\"dry_run\":true}",
                         "the body must have exactly one of app, volume and everything");
        json_decref(body);
        return;
    }
    start_action(api, call, input_has(body, "as") ? ACTION(RESTORE_COPY) : ACTION(RESTORE), body);
}
