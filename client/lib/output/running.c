#include "client/lib/output/running.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static const struct reason {
    Fly__V1__VmReason value;
    const char *name;  /* for programs */
    const char *words; /* for people */
} reasons[] = {
    {FLY__V1__VM_REASON__VM_REASON_MEMORY, "memory", "out of memory"},
    {FLY__V1__VM_REASON__VM_REASON_HOST_MEMORY, "host_memory",
     "was killed above its reservation when the host ran out of memory"},
    {FLY__V1__VM_REASON__VM_REASON_UNHEALTHY, "unhealthy",
     "the program does not answer its health check"},
    {FLY__V1__VM_REASON__VM_REASON_RUNTIME, "runtime", "the host could not start the program"},
    {FLY__V1__VM_REASON__VM_REASON_LOST, "lost",
     "the host restarted, or the VM's keeper was killed"},
    {FLY__V1__VM_REASON__VM_REASON_DISK, "disk", "the disk is full"},
    {FLY__V1__VM_REASON__VM_REASON_PROCESSES, "processes", "process limit reached"},
    {FLY__V1__VM_REASON__VM_REASON_HOST, "host",
     "the host is unreachable: the VM's state is unknown"},
    {FLY__V1__VM_REASON__VM_REASON_SLEEPING, "sleeping", ""},
    {FLY__V1__VM_REASON__VM_REASON_CHECKING, "checking", "the health check has not passed yet"},
    {FLY__V1__VM_REASON__VM_REASON_CHILD_MEMORY, "child_memory",
     "one of its processes was killed for lack of memory"},
    {FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE, "volume_lease",
     "waiting until the host may write to the volume"},
    {FLY__V1__VM_REASON__VM_REASON_LEASE_ENDED, "lease_ended",
     "killed because the host's lease ended"},
    {FLY__V1__VM_REASON__VM_REASON_VOLUME_READ_ONLY, "volume_read_only",
     "a volume is read-only after a write error on the host"},
};

#define COPY_SEEN(from)                                                                            \
    {                                                                                              \
        .want = (from)->want, .state = (from)->state, .memory_bytes = (from)->memory_bytes,        \
        .port = (from)->port, .healthy = (from)->healthy != 0, .exit_code = (from)->exit_code,     \
        .signal = (from)->signal, .reason = (from)->reason, .restarts = (from)->restarts           \
    }

struct running running_of_vm(const Fly__V1__Vm *vm)
{
    return (struct running)COPY_SEEN(vm);
}

struct running running_of_event(const Fly__V1__Event *event)
{
    return (struct running)COPY_SEEN(event);
}

/* NULL: exit code or signal say it. */
static const struct reason *reason_of(const struct running *r)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(reasons); i++) {
        if (reasons[i].value == r->reason) {
            return &reasons[i];
        }
    }
    return NULL;
}

/* It ran, and ended at least once. */
static bool has_ended(const struct running *r)
{
    return r->reason != FLY__V1__VM_REASON__VM_REASON_RUNTIME &&
           r->reason != FLY__V1__VM_REASON__VM_REASON_SLEEPING &&
           r->reason != FLY__V1__VM_REASON__VM_REASON_LOST &&
           r->reason != FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE &&
           r->reason != FLY__V1__VM_REASON__VM_REASON_LEASE_ENDED &&
           (r->reason != FLY__V1__VM_REASON__VM_REASON_HOST || r->restarts > 0) &&
           (r->state == FLY__V1__VM_STATE__VM_STATE_STOPPED ||
            r->state == FLY__V1__VM_STATE__VM_STATE_FAILED || r->restarts > 0);
}

static void put_end(const struct running *r, char *out, size_t max)
{
    char memory[FLY_TIME_TEXT_SIZE];
    const char *name = sigabbrev_np((int)r->signal);

    if (r->reason == FLY__V1__VM_REASON__VM_REASON_MEMORY) {
        fly_size_format(r->memory_bytes, memory);
        (void)snprintf(out, max, "%skilled: exceeded its %s of memory",
                       r->state == FLY__V1__VM_STATE__VM_STATE_STARTED ? "was " : "", memory);
    } else if (r->reason == FLY__V1__VM_REASON__VM_REASON_HOST &&
               r->state == FLY__V1__VM_STATE__VM_STATE_FAILED) {
        (void)snprintf(out, max, "host lost: waiting for a host with capacity and the release");
    } else if (reason_of(r) != NULL) {
        (void)snprintf(out, max, "%s", reason_of(r)->words);
    } else if (!has_ended(r) || r->state == FLY__V1__VM_STATE__VM_STATE_STARTED) {
        out[0] = '\0';
    } else if (r->signal == 0) {
        (void)snprintf(out, max, "exit code %u", r->exit_code);
    } else if (name != NULL) {
        (void)snprintf(out, max, "killed by SIG%s", name);
    } else {
        (void)snprintf(out, max, "killed by signal %u", r->signal);
    }
}

void running_why(const struct running *r, char out[static RUNNING_WHY_SIZE])
{
    size_t used = 0;

    out[0] = '\0';
    if (r->want != FLY__V1__VM_WANT__VM_WANT_RUN ||
        r->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        return;
    }
    put_end(r, out, RUNNING_WHY_SIZE);
    used = strlen(out);
    if (r->restarts > 0) {
        (void)snprintf(out + used, RUNNING_WHY_SIZE - used, "%s%u restart%s", used > 0 ? ", " : "",
                       r->restarts, r->restarts == 1 ? "" : "s");
    }
}

bool running_put_json(const struct running *r, json_t *object)
{
    const struct reason *reason = reason_of(r);
    bool observed = r->state == FLY__V1__VM_STATE__VM_STATE_STARTED &&
                    r->reason != FLY__V1__VM_REASON__VM_REASON_HOST;
    bool stopped = r->want == FLY__V1__VM_WANT__VM_WANT_STOP;

    if (r->want == FLY__V1__VM_WANT__VM_WANT_NONE) {
        return true;
    }
    json_t *more = json_pack(
        "{s:s,s:o,s:s?,s:o,s:o,s:s?,s:I}", "want", stopped ? "stop" : "run", "port",
        r->port != 0 ? json_integer(r->port) : json_null(), "health",
        !observed    ? NULL
        : r->healthy ? "healthy"
                     : "unhealthy",
        "exit_code", has_ended(r) && r->signal == 0 ? json_integer(r->exit_code) : json_null(),
        "signal", r->signal != 0 ? json_integer(r->signal) : json_null(), "reason",
        reason != NULL ? reason->name : NULL, "restarts", (json_int_t)r->restarts);
    return json_object_update_new(object, more) == 0;
}

bool running_url(const Fly__V1__Vm *vm, char out[static RUNNING_URL_SIZE])
{
    /* a numeric address; nothing else from a server gets into a browser's line */
    bool runs = vm->state == FLY__V1__VM_STATE__VM_STATE_CREATING ||
                vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED;
    bool known = runs && vm->port != 0 && vm->address[0] != '\0' &&
                 vm->address[strspn(vm->address, "[0123456789abcdef.:]")] == '\0';

    (void)snprintf(out, RUNNING_URL_SIZE, "http://%.64s:%u", vm->address, vm->port);
    if (!known) {
        out[0] = '\0';
    }
    return known;
}

bool running_put_vm_json(const Fly__V1__Vm *vm, json_t *object)
{
    const struct running r = running_of_vm(vm);
    char url[RUNNING_URL_SIZE];
    char node[64];

    if (r.want == FLY__V1__VM_WANT__VM_WANT_NONE) {
        return r.reason != FLY__V1__VM_REASON__VM_REASON_HOST ||
               json_object_set_new(object, "reason", json_string("host")) == 0;
    }
    text_clean(vm->node, node, sizeof node);
    return json_object_set_new(object, "url",
                               running_url(vm, url) ? json_string(url) : json_null()) == 0 &&
           json_object_set_new(object, "node", json_string(node)) == 0 &&
           running_put_json(&r, object);
}
