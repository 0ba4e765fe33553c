#include "node/platform/apps/deploys/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/edge_worker.h"
#include "proto/model/env.h"
#include "proto/model/git_source.h"
#include "proto/model/mounts.h"

enum { SETTINGS_MAX = 128, COMPOSE_VALUES_MAX = 16, EDITS_MAX = 32 };
enum { TEXT_MAX = 1000, OTHER_ARGUMENTS_MAX = 64 };

_Static_assert(WORKLOAD_VARIABLES_MAX + WORKLOAD_VOLUMES_MAX + WORKLOAD_WORDS_MAX +
                       2 * SETTINGS_MAX + 2 * COMPOSE_VALUES_MAX + 2 * EDITS_MAX +
                       OTHER_ARGUMENTS_MAX <=
                   EDGE_WORKER_ARGUMENTS_MAX,
               "the command takes every request that passes the checks");

#define INVALID(...) fly_error_set(error, FLY_INVALID_ARGUMENT, __VA_ARGS__)
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define SETTINGS                                                                                   \
    " archive_size image git_url branch env secrets volumes count cores memory_bytes port health"  \
    " region failover command worker millicores allow_downtime compose_files profiles"             \
    " public_ports pull source_version edits options keep_env "

static const struct action {
    const char *fields; /* that it accepts, besides `action` and `app` */
    const char *needs;  /* NULL: it works without any of them */
} actions[] = {
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_DEPLOY] = {SETTINGS "follow git_push ", NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN] = {SETTINGS, NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_ROLLBACK] =
        {" release restore_env with_data skip_snapshot allow_downtime ", NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SCALE] =
        {" count cores millicores memory_bytes region process allow_downtime ", NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SET_ENV] = {" env process allow_downtime ", "variables"},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_UNSET_ENV] = {" names process allow_downtime ",
                                                         "variables"},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SET_SECRETS] = {" secrets process allow_downtime ",
                                                           "variables"},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_UNSET_SECRETS] = {" names process allow_downtime ",
                                                             "variables"},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_RESTART] = {"", NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CONFIGURE] =
        {" settings options command process allow_downtime public_ports ", "settings"},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_RESTORE_TRASH] = {" trash_id trash_name ", NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CHECK_IMAGES] = {"", NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_ADD_DATABASE] =
        {" database image process allow_downtime new_app ", NULL},
    [FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_FETCH_IMAGE] = {" image fetch ", NULL},
};

static bool has_source(const Fly__V1__StartDeployRequest *q)
{
    return q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_DEPLOY ||
           q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN;
}

/* --- checks --- */

static bool is_set(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const uint8_t *base = (const uint8_t *)message;
    const void *value = base + field->offset;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return *(const size_t *)(const void *)(base + field->quantifier_offset) > 0;
    }
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        return *(void *const *)value != NULL;
    }
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return (*(char *const *)value)[0] != '\0';
    }
    return field->type == PROTOBUF_C_TYPE_UINT64 ? *(const uint64_t *)value != 0
                                                 : *(const uint32_t *)value != 0;
}

static enum fly_status check_fields(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    const ProtobufCMessageDescriptor *type = q->base.descriptor;
    size_t given = 0;

    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        char word[64];
        if (strcmp(field->name, "action") == 0 || strcmp(field->name, "app") == 0 ||
            !is_set(&q->base, field)) {
            continue;
        }
        (void)snprintf(word, sizeof word, " %s ", field->name);
        if (strstr(actions[q->action].fields, word) == NULL) {
            return INVALID("%s does not apply to this action", field->name);
        }
        given += strcmp(field->name, "allow_downtime") != 0 && strcmp(field->name, "process") != 0;
    }
    if (q->cores != 0 && q->millicores != 0) {
        return INVALID("cores and millicores cannot be combined");
    }
    if ((unsigned)q->public_ports > FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF) {
        return INVALID("public_ports has an unknown value");
    }
    if (q->follow && q->allow_downtime) {
        return INVALID("follow and allow_downtime cannot be combined");
    }
    if (given == 0 && actions[q->action].needs != NULL) {
        return INVALID("no %s are given", actions[q->action].needs);
    }
    return q->base.n_unknown_fields == 0
               ? FLY_OK
               : INVALID("this edge does not know field %u of the request: upgrade the edge",
                         q->base.unknown_fields[0].tag);
}

static enum fly_status check_redeploy(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    const bool redeploys = q->source_version[0] != '\0';

    if (redeploys && (q->app[0] == '\0' || q->follow)) {
        return INVALID("source_version needs the app's name, and cannot be combined with follow");
    }
    if (q->n_edits > 0 &&
        (!redeploys || q->git_url[0] != '\0' || q->image[0] != '\0' || q->archive_size != 0)) {
        return INVALID("edits need source_version, and cannot be combined with a source");
    }
    return q->n_edits <= EDITS_MAX ? FLY_OK : INVALID("edits: the limit is %d files", EDITS_MAX);
}

/* `flyrpc add` checks the rest before it changes anything. */
static enum fly_status check_database(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    const char *kind = q->database != NULL ? q->database->kind : "";

    if (strcmp(kind, "postgres") != 0 && strcmp(kind, "mariadb") != 0 &&
        strcmp(kind, "redis") != 0) {
        return INVALID("the database's kind must be postgres, mariadb or redis");
    }
    return FLY_OK;
}

static enum fly_status check_image(const char *name, struct fly_error *error)
{
    if (strspn(name, ALPHANUMERIC) == 0 || strlen(name) > TEXT_MAX ||
        name[strspn(name, ALPHANUMERIC "._-/:@")] != '\0' || strstr(name, "..") != NULL ||
        strstr(name, "//") != NULL) {
        return INVALID("image must name an image in a registry, such as nginx:1.27");
    }
    return FLY_OK;
}

static enum fly_status check_source(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    const bool git = q->git_url[0] != '\0';
    const bool image = q->image[0] != '\0';
    const int sources = git + image + (q->archive_size != 0);

    if (sources > 1 || (sources == 0 && q->source_version[0] == '\0')) {
        return INVALID("give exactly one source: an archive, an image or a git URL");
    }
    if (q->archive_size > DEPLOY_ARCHIVE_MAX) {
        return INVALID("archive_size exceeds the limit of %d MiB", DEPLOY_ARCHIVE_MAX >> 20);
    }
    if (image && check_image(q->image, error) != FLY_OK) {
        return error->status;
    }
    if (git && !git_url_is_allowed(q->git_url)) {
        return INVALID("the git URL must be an https URL without a user name or password, or an "
                       "SSH address; store a token or a deploy key as a credential");
    }
    if (q->git_push && (q->archive_size == 0 || !git_branch_ok(q->branch) || q->follow)) {
        return INVALID("git_push needs archive_size and a branch, and excludes follow");
    }
    if (q->branch[0] != '\0' && !q->git_push && (!git || !git_branch_ok(q->branch))) {
        return INVALID("%s", git ? "branch is not a valid branch name" : "branch needs a git URL");
    }
    if (q->n_compose_files > COMPOSE_VALUES_MAX || q->n_profiles > COMPOSE_VALUES_MAX) {
        return INVALID("compose_files and profiles: the limit for each is %d", COMPOSE_VALUES_MAX);
    }
    for (size_t i = 0; i < q->n_compose_files; i++) {
        const char *path = q->compose_files[i];
        if (path[0] == '\0' || path[0] == '/' || path[0] == '-' || strstr(path, "..") != NULL) {
            return INVALID("compose_files must be relative paths inside the source");
        }
    }
    if (q->follow && q->n_compose_files + q->n_profiles > 0) {
        return INVALID("follow cannot be combined with compose_files or profiles");
    }
    if (q->pull[0] != '\0' && strcmp(q->pull, "always") != 0 && strcmp(q->pull, "missing") != 0) {
        return INVALID("pull must be always or missing");
    }
    if (q->follow && q->pull[0] != '\0') {
        return INVALID("follow cannot be combined with pull");
    }
    if (q->follow && q->branch[0] == '\0') {
        return INVALID("follow needs a git URL and a branch");
    }
    if (q->follow && q->n_env > 0 && !q->keep_env) {
        return INVALID("follow cannot be combined with env, which applies to one release only: set "
                       "the variables after the deploy, or in flylight.toml");
    }
    return FLY_OK;
}

static enum fly_status check_variables(const char *field, Fly__V1__DeployVariable *const *list,
                                       size_t count, struct fly_error *error)
{
    size_t bytes = 0;

    for (size_t i = 0; i < count; i++) {
        if (env_check_name(list[i]->name, error) != FLY_OK) {
            return fly_error_wrap(error, "%s", field);
        }
        for (size_t k = 0; k < i; k++) {
            if (strcmp(list[k]->name, list[i]->name) == 0) {
                return INVALID("%s: %.64s is given twice", field, list[i]->name);
            }
        }
        bytes += strlen(list[i]->name) + strlen(list[i]->value);
    }
    return bytes <= ENV_BYTES_MAX
               ? FLY_OK
               : INVALID("%s: the limit for all values is %d KiB", field, ENV_BYTES_MAX >> 10);
}

static enum fly_status check_sizes(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    if (q->n_env + q->n_secrets + q->n_names > WORKLOAD_VARIABLES_MAX) {
        return INVALID("this action takes at most %d variables", WORKLOAD_VARIABLES_MAX);
    }
    const Fly__V1__DeploySettings *s = q->settings;
    if (s != NULL && s->n_publish + s->n_unpublish + s->n_schedule + s->n_unschedule + s->n_volume +
                             s->n_unmount >
                         SETTINGS_MAX) {
        return INVALID("settings: the limit is %d values", SETTINGS_MAX);
    }
    if (q->n_options > SETTINGS_MAX) {
        return INVALID("options: the limit is %d values", SETTINGS_MAX);
    }
    if (q->n_volumes > WORKLOAD_VOLUMES_MAX) {
        return INVALID("volumes: the limit is %d", WORKLOAD_VOLUMES_MAX);
    }
    if (q->n_command > WORKLOAD_WORDS_MAX) {
        return INVALID("command: the limit is %d words", WORKLOAD_WORDS_MAX);
    }
    if (q->n_command > 0 && (q->command[0][0] == '-' || q->command[0][0] == '\0')) {
        return INVALID("command must begin with the name of a program");
    }
    if (q->n_count > 1 || (q->n_count == 1 && q->count[0] == 0 && has_source(q))) {
        return INVALID("count must be one number, and at least 1 for a deploy");
    }
    if (q->port > UINT16_MAX) {
        return INVALID("port must be 1 to %d", UINT16_MAX);
    }
    return protobuf_c_message_get_packed_size(&q->base) <= EDGE_WORKER_ARGUMENT_BYTES_MAX * 3 / 4
               ? FLY_OK
               : INVALID("the request exceeds %d KiB",
                         EDGE_WORKER_ARGUMENT_BYTES_MAX * 3 / 4 >> 10);
}

static enum fly_status check_trash(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    if (!fly_name_ok(q->trash_id) || q->trash_id[0] == '-' || q->app[0] != '\0') {
        return INVALID("this action needs the id of an entry of the trash, and takes no app");
    }
    return q->trash_name[0] == '\0' || volume_name_ok(q->trash_name)
               ? check_fields(q, error)
               : INVALID("the name is not a valid volume name");
}

static enum fly_status check_fetch(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    const Fly__V1__ImageFetch *fetch = q->fetch;
    uint8_t digest[32];

    if (fetch == NULL || q->app[0] != '\0' || fetch->base.n_unknown_fields != 0 ||
        (unsigned)fetch->part > FLY__V1__IMAGE_FETCH__PART__DIRECTORY) {
        return INVALID("this action needs fetch with a known part, and takes no app");
    }
    if (fetch->part == FLY__V1__IMAGE_FETCH__PART__DIRECTORY
            ? !fly_name_ok(fetch->arch) || fetch->arch[0] == '-'
            : fetch->arch[0] != '\0') {
        return INVALID("the part DIRECTORY needs an arch, and other parts take none");
    }
    if (fetch->n_omitted >
        (fetch->part == FLY__V1__IMAGE_FETCH__PART__LAYERS ? EDGE_WORKER_OMITTED_MAX : 0)) {
        return INVALID("only the part LAYERS omits blobs, and at most %d", EDGE_WORKER_OMITTED_MAX);
    }
    for (size_t i = 0; i < fetch->n_omitted; i++) {
        if (!fly_hex_decode(fetch->omitted[i], strlen(fetch->omitted[i]), digest, sizeof digest)) {
            return INVALID("omitted: each name must be a SHA-256 in hex");
        }
    }
    return check_image(q->image, error) == FLY_OK ? check_fields(q, error) : error->status;
}

enum fly_status deploy_request_check(const Fly__V1__StartDeployRequest *q, struct fly_error *error)
{
    if ((size_t)q->action >= FLY_ARRAY_COUNT(actions) || actions[q->action].fields == NULL) {
        return INVALID("unknown action %d", (int)q->action);
    }
    if (q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_RESTORE_TRASH) {
        return check_trash(q, error);
    }
    if (q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_FETCH_IMAGE) {
        return check_fetch(q, error);
    }
    if ((q->app[0] != '\0' || !has_source(q)) && (!fly_name_ok(q->app) || q->app[0] == '-')) {
        return INVALID("the app's name must be 1 to 63 characters from a-z, 0-9 and -, and must "
                       "not begin with -");
    }
    enum fly_status status = check_fields(q, error);
    status = status == FLY_OK ? check_sizes(q, error) : status;
    status = status == FLY_OK ? check_redeploy(q, error) : status;
    if (status == FLY_OK && q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_ADD_DATABASE) {
        status = check_database(q, error);
    }
    status = status == FLY_OK && has_source(q) ? check_source(q, error) : status;
    status = status == FLY_OK ? check_variables("env", q->env, q->n_env, error) : status;
    status =
        status == FLY_OK ? check_variables("secrets", q->secrets, q->n_secrets, error) : status;
    for (size_t i = 0; status == FLY_OK && i < q->n_names; i++) {
        status = env_check_name(q->names[i], error);
    }
    return status;
}

uint32_t deploy_request_scopes(const Fly__V1__StartDeployRequest *q)
{
    if (q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_RESTART) {
        return TOKEN_SCOPE_RUN;
    }
    if (q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CHECK_IMAGES) {
        return TOKEN_SCOPE_RUN | TOKEN_SCOPE_READ;
    }
    return q->git_url[0] != '\0' ? EDGE_WORKER_GIT_SCOPES
                                 : TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN | TOKEN_SCOPE_READ;
}
