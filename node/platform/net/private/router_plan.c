#include "node/platform/net/private/router_plan.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/addresses.h"
#include "node/platform/net/tunnel/scope.h"
#include "proto/base/check.h"
#include "proto/model/ports/process_key.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/vmid.h"

/* During a rollout, each version of a process is a group, because their networks may differ. */
struct target {
    const Fly__V1__App *app;
    const Fly__V1__AppProcess *process;
};

struct planner {
    const struct router_view *v;
    Fly__V1__NetworkPlan *plan;
    struct target *targets;               /* one for each group */
    const struct address_owner **callers; /* the first replica of each entry in plan->callers */
    struct address_holders holders;
};

/* Returns the array with room for one more element. Its capacity is a power of two. */
static void *grow(void *array, size_t count, size_t size)
{
    if ((count & (count - 1)) == 0) {
        array = reallocarray(array, count > 0 ? 2 * count : 1, size);
        FLY_CHECK(array != NULL);
    }
    return array;
}

static void append(uint32_t **array, size_t *count, uint32_t value)
{
    *array = grow(*array, *count, sizeof value);
    (*array)[(*count)++] = value;
}

static void *make(const ProtobufCMessageDescriptor *type)
{
    void *message = malloc(type->sizeof_message);

    FLY_CHECK(message != NULL);
    protobuf_c_message_init(type, message);
    return message;
}

static bool is_local(const struct planner *p, const struct address_owner *owner)
{
    return vmid_tag(owner->vm.id) == p->v->tag;
}

/* --- callers --- */

static bool is_alike(const struct address_owner *a, const struct address_owner *b)
{
    return a->vm.process == b->vm.process && strcmp(a->vm.name, b->vm.name) == 0 &&
           strcmp(a->vm.subject, b->vm.subject) == 0;
}

static void add_caller(struct planner *p, const struct address_owner *owner)
{
    Fly__V1__NetworkPlan *plan = p->plan;
    size_t at = 0;

    while (at < plan->n_callers && !is_alike(p->callers[at], owner)) {
        at++;
    }
    if (at == plan->n_callers) {
        plan->callers = (Fly__V1__NetworkCallers **)grow((void *)plan->callers, at, sizeof(void *));
        p->callers[at] = owner;
        plan->callers[plan->n_callers++] = make(&fly__v1__network_callers__descriptor);
    }
    append(&plan->callers[at]->addresses, &plan->callers[at]->n_addresses, owner->address);
    /* As under Docker, a service that restarts refuses its callers. */
    if (owner->gone_ms == 0 && (owner->service ? owner->vm.new : owner->vm.state == VM_CREATING)) {
        append(&plan->starting, &plan->n_starting, owner->address);
    }
}

static bool has_caller_of(const struct planner *p, const char *subject)
{
    for (size_t i = 0; i < p->plan->n_callers; i++) {
        if (strcmp(p->callers[i]->vm.subject, subject) == 0) {
            return true;
        }
    }
    return false;
}

static void add_port(Fly__V1__NetworkCallers *c, size_t group, uint32_t number, bool udp)
{
    for (size_t i = c->n_ports; i > 0 && c->ports[i - 1]->group == group; i--) {
        if (c->ports[i - 1]->port == number && (c->ports[i - 1]->udp != 0) == udp) {
            return;
        }
    }
    Fly__V1__NetworkPort *port = make(&fly__v1__network_port__descriptor);
    port->group = (uint32_t)group;
    port->port = number & UINT16_MAX;
    port->udp = udp;
    c->ports = (Fly__V1__NetworkPort **)grow((void *)c->ports, c->n_ports, sizeof(void *));
    c->ports[c->n_ports++] = port;
}

static void add_published(Fly__V1__NetworkCallers *c, size_t group, const Fly__V1__AppProcess *to)
{
    for (size_t i = 0; i < to->n_publish; i++) {
        if (scope_publishes(to, to->publish[i]->target, to->publish[i]->udp)) {
            add_port(c, group, to->publish[i]->target, to->publish[i]->udp);
        }
    }
    for (size_t i = 0; to->service != NULL && i < to->service->n_link_ports; i++) {
        add_port(c, group, to->service->link_ports[i], false);
    }
    if (to->port != 0 && scope_publishes(to, to->port, false)) {
        add_port(c, group, to->port, false);
    }
}

static void allow(const struct planner *p, const struct address_owner *owner,
                  Fly__V1__NetworkCallers *c)
{
    const struct tunnel_view *view = p->v->view;
    const Fly__V1__App *own = view->app(view->user, owner->vm.subject, owner->vm.name);
    bool is_main = false;
    const Fly__V1__AppProcess *asker = tunnel_process(own, owner->vm.process, &is_main);

    if (asker == NULL && owner->process[0] != '\0') {
        asker = tunnel_process_named(own, owner->process);
    }
    for (size_t i = 0; i < p->plan->n_groups; i++) {
        const struct target *t = &p->targets[i];
        const enum tunnel_access access =
            strcmp(t->app->owner, owner->vm.subject) == 0
                ? tunnel_access(owner->vm.name, asker, t->app, t->process)
                : TUNNEL_NO_PORT;
        if (access == TUNNEL_ALL_PORTS) {
            append(&c->groups, &c->n_groups, (uint32_t)i);
        } else if (access == TUNNEL_PUBLISHED_PORTS) {
            add_published(c, i, t->process);
        }
    }
}

/* --- groups --- */

/* NULL: the VM is no replica of the app, or does not own an address. */
static const Fly__V1__AppProcess *process_of(const struct planner *p, const Fly__V1__App *app,
                                             const struct named_vm *vm)
{
    const struct address_owner *owner = owners_find(p->v->owners, private_address(vm->id));
    bool is_main = false;
    const Fly__V1__AppProcess *process = tunnel_process(app, vm->process, &is_main);

    return owner != NULL && owner->vm.id == vm->id && strcmp(vm->subject, app->owner) == 0 &&
                   process != NULL && !app_is_command(app, process)
               ? process
               : NULL;
}

static void add_backend(Fly__V1__NetworkGroup *g, uint32_t address, bool local)
{
    append(&g->backends, &g->n_backends, address);
    if (local) {
        g->backends[g->n_backends - 1] = g->backends[g->local_backends];
        g->backends[g->local_backends++] = address;
    }
}

/* `named`: the group has the address of the process's name, which leads to all versions. */
static void fill_group(const struct planner *p, const struct target *t, bool named,
                       Fly__V1__NetworkGroup *g)
{
    const struct tunnel_view *view = p->v->view;
    const Fly__V1__AppProcess *newest = tunnel_process_named(t->app, t->process->name);
    struct index_cursor cursor = names_find(view->names, t->app->name);
    const struct named_vm *vm = NULL;
    int best = 1;

    while ((vm = names_next(view->names, t->app->name, &cursor)) != NULL) {
        const Fly__V1__AppProcess *its = process_of(p, t->app, vm);
        if (its == t->process) {
            append(&g->members, &g->n_members, private_address(vm->id));
        }
        if (!named || its == NULL || strcmp(its->name, t->process->name) != 0) {
            continue;
        }
        const int rank = tunnel_rank(view, vm);
        if (rank > best) {
            g->n_backends = g->local_backends = 0;
            best = rank;
        }
        if (rank == best) {
            add_backend(g, private_address(vm->id), vmid_tag(vm->id) == p->v->tag);
        }
    }
    g->address = named ? addresses_find(&p->holders, t->app, t->process->name) : 0;
    g->expected = named && newest->count > 0 && !newest->waiting && !newest->completed &&
                  !app_is_stopped(t->app, newest) && (g->n_members == 0 || t->app->rollout != NULL);
}

/* A service that a rollout keeps is in both releases. */
static bool is_first_mention(const Fly__V1__App *app, const Fly__V1__AppProcess *process)
{
    bool is_main = false;

    return tunnel_process(app, process_key_of(process->release, process->digest), &is_main) ==
           process;
}

static void add_groups(struct planner *p, const Fly__V1__App *app)
{
    Fly__V1__NetworkPlan *plan = p->plan;
    const size_t first = plan->n_groups;

    for (int i = 0; i < 2; i++) {
        const Fly__V1__AppRelease *release = tunnel_release(app, i);
        for (size_t k = 0; release != NULL && k < release->n_processes; k++) {
            const Fly__V1__AppProcess *process = release->processes[k];
            const size_t at = plan->n_groups;
            bool named = true;
            if (process->subnet == 0 || !is_first_mention(app, process)) {
                continue;
            }
            for (size_t other = first; other < at && named; other++) {
                named = strcmp(p->targets[other].process->name, process->name) != 0;
            }
            p->targets = grow(p->targets, at, sizeof p->targets[0]);
            plan->groups = (Fly__V1__NetworkGroup **)grow((void *)plan->groups, at, sizeof(void *));
            p->targets[at] = (struct target){app, process};
            plan->groups[plan->n_groups++] = make(&fly__v1__network_group__descriptor);
            fill_group(p, &p->targets[at], named, plan->groups[at]);
        }
    }
}

Fly__V1__NetworkPlan *router_plan_make(const struct router_view *v)
{
    struct planner *p = calloc(1, sizeof *p);
    Fly__V1__NetworkPlan *plan = malloc(sizeof *plan);
    const Fly__V1__App *app = NULL;

    FLY_CHECK(p != NULL && plan != NULL);
    *plan = (Fly__V1__NetworkPlan)FLY__V1__NETWORK_PLAN__INIT;
    p->callers = (const struct address_owner **)calloc(v->owners->count + 1, sizeof(void *));
    FLY_CHECK(p->callers != NULL);
    p->v = v;
    p->plan = plan;
    for (size_t i = 0; i < v->owners->count; i++) {
        if (is_local(p, &v->owners->list[i])) {
            add_caller(p, &v->owners->list[i]);
        }
    }
    for (size_t i = 0; i < v->owners->count; i++) {
        const struct address_owner *owner = &v->owners->list[i];
        if (!is_local(p, owner) && has_caller_of(p, owner->vm.subject) &&
            !v->lost(v->user, vmid_tag(owner->vm.id))) {
            append(&plan->remote, &plan->n_remote, owner->address);
        }
    }
    for (size_t i = 0; (app = v->view->app_at(v->view->user, i)) != NULL; i++) {
        addresses_add_holder(&p->holders, app);
    }
    for (size_t i = 0; (app = v->view->app_at(v->view->user, i)) != NULL; i++) {
        if (has_caller_of(p, app->owner)) {
            add_groups(p, app);
        }
    }
    for (size_t i = 0; i < plan->n_callers; i++) {
        allow(p, p->callers[i], plan->callers[i]);
    }
    free((void *)p->callers);
    free(p->targets);
    free(p);
    return plan;
}
