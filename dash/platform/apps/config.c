/* config - the routes that read stored releases from hosts: settings, source and differences. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/absent_host.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/app_snapshot.h"
#include "client/lib/app_source.h"
#include "client/lib/output/shape.h"
#include "client/lib/release/view.h"
#include "dash/api/input.h"
#include "dash/platform/apps/reading_app.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/app/app_life.h"
#include "proto/model/cluster_version.h"
#include "proto/model/env.h"

#define RELEASE_COMMAND "release" /* hosts store it like a process of this name */

enum { NUMBER_SIZE = 16 };

/* An app's record, and the list of what its hosts store. */
struct stored {
    struct task *task;
    struct session *session;
    struct rpc_reply record;
    struct rpc_reply list;
    const Fly__V1__App *app;
    uint8_t public_key[crypto_box_PUBLICKEYBYTES];
    uint8_t secret_key[crypto_box_SECRETKEYBYTES];
};

static Fly__V1__ReleasesRequest request_of(const struct stored *s)
{
    const struct reading *reading = s->task->user;
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;

    request.app = s->app->name;
    request.software = SOFTWARE_CURRENT;
    if (strcmp(s->app->owner, reading->subject) != 0) {
        request.subject = s->app->owner;
    }
    return request;
}

static bool stored_open(struct stored *s, struct task *task, struct session *session)
{
    *s = (struct stored){.task = task, .session = session, .app = reading_record(task, session)};
    if (s->app == NULL) {
        if (task->status == FLY_OK) {
            reading_fail_without_record(task);
        }
        return false;
    }
    rpc_reply_move(&s->record, &task->reply);
    if (!((const Fly__V1__GetAppReply *)s->record.message)->may_change) {
        task->status =
            failure_set(&task->failure, FLY_PERMISSION_DENIED,
                        "only the app's owner, its collaborators and admins can read its settings");
        return false;
    }
    FLY_CHECK(crypto_box_keypair(s->public_key, s->secret_key) == 0);
    const Fly__V1__ReleasesRequest request = request_of(s);
    const bool listed = reading_call(task, session, &rpc_edge_releases, &request.base);
    rpc_reply_move(&s->list, &task->reply);
    return listed;
}

static void stored_close(struct stored *s)
{
    rpc_reply_fini(&s->record);
    rpc_reply_fini(&s->list);
    sodium_memzero(s->secret_key, sizeof s->secret_key);
}

static void fail_unread(struct task *task, const Fly__V1__ReleasesReply *reply, uint32_t number)
{
    const char *host = ABSENT_HOST(reply);
    char message[RPC_TEXT_SIZE];

    if (host != NULL) {
        (void)snprintf(message, sizeof message,
                       "release %u cannot be read: host %s does not answer", number, host);
    } else {
        (void)snprintf(message, sizeof message, "no host stores release %u", number);
    }
    task->status =
        failure_set(&task->failure, host != NULL ? FLY_UNAVAILABLE : FLY_NOT_FOUND, message);
}

static bool take_process(const struct stored *s, const Fly__V1__HostRelease *host,
                         struct release_process *out)
{
    out->workload = host->workload.len > 0
                        ? fly__v1__workload__unpack(NULL, host->workload.len, host->workload.data)
                        : NULL;
    if (out->workload == NULL) {
        return false;
    }
    out->variables = out->workload->env_commitment.len > 0
                         ? app_snapshot_open_variables(s->public_key, s->secret_key, host->env)
                         : fly__v1__workload__unpack(NULL, 0, host->workload.data);
    if (out->variables == NULL) {
        fly__v1__workload__free_unpacked(out->workload, NULL);
    }
    return out->variables != NULL;
}

static bool read_process(struct stored *s, const Fly__V1__Release *of, struct release_view *view)
{
    Fly__V1__ReleasesRequest request = request_of(s);
    struct release_process *out = &view->processes[view->count];

    request.number = of->number;
    request.digest = of->digest;
    request.key = (ProtobufCBinaryData){sizeof s->public_key, s->public_key};
    if (!reading_call(s->task, s->session, &rpc_edge_releases, &request.base)) {
        return false;
    }
    const Fly__V1__ReleasesReply *reply = (const Fly__V1__ReleasesReply *)s->task->reply.message;
    for (size_t i = 0; i < reply->n_releases; i++) {
        if (take_process(s, reply->releases[i], out)) {
            (void)fly_copy_string(out->name, sizeof out->name, of->process);
            view->count++;
            return true;
        }
    }
    fail_unread(s->task, reply, of->number);
    return false;
}

/* Hosts store the main process without a name. The release's FLYLIGHT_DEPLOY has it. */
static void name_main_process(const struct stored *s, struct release_process *p)
{
    const Fly__V1__AppRelease *live = shape_app_release(s->app);
    json_t *record = NULL;

    for (size_t i = 0; record == NULL && i < p->variables->n_env; i++) {
        if (strcmp(p->variables->env[i]->name, "FLYLIGHT_DEPLOY") == 0) {
            record = json_loads(p->variables->env[i]->value, 0, NULL);
        }
    }
    const char *name = json_string_value(json_array_get(json_object_get(record, "processes"), 0));
    (void)fly_copy_string(p->name, sizeof p->name,
                          name != NULL            ? name
                          : live->n_processes > 0 ? live->processes[0]->name
                                                  : "web");
    json_decref(record);
}

/* Whether `other` is a process that was deployed together with `first`, and is not read yet. */
static bool is_wanted(const struct release_view *view, const Fly__V1__Release *first,
                      const Fly__V1__Release *other)
{
    bool wanted = other != NULL && other->process[0] != '\0' && other->number == first->number &&
                  strcmp(other->process, RELEASE_COMMAND) != 0 &&
                  other->time_ms == first->time_ms && view->count < RELEASE_PROCESSES_MAX;

    for (size_t i = 1; wanted && i < view->count; i++) {
        wanted = strcmp(view->processes[i].name, other->process) != 0;
    }
    return wanted;
}

static bool read_main_process(struct stored *s, uint32_t number, struct release_view *view)
{
    const Fly__V1__ReleasesReply *list = (const Fly__V1__ReleasesReply *)s->list.message;
    const Fly__V1__Release *first = reading_release_below(list, s->app, (uint64_t)number + 1);

    view->number = number;
    if (first == NULL || first->number != number) {
        fail_unread(s->task, list, number);
        return false;
    }
    return read_process(s, first, view);
}

static bool read_release(struct stored *s, uint32_t number, struct release_view *view)
{
    const Fly__V1__ReleasesReply *list = (const Fly__V1__ReleasesReply *)s->list.message;
    const Fly__V1__Release *first = reading_release_below(list, s->app, (uint64_t)number + 1);

    if (!read_main_process(s, number, view)) {
        return false;
    }
    name_main_process(s, &view->processes[0]);
    for (size_t i = 0; i < list->n_releases; i++) {
        const Fly__V1__Release *other = list->releases[i]->release;
        if (is_wanted(view, first, other) && !read_process(s, other, view)) {
            return false;
        }
    }
    return true;
}

static void view_free(struct release_view *view)
{
    for (size_t i = 0; i < view->count; i++) {
        Fly__V1__Workload *variables = view->processes[i].variables;
        for (size_t k = 0; k < variables->n_env; k++) {
            sodium_memzero(variables->env[k]->value, strlen(variables->env[k]->value));
        }
        fly__v1__workload__free_unpacked(variables, NULL);
        fly__v1__workload__free_unpacked(view->processes[i].workload, NULL);
    }
}

static json_t *links_of(const Fly__V1__Workload *w)
{
    json_t *names = json_array();

    for (size_t i = 0; i < w->n_links; i++) {
        if (i == 0 || strcmp(w->links[i]->name, w->links[i - 1]->name) != 0) {
            (void)json_array_append_new(names, shape_text(w->links[i]->name));
        }
    }
    return names;
}

/* The values of an app without a release look like one process of release 0. */
static bool read_preset(struct stored *s, struct release_view *view)
{
    Fly__V1__Release of = FLY__V1__RELEASE__INIT;

    if (s->app->preset == NULL) {
        return true;
    }
    of.number = s->app->preset->number;
    of.digest = s->app->preset->digest;
    of.process = (char *)(uintptr_t)APP_PRESET_PROCESS;
    return read_process(s, &of, view);
}

static void read_config(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    struct release_view view = {.count = 0};
    struct stored s;

    if (stored_open(&s, task, session) &&
        (app_is_pending(s.app) ? read_preset(&s, &view)
                               : read_release(&s, shape_app_release(s.app)->number, &view))) {
        static const Fly__V1__Workload none = FLY__V1__WORKLOAD__INIT;
        const Fly__V1__Workload *w = view.count > 0 ? view.processes[0].workload : &none;
        const Fly__V1__AppRelease *release = shape_app_release(s.app);
        const bool compose =
            release != NULL && release->n_processes > 0 && release->processes[0]->service != NULL;
        view.live = release;
        view.status = ((const Fly__V1__GetAppReply *)s.record.message)->status;
        reading->result =
            api_merge(release_view_config(&view), json_pack("{s:b,s:b,s:o}", "compose", compose,
                                                            "open", w->open, "links", links_of(w)));
    }
    view_free(&view);
    stored_close(&s);
}

static void read_source(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    struct release_view view = {.count = 0};
    struct stored s;

    if (stored_open(&s, task, session) &&
        read_main_process(&s, shape_app_release(s.app)->number, &view)) {
        const struct release_process *p = &view.processes[0];
        const struct app_source source = {p->workload, p->variables->env, p->variables->n_env};
        reading->result = api_merge(json_pack("{s:o}", "release", api_number(view.number)),
                                    app_source_describe(&source));
    }
    view_free(&view);
    stored_close(&s);
}

static void read_diff(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    struct release_view from = {.count = 0};
    struct release_view to = {.count = 0};
    struct release_view live = {.count = 0};
    struct stored s;

    if (stored_open(&s, task, session) && read_release(&s, reading->from, &from) &&
        read_release(&s, reading->to, &to)) {
        const uint32_t number = shape_app_release(s.app)->number;
        if (number == from.number || number == to.number || read_release(&s, number, &live)) {
            reading->result = api_merge(json_pack("{s:o,s:o}", "from", api_number(from.number),
                                                  "to", api_number(to.number)),
                                        release_view_diff(&from, &to, &live));
        }
    }
    view_free(&live);
    view_free(&from);
    view_free(&to);
    stored_close(&s);
}

void api_get_config(struct api *api, struct http_call *call, const char *rest)
{
    if (input_app_name(call, rest) && api_params(call, NULL, 0)) {
        reading_start(api, call, rest, &(struct reading){.pending = true}, read_config);
    }
}

void api_get_source(struct api *api, struct http_call *call, const char *rest)
{
    if (input_app_name(call, rest) && api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, read_source);
    }
}

void api_get_diff(struct api *api, struct http_call *call, const char *rest)
{
    char from[NUMBER_SIZE] = "";
    char to[NUMBER_SIZE] = "";
    const struct api_param params[] = {{"from", from, sizeof from}, {"to", to, sizeof to}};
    uint64_t numbers[2] = {0, 0};

    if (!input_app_name(call, rest) || !api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "from", from, 1, UINT32_MAX, &numbers[0]) ||
        !api_param_number(call, "to", to, 1, UINT32_MAX, &numbers[1])) {
        return;
    }
    const struct reading wanted = {.from = (uint32_t)numbers[0], .to = (uint32_t)numbers[1]};
    if (wanted.from == 0 || wanted.to == 0) {
        api_refuse_input(call, "for example ?from=2&to=3", "from and to are required");
    } else {
        reading_start(api, call, rest, &wanted, read_diff);
    }
}
