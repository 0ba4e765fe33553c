#include "client/deploy/request/node_order.h"

#include <inttypes.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/redact.h"
#include "client/deploy/kept/persistent.h"
#include "client/worker/named_settings.h"
#include "client/worker/push.h"
#include "proto/base/reservation.h"
#include "proto/model/edge_worker.h"

static void add(struct deploy_request *request, const struct app_setting *setting, const char *text)
{
    redact_learn_value(text, setting->type == SETTING_VARIABLES);
    request_add(request, setting, text);
}

/* Takes over `text`. */
static void add_made(struct deploy_request *request, const char *name, json_t *text)
{
    if (text == NULL) {
        command_usage("%s: a value is not UTF-8 text", name);
    }
    add(request, app_setting_named(name), json_string_value(persistent_hold(text)));
}

static void add_text(struct deploy_request *request, const char *name, const char *text)
{
    if (text[0] != '\0') {
        add(request, app_setting_named(name), text);
    }
}

static void add_texts(struct deploy_request *request, const char *name, char *const *texts,
                      size_t count)
{
    for (size_t i = 0; i < count; i++) {
        add(request, app_setting_named(name), texts[i]);
    }
}

static void add_flag(struct deploy_request *request, const char *name, bool given)
{
    if (given) {
        request_add(request, app_setting_named(name), NULL);
    }
}

static void add_number(struct deploy_request *request, const char *name, uint64_t number,
                       const char *unit)
{
    if (number != 0) {
        add_made(request, name, json_sprintf("%" PRIu64 "%s", number, unit));
    }
}

static void add_variables(struct deploy_request *request, const char *name,
                          Fly__V1__DeployVariable *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        add_made(request, name, json_sprintf("%s=%s", list[i]->name, list[i]->value));
    }
}

static void read_source(const Fly__V1__StartDeployRequest *order, struct deploy_request *request)
{
    if (order->git_url[0] != '\0') {
        request->source = order->git_url;
        add_flag(request, "isolated", true);
    } else if (order->archive_size != 0) {
        request->source = EDGE_WORKER_SOURCE;
        request->trust = REQUEST_UNTRUSTED_DIRECTORY;
    } else if (order->image[0] != '\0' || order->source_version[0] == '\0') {
        request->source = order->image;
        request->trust = REQUEST_UNTRUSTED_IMAGE;
    }
    if (request->source != NULL && request->source[0] == '-') { /* git or skopeo would get it */
        command_usage("the source in the request begins with -");
    }
    redact_learn_value(request->source != NULL ? request->source : "", false);
    add_text(request, "branch", order->git_push ? "" : order->branch);
    request->source_version = order->source_version[0] != '\0' ? order->source_version : NULL;
    request->edits = order->n_edits > 0 ? persistent_hold(json_object()) : NULL;
    for (size_t i = 0; i < order->n_edits; i++) {
        const Fly__V1__DeployFile *edit = order->edits[i];
        if (json_object_set_new(request->edits, edit->path, json_string(edit->text)) != 0) {
            command_usage("an edit needs a path and UTF-8 text");
        }
    }
}

void deploy_order_read_size(const Fly__V1__StartDeployRequest *order,
                            struct deploy_request *request)
{
    char cores[CORES_TEXT_SIZE];

    add_text(request, "region", order->region);
    add_number(request, "cores", order->cores, "");
    if (order->millicores != 0) {
        add_made(request, "cores", json_string(millicores_format(order->millicores, cores)));
    }
    add_number(request, "memory", order->memory_bytes, "B");
}

/* The settings whose rows have `has_field`. A new setting gets no field. */
static void read_fields(const Fly__V1__StartDeployRequest *order, struct deploy_request *request)
{
    add_text(request, "name", order->app);
    add_number(request, "count", order->n_count > 0 ? order->count[0] : 0, "");
    deploy_order_read_size(order, request);
    add_text(request, "failover", order->failover);
    add_flag(request, "worker", order->worker);
    add_variables(request, "env", order->env, order->n_env);
    add_variables(request, "secret", order->secrets, order->n_secrets);
    add_number(request, "port", order->port, "");
    add_text(request, "health", order->health);
    add_texts(request, "volume", order->volumes, order->n_volumes);
    add_texts(request, "file", order->compose_files, order->n_compose_files);
    add_texts(request, "profile", order->profiles, order->n_profiles);
    add_text(request, "pull", order->pull);
}

/* What both a deploy and a change can have. */
static void read_shared(const Fly__V1__StartDeployRequest *order, struct deploy_request *request)
{
    add_flag(request, "public", order->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON);
    add_text(request, "unset",
             order->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF ? "public" : "");
    add_flag(request, "allow-downtime", order->allow_downtime);
    request->command = order->command;
    request->command_count = order->n_command;
    for (size_t i = 0; i < order->n_command; i++) {
        redact_learn_value(order->command[i], false);
    }
    for (size_t i = 0; i < order->n_options; i++) {
        add(request, worker_named_setting(order, order->options[i]), order->options[i]->value);
    }
}

void deploy_order_read(const Fly__V1__StartDeployRequest *order, struct deploy_request *request)
{
    add_flag(request, "plan", order->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN);
    read_source(order, request);
    read_fields(order, request);
    request->keeps_env = order->keep_env;
    read_shared(order, request);
    for (size_t i = 0; i < json_array_size(push_settings()); i++) {
        const json_t *option = json_array_get(push_settings(), i);
        add_made(request, json_string_value(json_array_get(option, 0)),
                 json_copy(json_array_get(option, 1)));
    }
}

void deploy_order_read_change(const Fly__V1__StartDeployRequest *order,
                              struct deploy_request *request)
{
    const Fly__V1__DeploySettings *settings = order->settings;

    if (settings != NULL) {
        add_texts(request, "publish", settings->publish, settings->n_publish);
        add_texts(request, "unpublish", settings->unpublish, settings->n_unpublish);
        add_texts(request, "volume", settings->volume, settings->n_volume);
        add_texts(request, "unmount", settings->unmount, settings->n_unmount);
    }
    read_shared(order, request);
}
