#include "node/platform/apps/core/view.h"

#include <stdio.h>

#include "proto/model/takeover.h"

bool app_vm_given_up(const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_FAILED &&
           vm->want == FLY__V1__VM_WANT__VM_WANT_RUN &&
           vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST;
}

bool app_vm_exited(const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPED ||
           vm->state == FLY__V1__VM_STATE__VM_STATE_FAILED;
}

bool app_vm_interrupted(const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_FAILED &&
           vm->want == FLY__V1__VM_WANT__VM_WANT_RUN &&
           vm->reason == FLY__V1__VM_REASON__VM_REASON_LOST;
}

enum app_replica_state app_vm_state(const Fly__V1__Vm *vm)
{
    switch ((int)vm->state) {
    case FLY__V1__VM_STATE__VM_STATE_STARTED:
        return vm->healthy ? APP_REPLICA_HEALTHY : APP_REPLICA_UNHEALTHY;
    case FLY__V1__VM_STATE__VM_STATE_CREATING:
        return vm->restarts >= APP_CRASH_LOOP_RESTARTS ? APP_REPLICA_FAILED : APP_REPLICA_STARTING;
    case FLY__V1__VM_STATE__VM_STATE_STOPPED:
        return APP_REPLICA_STOPPED;
    case FLY__V1__VM_STATE__VM_STATE_FAILED:
        return APP_REPLICA_FAILED;
    default:
        return APP_REPLICA_STOPPING;
    }
}

/* NULL: the host knows no reason for the exit. */
static const char *describe_reason(const Fly__V1__Vm *vm)
{
    static const char *const reasons[] = {
        [FLY__V1__VM_REASON__VM_REASON_MEMORY] = "ran out of memory",
        [FLY__V1__VM_REASON__VM_REASON_UNHEALTHY] = "failed its health check",
        [FLY__V1__VM_REASON__VM_REASON_RUNTIME] = "could not be started by the container runtime",
        [FLY__V1__VM_REASON__VM_REASON_LOST] = "was lost when its host restarted",
        [FLY__V1__VM_REASON__VM_REASON_DISK] = "filled its disk",
        [FLY__V1__VM_REASON__VM_REASON_PROCESSES] = "reached its limit of processes",
        [FLY__V1__VM_REASON__VM_REASON_HOST] = "lost its lease",
    };
    const unsigned reason = (unsigned)vm->reason;

    if (vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST_MEMORY) {
        return "was killed because its host ran out of memory";
    }
    if (vm->reason == FLY__V1__VM_REASON__VM_REASON_LEASE_ENDED) {
        return "was killed because its host's lease ended";
    }
    return reason < sizeof reasons / sizeof reasons[0] ? reasons[reason] : NULL;
}

static void describe_exit(const Fly__V1__Vm *vm, char out[static APP_TEXT_SIZE])
{
    const char *reason = describe_reason(vm);
    int size = 0;

    if (reason != NULL) {
        size = snprintf(out, APP_TEXT_SIZE, "%s", reason);
    } else if (vm->signal != 0) {
        size = snprintf(out, APP_TEXT_SIZE, "was killed by signal %u", vm->signal);
    } else {
        size = snprintf(out, APP_TEXT_SIZE, "exited with code %u", vm->exit_code);
    }
    if (vm->restarts > 0) {
        (void)snprintf(out + size, APP_TEXT_SIZE - (size_t)size, " (%u restart%s)", vm->restarts,
                       vm->restarts == 1 ? "" : "s");
    }
}

/* NULL: its last exit says more. */
static const char *describe_state(const Fly__V1__Vm *vm)
{
    const enum app_replica_state state = app_vm_state(vm);
    const char *text = NULL;

    if (vm->want == FLY__V1__VM_WANT__VM_WANT_STOP) {
        text = state == APP_REPLICA_STOPPING ? "is stopping" : "was stopped";
    } else if (vm->reason == FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE && !app_vm_exited(vm)) {
        text = "waits until its host may write to its volume: see `flyrpc volume list`";
    } else if (vm->reason == FLY__V1__VM_REASON__VM_REASON_VOLUME_READ_ONLY) {
        text = "has a volume that is read-only after a write error on its host";
    } else if (vm->reason == FLY__V1__VM_REASON__VM_REASON_CHECKING && !app_vm_exited(vm) &&
               vm->restarts > 0 && state == APP_REPLICA_STARTING) {
        text = "has restarted, and has not passed its health check yet";
    } else if (state == APP_REPLICA_UNHEALTHY ||
               (!app_vm_exited(vm) && vm->reason == FLY__V1__VM_REASON__VM_REASON_UNHEALTHY)) {
        text = "fails its health check";
    } else if (!app_vm_exited(vm) && vm->restarts == 0) {
        text = state == APP_REPLICA_HEALTHY ? "is healthy" : "is starting";
    }
    return text;
}

bool app_vm_shows_exit_code(const Fly__V1__Vm *vm)
{
    return describe_state(vm) == NULL && describe_reason(vm) == NULL && vm->signal == 0;
}

void app_vm_describe(const Fly__V1__Vm *vm, char out[static APP_TEXT_SIZE])
{
    const char *text = describe_state(vm);

    if (text != NULL) {
        (void)snprintf(out, APP_TEXT_SIZE, "%s", text);
    } else {
        describe_exit(vm, out);
    }
}

const struct app_host *view_host(const struct app_view *v, uint32_t slice)
{
    static const struct app_host unknown = {.name = "unknown"};

    for (size_t i = 0; i < v->host_count; i++) {
        if (v->hosts[i].slice == slice) {
            return &v->hosts[i];
        }
    }
    return &unknown;
}

enum app_replica_state view_state(const struct app_view *v, const Fly__V1__AppReplica *replica)
{
    return view_host(v, replica->slice)->up != NULL || app_vm_given_up(replica->vm)
               ? app_vm_state(replica->vm)
               : APP_REPLICA_UNKNOWN;
}

static bool matches(const Fly__V1__AppReplica *r, const Fly__V1__AppProcess *p, uint32_t slice)
{
    return (slice == 0 || r->slice == slice) && app_process_is(p, r->release, r->digest);
}

uint32_t view_replicas(const struct app_view *v, const Fly__V1__AppProcess *p, uint32_t slice)
{
    uint32_t count = 0;

    for (size_t i = 0; i < v->replica_count; i++) {
        count += matches(v->replicas[i], p, slice);
    }
    return count;
}

uint32_t view_healthy(const struct app_view *v, const Fly__V1__AppProcess *p, uint32_t slice)
{
    uint32_t count = 0;

    for (size_t i = 0; i < v->replica_count; i++) {
        count += matches(v->replicas[i], p, slice) &&
                 view_state(v, v->replicas[i]) == APP_REPLICA_HEALTHY;
    }
    return count;
}

uint32_t view_healthy_active(const struct app_view *v, const Fly__V1__App *app,
                             const Fly__V1__AppProcess *p)
{
    uint32_t count = 0;

    for (size_t i = 0; i < v->host_count; i++) {
        const uint32_t slots = app_slots(app, p, v->hosts[i].slice, SLOTS_ACTIVE);
        const uint32_t healthy = slots > 0 ? view_healthy(v, p, v->hosts[i].slice) : 0;
        count += healthy < slots ? healthy : slots;
    }
    return count;
}

const char *host_absence(const struct app_host *host)
{
    return host->disk_failed ? "has a failed disk" : "is unreachable";
}

bool host_acts(const struct app_host *host, const Fly__V1__App *app)
{
    return host->up != NULL && host->report != NULL && host->report->step_id == app->step_id;
}

static bool hears_stream(const struct app_host *host, const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; host->report != NULL && i < host->report->n_standbys; i++) {
        if (host->report->standbys[i]->id == entry->id) {
            return host->report->standbys[i]->stream_live;
        }
    }
    return false;
}

/* A live stream shows that only the host's node is down. */
bool host_may_be_lost_early(const struct app_host *host, const Fly__V1__App *app,
                            const struct app_view *v)
{
    if (app->protection == NULL || !app->protection->sync || !host->vanished ||
        host->away_ms < APP_SYNC_HEAL_MS) {
        return false;
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if ((entry->primary == host->slice && hears_stream(view_host(v, entry->standby), entry)) ||
            (entry->standby == host->slice && hears_stream(view_host(v, entry->primary), entry))) {
            return false;
        }
    }
    return true;
}

/* Gossip keeps a host alive that has lost only its link to the coordinator. If that has cost the
 * host its volumes, the promoted services would wait forever for their dependencies there. */
static bool holds_up_failover(const struct app_host *host, const Fly__V1__App *app)
{
    bool was_replaced = false;
    bool has_waiting_service = false;

    if (host->up != NULL || host->away_ms > 0 || app->current == NULL) {
        return false;
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        was_replaced = was_replaced ||
                       (entry->standby == host->slice && entry->failback_epoch == entry->epoch);
    }
    for (size_t i = 0; i < app->current->n_processes; i++) {
        has_waiting_service = has_waiting_service || app->current->processes[i]->waiting;
    }
    return was_replaced && has_waiting_service;
}

bool host_is_lost_early(const struct app_host *host, const Fly__V1__App *app,
                        const struct app_view *v)
{
    const int64_t extra_ms = ((int64_t)takeover_seconds(app->protection) - TAKEOVER_MIN_S) * 1000;

    return holds_up_failover(host, app) ||
           (host_may_be_lost_early(host, app, v) && host->away_ms >= APP_SYNC_HEAL_MS + extra_ms);
}

const Fly__V1__AppRefusal *host_refusal(const struct app_host *host, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; host->report != NULL && i < host->report->n_refusals; i++) {
        const Fly__V1__AppRefusal *refusal = host->report->refusals[i];
        if (app_process_is(p, refusal->release, refusal->digest)) {
            return refusal;
        }
    }
    return NULL;
}
