#include "client/lib/app_output/shape_app.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/app_output/app_network.h"
#include "client/lib/app_output/app_state.h"
#include "client/lib/app_output/shape_address.h"
#include "client/lib/app_output/shape_standby.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_cause.h"
#include "client/lib/output/shape_size.h"
#include "client/lib/output/shape_summary.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/app/app_life.h"
#include "proto/model/app/databases.h"
#include "proto/model/takeover.h"

#define NAME_OF(names, value)                                                                      \
    ((size_t)(value) < FLY_ARRAY_COUNT(names) ? (names)[value] : "unknown")

static json_t *number(uint64_t value)
{
    return json_integer(value <= INT64_MAX ? (json_int_t)value : INT64_MAX);
}

/* Takes the value over. A failure makes the array NULL. */
static void append(json_t **array, json_t *value)
{
    if (json_array_append_new(*array, value) != 0) {
        json_decref(*array);
        *array = NULL;
    }
}

/* Takes both objects over. */
static json_t *merge(json_t *object, json_t *more)
{
    if (json_object_update_new(object, more) != 0) {
        json_decref(object);
        return NULL;
    }
    return object;
}

static json_t *texts(char *const *list, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++) {
        append(&array, shape_text(list[i]));
    }
    return array;
}

const Fly__V1__AppRelease *shape_app_release(const Fly__V1__App *app)
{
    return app->current != NULL || app->rollout == NULL ? app->current : app->rollout->release;
}

const Fly__V1__Vm *shape_app_web_replica(const Fly__V1__AppStatus *status)
{
    const Fly__V1__Vm *best = NULL;

    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && vm->port != 0 && vm->reason != FLY__V1__VM_REASON__VM_REASON_HOST &&
            (best == NULL || (vm->healthy && !best->healthy))) {
            best = vm;
        }
    }
    return best;
}

const char *shape_app_phase(Fly__V1__AppPhase phase)
{
    static const char *const phases[] = {"prepare", "command", "start"};

    return NAME_OF(phases, phase);
}

const char *shape_app_event_type(Fly__V1__AppEventKind kind)
{
    static const char *const types[] = {
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_NONE] = "unknown",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_ACCEPTED] = "app_accepted",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED] = "app_deployed",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED] = "app_failed",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_SCALED] = "app_scaled",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_STOPPED] = "app_stopped",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_STARTED] = "app_started",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED] = "app_destroyed",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_ADOPTED] = "app_adopted",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_UNMANAGED] = "app_unmanaged",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED] = "app_moved",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS] = "app_settings",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_SUPERSEDED] = "app_superseded",
        [FLY__V1__APP_EVENT_KIND__APP_EVENT_CREATED] = "app_created",
    };

    return NAME_OF(types, kind);
}

static json_t *change_of(const Fly__V1__AppEvent *event)
{
    return merge(shape_summary_of_stored(event->summary),
                 json_pack("{s:o,s:o,s:o}", "source", shape_text_or_null(event->source), "what",
                           shape_text_or_null(event->what), "attempted",
                           event->attempted != NULL ? shape_summary_of_stored(event->attempted)
                                                    : json_null()));
}

json_t *shape_app_event(const Fly__V1__AppEvent *event)
{
    static const char *const failures[] = {NULL,      "timeout",   "crash", "http",
                                           "command", "placement", "host",  "cancelled"};
    char time[FLY_TIME_TEXT_SIZE];

    fly_time_format(event->time_ms, time);
    return merge(json_pack("{s:s,s:s,s:o,s:o,s:o,s:s?,s:o,s:o}", "type",
                           shape_app_event_type(event->kind), "time", time, "by",
                           shape_text_or_null(event->by), "text", shape_text(event->text),
                           "release", event->release != 0 ? number(event->release) : json_null(),
                           "failure", NAME_OF(failures, event->failure), "replica",
                           shape_text_or_null(event->vm), "warning",
                           shape_text_or_null(event->warning)),
                 shape_add_rollback(change_of(event), event));
}

static json_t *events(Fly__V1__AppEvent *const *list, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++) {
        append(&array, shape_app_event(list[i]));
    }
    return array;
}

json_t *shape_app_replica(const Fly__V1__App *app, const Fly__V1__AppReplica *replica)
{
    const Fly__V1__Vm *vm = replica->vm;
    char cause[RUNNING_WHY_SIZE];
    char address[PRIVATE_TEXT_SIZE];

    if (vm == NULL) {
        return NULL;
    }
    const struct running running = running_of_vm(vm);
    const bool healthy = vm->healthy && vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED &&
                         vm->reason != FLY__V1__VM_REASON__VM_REASON_HOST;
    const bool is_known = app_state_of_replica(vm) != REPLICA_UNKNOWN;
    running_why(&running, cause);
    return json_pack("{s:o,s:o,s:s,s:o,s:o,s:o,s:o,s:b,s:o,s:o}", "id", shape_text(vm->id),
                     "release", number(replica->release), "state",
                     is_known ? shape_vm_word(&running) : "unknown", "cause",
                     shape_text_or_null(cause), "region", shape_text(vm->region), "machine",
                     shape_text(vm->machine), "process", shape_text_or_null(replica->process),
                     "healthy", healthy, "restarts", number(vm->restarts), "private_address",
                     shape_text_or_null(app_network_replica_address(app, replica, address)));
}

static bool runs_database(const Fly__V1__App *app, const Fly__V1__AppProcess *process)
{
    const char *added = databases_kind(app);

    return !process->anonymous_data &&
           (process->runs_database || (added != NULL && strcmp(added, process->name) == 0));
}

static json_t *process_of(const Fly__V1__App *app, const Fly__V1__AppProcess *process)
{
    char address[PRIVATE_TEXT_SIZE];
    json_t *object = json_pack(
        "{s:o,s:o,s:o,s:o,s:o,s:b,s:o,s:s,s:o}", "name", shape_text(process->name), "sleep_ms",
        number(process->sleep_ms), "count", number(process->count), "cores", number(process->cores),
        "memory_bytes", number(process->memory_bytes), "web", process->web, "volumes",
        texts(process->volumes, process->n_volumes), "network", app_network_of_process(process),
        "private_address", shape_text_or_null(app_network_name_address(app, process, address)));

    (void)shape_reservation(object, RESERVATION_OF(process));
    (void)json_object_set_new(object, "machine", shape_text_or_null(process->machine));
    (void)json_object_set_new(object, "sticky", json_boolean(process->sticky));
    (void)json_object_set_new(object, "stop_first", json_boolean(process->stop_first));
    (void)json_object_set_new(object, "runs_database", json_boolean(runs_database(app, process)));
    return object;
}

static json_t *processes_of(const Fly__V1__App *app, const Fly__V1__AppRelease *release,
                            const Fly__V1__AppStatus *status)
{
    json_t *array = json_array();

    for (size_t i = 0; i < release->n_processes; i++) {
        json_t *process = process_of(app, release->processes[i]);
        for (size_t k = 0; k < status->n_processes; k++) {
            const Fly__V1__AppProcessStatus *seen = status->processes[k];
            if (strcmp(seen->name, release->processes[i]->name) == 0) {
                process = merge(process,
                                json_pack("{s:o,s:o,s:o,s:o}", "sleeping", number(seen->sleeping),
                                          "desired", number(seen->desired), "healthy",
                                          number(seen->healthy), "cause",
                                          shape_text_or_null(seen->cause)));
            }
        }
        append(&array, process);
    }
    return array;
}

static json_t *schedules_of(const Fly__V1__AppRelease *release)
{
    json_t *array = json_array();

    for (size_t i = 0; i < release->n_schedules; i++) {
        append(&array, json_pack("{s:o,s:o}", "name", shape_text(release->schedules[i]->name),
                                 "times", shape_text(release->schedules[i]->times)));
    }
    return array;
}

static json_t *rollout_of(const Fly__V1__AppRollout *rollout)
{
    if (rollout == NULL || rollout->release == NULL) {
        return json_null();
    }
    return json_pack("{s:o,s:s,s:o,s:o}", "release", number(rollout->release->number), "phase",
                     shape_app_phase(rollout->phase), "by", shape_text_or_null(rollout->by),
                     "source", shape_text_or_null(rollout->release->source));
}

static json_t *follow_of(const Fly__V1__AppFollow *follow)
{
    if (follow == NULL) {
        return json_null();
    }
    return json_pack("{s:o,s:o,s:o,s:o,s:o}", "url", shape_text(follow->url), "branch",
                     shape_text_or_null(follow->branch), "by", shape_text_or_null(follow->by),
                     "commit", shape_text_or_null(follow->commit), "failure",
                     shape_text_or_null(follow->failure));
}

static json_t *protection_of(const Fly__V1__AppProtection *p)
{
    return p == NULL ? json_null()
                     : json_pack("{s:o,s:o,s:o,s:b,s:b,s:o}", "interval_ms", number(p->interval_ms),
                                 "failover_s", number(p->failover_s), "max_loss_ms",
                                 p->max_loss_ms != 0 ? number(p->max_loss_ms) : json_null(),
                                 "paused", p->paused, "sync", p->sync, "takeover_s",
                                 p->sync ? number(takeover_seconds(p)) : json_null());
}

static json_t *record_of(const Fly__V1__App *app, const Fly__V1__AppStatus *status)
{
    static const Fly__V1__AppRelease none = FLY__V1__APP_RELEASE__INIT;
    static const char *const failovers[] = {"default", "off", "lease"};

    if (app == NULL) {
        return NULL;
    }
    const Fly__V1__AppRelease *release =
        shape_app_release(app) != NULL ? shape_app_release(app) : &none;
    return json_pack(
        "{s:o,s:o,s:o,s:o,s:b,s:o,s:o,s:s?,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:s?,s:o,s:b,s:b}", "name",
        shape_text(app->name), "owner", shape_text(app->owner), "release", number(release->number),
        "revision", number(app->revision), "stopped", app->stopped, "source",
        shape_text_or_null(release->source), "region", shape_text_or_null(release->region),
        "failover", release->n_processes > 0 ? NAME_OF(failovers, release->failover) : NULL,
        "failover_s", release->failover_s != 0 ? number(release->failover_s) : json_null(),
        "processes", processes_of(app, release, status), "schedules", schedules_of(release),
        "rollout", rollout_of(app->rollout), "collaborators",
        texts(app->collaborators, app->n_collaborators), "follow", follow_of(app->follow),
        "protection",
        protection_of(status != NULL ? shape_app_protection(status) : app->protection), "network",
        app_network_of_release(release), "time_zone",
        shape_text(release->time_zone[0] != '\0' ? release->time_zone : "UTC"), "created",
        app->created, "holds_name", app_holds_name(app));
}

static json_t *url_of(const Fly__V1__AppStatus *status)
{
    const Fly__V1__Vm *vm = shape_app_web_replica(status);
    char url[RUNNING_URL_SIZE];

    if (vm != NULL && status->address != NULL && status->address->url[0] != '\0') {
        return shape_text(status->address->url);
    }
    if (vm != NULL &&
        shape_address_port_url(status, shape_address_host(status->address), url, sizeof url)) {
        return json_string(url);
    }
    if (vm != NULL && vm->url[0] != '\0') {
        return shape_text(vm->url);
    }
    return vm != NULL && running_url(vm, url) ? json_string(url) : json_null();
}

static json_t *problems_of(const Fly__V1__AppHealth *health)
{
    static const char *const kinds[] = {"unknown",  "replicas", "path",     "restarts",
                                        "disk",     "memory",   "schedule", "stopped",
                                        "flapping", "requests", "machine",  "database"};
    json_t *array = json_array();

    for (size_t i = 0; health != NULL && i < health->n_problems; i++) {
        const Fly__V1__AppProblem *problem = health->problems[i];
        append(&array, json_pack("{s:s,s:o,s:o}", "kind", NAME_OF(kinds, problem->kind), "text",
                                 shape_text(problem->text), "fix", shape_text(problem->fix)));
    }
    return array;
}

const Fly__V1__AppProtection *shape_app_protection(const Fly__V1__AppStatus *status)
{
    return status->inherited_protection != NULL ? status->inherited_protection
                                                : status->app->protection;
}

const char *shape_app_protection_text(const Fly__V1__AppStatus *status, char *out, size_t size)
{
    const Fly__V1__AppProtection *p = shape_app_protection(status);

    if (p == NULL) {
        return "off";
    }
    const char *state = p->paused ? "paused until the next start or deploy" : "on";
    if (p->sync) {
        (void)snprintf(out, size, "%s: a synchronous copy, failover after about %u s", state,
                       takeover_seconds(p));
    } else {
        (void)snprintf(out, size, "%s: a copy every %g s, failover after %u s", state,
                       p->interval_ms / 1000.0, p->failover_s);
    }
    if (p->max_loss_ms != 0 && !p->sync) {
        (void)snprintf(out + strlen(out), size - strlen(out), ", maximum loss %g s",
                       p->max_loss_ms / 1000.0);
    }
    if (status->inherited_protection != NULL) {
        (void)snprintf(out + strlen(out), size - strlen(out), ", with %s", status->database_of);
    }
    return out;
}

const char *shape_app_survival_word(const Fly__V1__AppSurvival *s)
{
    if (s->survives) {
        return s->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_CURRENT ? "yes, synchronous" : "yes";
    }
    return s->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_STALE ? "no, stale" : "no";
}

const char *shape_app_survival_text(const Fly__V1__AppStatus *status, char *out, size_t size)
{
    const Fly__V1__AppSurvival *s = status->survival;

    if (s == NULL) {
        return "";
    }
    if (s->survives) {
        return shape_app_survival_word(s);
    }
    (void)snprintf(out, size, "%s: %s", shape_app_survival_word(s), s->cause);
    return out;
}

static json_t *survival_of(const Fly__V1__AppSurvival *s)
{
    return s == NULL ? json_null()
                     : json_pack("{s:b,s:o,s:o,s:o,s:s?}", "survives", s->survives, "cause",
                                 shape_text_or_null(s->cause), "activity",
                                 shape_text_or_null(s->activity), "note",
                                 shape_text_or_null(s->note), "sync", shape_sync_name(s->sync));
}

static json_t *unit_of(const Fly__V1__AppStatus *status)
{
    return json_pack(
        "{s:o,s:o,s:o,s:o,s:o,s:s?,s:o}", "host_loss", survival_of(status->survival), "databases",
        texts(status->databases, status->n_databases), "shared_databases",
        texts(status->shared_databases, status->n_shared_databases), "database_of",
        shape_text_or_null(status->database_of), "database_users",
        texts(status->database_users, status->n_database_users), "database_kind",
        databases_kind(status->app), "protected_with",
        shape_text_or_null(status->inherited_protection != NULL ? status->database_of : ""));
}

json_t *shape_app_summary(const Fly__V1__AppStatus *status)
{
    return merge(merge(merge(record_of(status->app, status), unit_of(status)),
                       shape_address(status, shape_app_release(status->app))),
                 json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:b,s:o,s:o,s:o,s:o}", "state",
                           shape_text(status->state), "desired", number(status->desired), "healthy",
                           number(status->healthy), "cause", shape_text_or_null(status->cause),
                           "copies", number(status->n_replicas), "well", number(status->healthy),
                           "url", url_of(status), "settled", status->settled, "unreachable",
                           texts(status->unreachable, status->n_unreachable), "sleeping",
                           number(status->sleeping), "health",
                           status->health != NULL ? shape_text(status->health->level) : json_null(),
                           "problems", problems_of(status->health)));
}

json_t *shape_app_status(const Fly__V1__AppStatus *status)
{
    if (status == NULL || status->app == NULL) {
        return NULL;
    }
    const Fly__V1__App *app = status->app;
    json_t *replicas = json_array();
    for (size_t i = 0; i < status->n_replicas; i++) {
        append(&replicas, shape_app_replica(app, status->replicas[i]));
    }
    return merge(shape_app_summary(status),
                 json_pack("{s:o,s:o,s:o}", "replicas", replicas, "history",
                           events(app->history, app->n_history), "superseded",
                           events(app->superseded, app->n_superseded)));
}

json_t *shape_app(const ProtobufCMessage *message)
{
    const Fly__V1__GetAppReply *reply = (const Fly__V1__GetAppReply *)message;
    const Fly__V1__AppStatus *status = reply->status;

    if (status == NULL) {
        return NULL;
    }
    return merge(shape_app_status(status),
                 json_pack("{s:b,s:o}", "may_change", reply->may_change, "unknown_collaborators",
                           texts(status->unknown_collaborators, status->n_unknown_collaborators)));
}
