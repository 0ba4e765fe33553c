#include "node/platform/apps/coordinator/direct.h"

#include <string.h>
#include <strings.h>

#include "fly/v1/edge.rpc.h"
#include "node/platform/apps/records/app_names.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"
#include "proto/model/app/app_life.h"
#include "proto/model/failover.h"

/* NULL: no program, or more than one, has this id or prefix. */
static const struct named_vm *program_of(const struct front *f, const char *text)
{
    const struct names *names = f->config.platform->names;
    const struct named_vm *found = NULL;
    char id[VMID_TEXT_SIZE];
    uint64_t vm = 0;

    if (vmid_parse(text, &vm)) {
        return names_by_id(names, vm);
    }
    for (uint32_t i = 0; i < names_count(names) && text[0] != '\0'; i++) {
        vmid_format(names_at(names, i)->id, id);
        if (strncasecmp(id, text, strlen(text)) == 0) {
            if (found != NULL) {
                return NULL;
            }
            found = names_at(names, i);
        }
    }
    return found;
}

/* The existing app that has the VM's name and owner. */
static const Fly__V1__App *app_of(const struct front *f, const char *text)
{
    const struct named_vm *vm = program_of(f, text);
    const Fly__V1__App *app = vm != NULL ? apps_find(f, vm->subject, vm->name) : NULL;

    return app_has_release(app) && !app->unmanaged ? app : NULL;
}

/* The hosts would take such a VM for a surplus replica, and remove it. */
static bool refuse_replica(const struct front *f, const struct front_request *in, const char *name)
{
    const Fly__V1__App *app = apps_find(f, in->user->subject, name);

    if (app == NULL || app->unmanaged) {
        return false;
    }
    front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                    "launch the VM without that label, or with another --name",
                    "the label release marks the replicas of the app %s", name);
    return true;
}

static bool intercept_run(struct front *f, const struct front_request *in)
{
    const Fly__V1__RunRequest *run = in->message;
    const Fly__V1__LaunchRequest *q = run->launch;

    if (q == NULL ||
        (rpc_call_method(in->call) == &rpc_edge_launch_many && run->workload.len == 0)) {
        return false;
    }
    const char *keeper = app_name_keeper(f, q->name, in->user->subject);
    if (keeper != NULL) {
        front_turn_away(in->call, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN, false,
                        "launch the VM with another --name",
                        "the name %s belongs to " APP_NAME_KEPT_FORMAT, q->name, keeper);
        return true;
    }
    /* While replicas run, the table of names refuses the launch. */
    const Fly__V1__App *app = apps_resolve(f, in->user, "", q->name);
    const bool may_serve =
        app_has_release(app) ? app_target(app)->processes[0]->web : app_holds_name(app);
    if (may_serve && !app->unmanaged && strcmp(app->owner, in->user->subject) != 0 &&
        names_holder(f->config.platform->names, q->name) == NULL) {
        front_turn_away(in->call, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN, false,
                        "launch the VM with another --name", "the name %s belongs to %s", q->name,
                        app->owner);
        return true;
    }
    return failover_release(q->labels) != 0 && refuse_replica(f, in, q->name);
}

static bool intercept_want(struct front *f, const struct front_request *in)
{
    const Fly__V1__WantRequest *q = in->message;
    const Fly__V1__App *app = app_of(f, q->vm);

    if (app == NULL || !app->stopped || q->want == FLY__V1__VM_WANT__VM_WANT_STOP ||
        !apps_may_change(app, in->user)) {
        return false;
    }
    front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "`flyrpc start APP` starts the app",
                    "the VM is a replica of %s, which is stopped", app->name);
    return true;
}

bool direct_intercepts(struct front *f, const struct front_request *in)
{
    const struct rpc_method *method = rpc_call_method(in->call);

    if (reconciler_of(f)->table.count == 0 || rpc_call_peer(in->call) == NULL) {
        return false;
    }
    return ((method == &rpc_edge_run || method == &rpc_edge_launch_many) && intercept_run(f, in)) ||
           (method == &rpc_edge_want && intercept_want(f, in));
}
